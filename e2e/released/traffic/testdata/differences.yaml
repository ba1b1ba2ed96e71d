# The differences from the recording that are allowed, by document. For example:
#
#   request-bodies:
#     - reason: A br body could not be rewritten.
#       requests: [write/*/br]   # names, or patterns of path.Match
#       want: ["client: 200"]    # texts that the new result must contain
#
# Every pattern must match a difference. Traffic that was served and now fails does not belong here.
http2:
  - reason: A client could set these headers through a proxy, so they must be listed in trustedProxyHeaders.
    requests: [trusted-proxy]
    want: ["X-Forwarded-For: 192.0.2.1, 127.0.0.1", "X-Forwarded-Host: contoso.gtm.example", "client: 204"]
