// Package gateway owns the HTTP side of a node: the listeners for clients, the
// decision where a request is served, the forwarding of requests and answers,
// the relay between locations, the access log, and the counts of requests that
// still arrive at a disabled location.
//
// It does not depend on backends, policies or the cluster. The decision (Router),
// the transport to other nodes (Peers) and the service of requests here
// (Options.Local) are passed in.
//
// A request passes the steps of Gateway.steps, in order: status path, round-trip
// sample, beacon, is it for another name?, does it loop?, relayed by a peer?,
// client and id, redirect to HTTPS, decision, and then it is served here,
// relayed, or refused. A relayed request is served where it arrives, whatever
// the state of the location, so that no loop is possible.
//
// The round-trip times of clients that connect directly go to Options.Samples.
// Requests for the beacon (Options.Beacon) are never relayed, and like those for
// the status paths they do not count as traffic.
//
// An exchange is one request and its answer, made at once with room for all it
// needs:
//
//	server ─► exchange: identify ─► decide ─► prepare ─► Local or a peer (RoundTrip)
//	client ◄─ answer ◄─ stream, or a tunnel ◄────────────┘
//	          count ─► account, series; access log ◄─ Record, filled in by Local
//
// Whether a client is still connected is checked only while some code waits for
// the end of its request's context (attention).
//
// Bodies are streamed and never stored; hop-by-hop fields are not forwarded; an
// interrupted answer is interrupted for the client too.
//
// Every request is counted once, under one Outcome, in Gateway.Counts.
package gateway
