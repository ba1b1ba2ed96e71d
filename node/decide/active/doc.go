// Package active keeps the requests of a profile with singleActive in one location.
//
//	plan, overrides, health ─► election ◄─► the other nodes, once a second
//	                              ├─► replication: this node's replica of the Raft group
//	                              ├─► gates: the gateway admits, relays or holds each request
//	                              └─► publisher: DNS prefers the active location
//
// The rules are in package election, and package primary runs each primaryCheck.
// A cluster without such a profile makes no calls and has no Raft group. Calls carry only changes (exchange.go),
// but the election always receives whole statuses.
package active
