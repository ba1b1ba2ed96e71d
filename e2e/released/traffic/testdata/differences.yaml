# The differences from the recordings that are allowed, by document. There are two kinds:
#
#   correction  The release was wrong, for the reason given.
#   conflict    Releases disagree, and both results cannot be served. "meridian check" must print a warning
#               that contains the text in "warning", and "meridian status" must exit 1 with the code in "status".
#
# "requests" holds names or patterns of path.Match. With "was", the entry applies only if the old result contains
# one of those texts. The new result must contain all texts in "want", or else equal the result of another release.
# In "want", $last is the last part of the request's name.
# Every release and pattern must match a difference. Traffic that was served and now fails does not belong here.

request-bodies:
  - &refused
    correction: A policy that only read a body refused it if the gateway could not decode it.
    releases: [0.4.0]
    was: ["client: 400", "client: 415", "client: 502"]
    requests: [read/*/*, chunked/*/snappy, write/copy-bytes/*]
  - &bytes
    correction: As<byte[]>() returned decoded bytes, so signatures over the bytes that were sent did not match.
    releases: [0.4.0]
    requests: [read/bytes/*, chunked/bytes/*, write/copy-bytes/gzip]
  - &decoded
    correction: Text and JSON were not decompressed, or only from gzip and deflate.
    releases: [0.1.0, 0.2.0, 0.3.0, 0.4.0]
    requests: [read/text/*, read/json/*, read/try/*, chunked/text/*]
    want: [secret tea, "body @$last\n"]
  - &relabelled
    correction: A replaced or consumed body kept the Content-Encoding or Content-Range of the original.
    releases: [0.1.0, 0.2.0, 0.3.0]
    requests: [write/replace/*, chunked/replace/*, read/consume-text/gzip]
  - &consumed
    correction: Consuming a compressed body left its Content-Encoding on the empty body, or refused it.
    releases: [0.1.0, 0.2.0, 0.3.0, 0.4.0]
    requests: [read/consume-*/br, read/consume-*/truncated, read/consume-bytes/gzip]
    want: ["client: 20"]
  - &rewritten
    correction: Rewriting a compressed body failed, corrupted it or missed its text.
    releases: [0.1.0, 0.2.0, 0.3.0]
    requests: [write/copy-text/*, write/edit/*]
  - &rewritten-br
    correction: A br body could not be rewritten.
    releases: [0.1.0, 0.2.0, 0.3.0, 0.4.0]
    requests: [write/copy-text/br]
    want: [body @identity]
  - &edited-br
    <<: *rewritten-br
    requests: [write/edit/br]
    want: ['body {"item":"coffee"}']

response-bodies:
  - <<: *refused
    requests: [read/*/*, chunked/bytes/br, error/*/*, write/copy-bytes/*, unrequested-range/*]
  - *bytes
  - *decoded
  - <<: *decoded
    requests: [negotiated/text, negotiated/json, negotiated/try, only-br/text]
    want: [secret tea, body @br]
  - <<: *decoded
    requests: [error/only-500/*]
    want: ["X-Read: True", "client: 500", "body @$last\n"]
  - <<: *relabelled
    requests: [write/replace/*, head/replace/*, negotiated/replace, range/replace, read/consume-text/gzip]
  - *consumed
  - <<: *rewritten
    requests: [write/copy-text/*, write/edit/*, negotiated/edit]
  - *rewritten-br
  - *edited-br
  - &narrowed
    correction: A policy that only read a body made the gateway drop Range, and br and zstd from Accept-Encoding.
    releases: [0.4.0]
    requests: [negotiated/bytes, negotiated/trace, negotiated/only-500, negotiated/on-error, only-br/*,
      range/text, range/bytes, range/try, range/only-500]
  - &evaded
    correction: A client could evade a policy that rewrites the response by asking for a range or another coding.
    releases: [0.1.0, 0.2.0, 0.3.0]
    requests: [range/copy-bytes, range/edit, unrequested-range/copy-text]
  - <<: *evaded
    releases: [0.1.0, 0.2.0, 0.3.0, 0.4.0]
    requests: [negotiated/copy-bytes]
    want: ["Content-Encoding: gzip", body @gzip]

access:
  - <<: *bytes
    requests: [signature/gzip, signature/snappy]
  - <<: *rewritten
    releases: [0.2.0, 0.3.0]
    requests: [replace-*/gzip, replace-*/truncated]
  - <<: *rewritten
    releases: [0.2.0, 0.3.0, 0.4.0]
    requests: [replace-request/snappy]
    want: ["client: 415"]
  - <<: *rewritten-br
    releases: [0.2.0, 0.3.0, 0.4.0]
    requests: [replace-*/br]
    want: ['body {"item":"green tea"}']
  - <<: *evaded
    releases: [0.2.0, 0.3.0]
    requests: [replace-range, replace-response/identity, replace-response/binary, replace-response/negotiated]
  - correction: cors in a fragment or a choose was ignored for preflight requests only.
    releases: [0.2.0, 0.3.0]
    requests: [preflight/in-fragment/*, preflight/in-choose/*]

body-elements:
  - <<: *refused
    requests: [log-request/*, log-response/*, call/br]
  - <<: *narrowed
    requests: [log-response/*]
  - <<: *rewritten
    releases: [0.3.0]
    requests: [liquid-request/gzip, liquid-response/*]

caching:
  - <<: *refused
    requests: [reading-range]
  - <<: *narrowed
    requests: [vary/reading/*/br]
  - correction: A response that a policy built from a query parameter was served for other values of it.
    releases: [0.3.0]
    requests: [read-by-policy/by-query/bob]

