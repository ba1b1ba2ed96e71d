// Package active keeps the requests of a profile with singleActive in one location.
//
//	plan, overrides, health ─► election ◄─► the other nodes, once a second
//	                              ├─► gates: the gateway admits, relays or holds each request
//	                              └─► publisher: DNS prefers the active location
//
// The rules are in package election, and package primary runs each primaryCheck.
// A cluster without such a profile makes no calls. Calls carry only changes (exchange.go), but the
// election always receives whole statuses.
package active
