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
// An exchange holds the state of one request and its response. It goes through
// the steps in Gateway.steps until one of them handles it:
//
//  1. Refuse a malformed target or host.
//  2. Respond to the status paths.
//  3. Measure the client's round-trip time for Options.Samples.
//  4. Respond to the paths of Options.Beacon.
//  5. Refuse a request that is misdirected or caught in a loop.
//  6. Serve a request that a peer has relayed.
//  7. Determine the client address and the request ID.
//  8. Redirect HTTP to HTTPS, if that is enabled.
//  9. Ask the Router, and then serve the request locally, relay it or refuse it.
//     Package disposition has the rules.
//
// Options.Local hands a request back through record.Relayer if it has no usable backend.
// The request is then relayed if a peer can serve it (failover.go). Automatic steering measures
// each request, and can relay it before Options.Local sees it (steering.go).
//
// A relayed request is always served by the node that receives it, even if that
// node's location is disabled, so relaying cannot loop.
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
// Every request is counted once in Gateway.Counts, under one Outcome. Requests
// for the status paths and the beacon, and redirects, do not count as traffic
// and are not written to the access log.
package gateway
