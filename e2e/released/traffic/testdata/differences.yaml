# The differences from the recording that are allowed, by document. For example:
#
#   request-bodies:
#     - reason: A br body could not be rewritten.
#       requests: [write/*/br]   # names, or patterns of path.Match
#       want: ["client: 200"]    # texts that the new result must contain
#
# Every pattern must match a difference. Traffic that was served and now fails does not belong here.
http2:
  - reason: A client could reach a backend's private sites with a Host that the plan does not name.
    requests: [node-backend]
    want: ["Host: 127.0.0.11:9001", "client: 204"]
  - reason: A client could set these headers through a proxy, so they must be listed in trustedProxyHeaders.
    requests: [trusted-proxy]
    want: ["X-Forwarded-For: 192.0.2.1, 127.0.0.1", "X-Forwarded-Host: contoso.gtm.example", "client: 204"]
subscriptions:
  - reason: Backends received subscription keys.
    requests: [header/$gold/orders, header/$all/orders, renamed-header/$all, query, limit/limited/1, limit/quota/1]
    want: ["backend 9000: GET /\n", "client: 204"]
policies:
  - reason: set-query-parameter moved an overridden parameter to the end.
    requests: [query]
    want: ["GET /?a=x+y%2F%26%C3%A9&b=1&d=%2F+e&b=2\n", "client: 204"]
empty-answers:
  - reason: Android discarded addresses that it got through an alias with a leading underscore.
    requests: [unlisted/A]
    want: ["CNAME meridian-no-a.subnet.gtm.example."]
