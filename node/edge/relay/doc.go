// Package relay decides which gateway serves a request or a connection.
//
//	request ─► Arrive ─┬► served here
//	                   ├► relayed to another location, if this one is disabled or down
//	                   └► refused, during a loss or outage drill
//
// A request without a usable backend is relayed too. failover.go chooses the gateway.
package relay
