// Package gateway implements the HTTP gateway of a node. It accepts client
// connections, forwards requests and responses, relays requests between
// locations, and writes the access log. It also counts the requests that still
// arrive at a disabled location.
//
// The package knows nothing about backends, policies or the cluster. The caller
// passes in a Router that decides where each request is served, Peers that
// connect to other nodes, and Options.Local, which serves requests on this node.
//
// # The path of a request
//
// Package front reads requests from the connections, and leaves HTTP/2 and unusual
// requests to net/http. Both call the same handler.
//
// An exchange holds the state of one request and its response. handler.go has its path, from top to
// bottom:
//
//  1. requestSteps lists the checks and the gateway's own paths. Each step can end the request.
//  2. findRoute asks the Router, and dispatch serves the request locally, relays it or refuses it.
//     Package disposition has the rules.
//  3. forward sends it to Options.Local or to a peer, and streams the response back.
//  4. finish cleans up, counts the request, logs it and ends its span (span.go).
//
// Options.Local hands a request back through record.Relayer if it has no usable backend.
// The request is then relayed if a peer can serve it (failover.go). Automatic steering measures
// each request, and can relay it before Options.Local sees it (steering.go).
//
// The node that receives a relayed request serves it even if its location is disabled, but refuses it if
// its plan or records are out of date. Only a singleActive standby relays it again, to the active location.
//
// Options.Local may pin a backend connection to a client connection, as NTLM and
// Negotiate require. The gateway identifies that connection in each request's record,
// also across a relay, and calls Options.Unpin on every node concerned when it closes.
//
// Bodies are streamed and never buffered in full. Hop-by-hop headers are not
// forwarded. If a backend's response is cut short, the response to the client is
// aborted too.
//
// A gRPC call takes the same path, but always ends with a gRPC status, including when the
// gateway refuses it or its response is cut short; see grpcCall. Like other requests, it
// is relayed over a full-duplex HTTP/1.1 connection of its own, so that calls of different
// clients share no flow-control window.
//
// Every request is counted once in Gateway.Counts, under one outcome. Requests
// for the status paths and the beacon, and redirects, do not count as traffic
// and are not written to the access log.
//
// # Supporting packages
//
// These packages keep their own state, and know nothing of exchanges:
//
//   - clientconn: listeners, connection limits, abuse detection and recycling
//   - fairshare: how much of a shared limit one service may hold
//   - servercert: the certificates of TLS listeners
//   - headers: which headers are forwarded, removed and added
//   - watchdog: timers for slow clients and revoked access
//   - peerlink: connections to other nodes, and their health
//   - tunnel: WebSockets and other upgraded connections
//   - stats and accesslog: counters, metrics and the access log
//   - tracing: the export of spans to an OpenTelemetry collector
package gateway
