// Package edge is where requests arrive: the gateway of a node, with its APIs,
// policies and backends.
//
//	request ─► here, or relayed to another location ─► APIs and policies ─► pools, breakers ─► backend
//
// It is updated with what is in service, reports unresponsive backends to the
// other nodes, explains what would happen to a request, and decides from the
// reports of all gateways whether a disabled location is safe to stop.
package edge
