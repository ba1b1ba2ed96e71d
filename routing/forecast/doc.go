// Package forecast predicts how a routing change will affect clients: which locations
// they move to, how their round-trip times change, and how much load each location's
// gateways receive.
//
//	clients, snapshot before, snapshot after, loads ─► Make ─► api.Forecast
//
// It does not use sampling. For each client, routing.Snapshot.Odds returns every
// possible answer with its probability.
//
// The package does no I/O. The list of clients is an input, which either comes from the
// name servers' counts (dnsserver) or is estimated by Population.
package forecast