client-table:
  - correction: All of the US had one position, so the west coast went east and mappings for states never matched.
    releases: [0.1.0, 0.2.0]
    requests: [seattle/*]

routing:
  - correction: With partialFamilies, AAAA queries got no answer although an IPv6 endpoint was available.
    releases: [0.1.0, 0.2.0, 0.3.0]
    requests: [type/families/AAAA]

empty-answers:
  - correction: Resolvers gave one client's empty answer to other clients.
    releases: [0.1.0, 0.2.0, 0.3.0, 0.4.0]
    requests: [unlisted/A]
    want: [CNAME _no-a.subnet.gtm.example.]

health:
  - correction: A pool kept using the backend of a disabled location.
    releases: [0.1.0, 0.2.0]
    requests: [pool]

profile-checks:
  - conflict: The monitorConfig of a profile of locations was ignored, and takes effect since 0.4.0.
    releases: [0.1.0, 0.2.0, 0.3.0]
    requests: [profile/shop, profile/store]
    warning: decides the health of this profile's locations
    status: check_conflict

stale-ds:
  - correction: A zone that never had keys refused all queries with the DO bit.
    releases: [0.4.0]
    requests: [address/*/do]

zone:
  - correction: A record without a TTL has that of the previous record (RFC 1035 §5.1).
    releases: [0.1.0]
    requests: [ttl/after-short]
  - correction: Names compare without case, and PowerDNS Recursor rejected signed targets in mixed case.
    releases: [0.1.0, 0.2.0, 0.3.0]
    requests: [record/SVCB, https/apex]

relay:
  - correction: A static CNAME for a profile was relayed to locations that the profile does not use.
    releases: [0.1.0, 0.2.0, 0.3.0]
    requests: [host/www]
  - correction: A WebSocket to a serviceUrl caused a panic.
    releases: [0.3.0]
    requests: [websocket]

proxy:
  - correction: An escaped slash became a path separator if the path also had a character that needs escaping.
    releases: [0.1.0, 0.2.0, 0.3.0]
    requests: ["path/a%2fb|c"]

http2:
  - correction: A request without a body was forwarded with a chunked one.
    releases: [0.1.0, 0.2.0]
    requests: [method/*]
  - correction: A failed gRPC call ended without a gRPC status.
    releases: [0.1.0, 0.2.0]
    requests: [grpc/closed]
  - <<: *refused
    requests: [body/read/snappy]

policies:
  - correction: context.Request.Url had the gateway's host. As in API Management, it has that of the backend.
    releases: [0.1.0]
    requests: [url]
  - correction: The response of a rate limit lacked Meridian-Reason.
    releases: [0.1.0, 0.2.0]
    requests: [rate-limit/*/*/*]
    was: ["client: 429"]
  - correction: rewrite-uri let a client add segments to the backend's path.
    releases: [0.1.0, 0.2.0, 0.3.0]
    requests: [rewrite-path/a%2Fb]

expressions:
  - correction: Postfix operators and compound assignments did not evaluate as in C#.
    releases: [0.1.0, 0.2.0, 0.3.0]
    requests: [run/postfix, run/compound-index]
  - correction: Uri.Host lacked the brackets that .NET gives an IPv6 address.
    releases: [0.1.0]
    requests: [run/uri-ipv6]

subscriptions:
  - correction: Token limits did not count the output of Bedrock or of a background response.
    releases: [0.3.0]
    requests: [llm/bedrock, llm/background]

tokens:
  - correction: A valid token was rejected in the only place where a browser can put it for a WebSocket.
    releases: [0.3.0]
    requests: [websocket/query]

token-issuer:
  - conflict: The issuer in the discovery document was accepted, and only jwt.issuer is since 0.4.0.
    releases: [0.3.0]
    requests: [discovered]
    warning: is an internal address
    status: jwt_issuer_mismatch

token-tenants:
  - conflict: A multi-tenant discovery document accepted no tenant, and accepts all since 0.4.0.
    releases: [0.3.0]
    requests: [any-tenant]
    warning: accepts tokens from every tenant
    status: jwt_any_tenant

token-outage:
  - correction: The client was blamed with 401 when the gateway lacked the keys.
    releases: [0.3.0]
    requests: [no-keys]

expired-crl:
  - correction: The client was blamed with 403 when the gateway's revocation list had expired.
    releases: [0.3.0]
    requests: [certificate/trusted]
