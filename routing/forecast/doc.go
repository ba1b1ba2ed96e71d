// Package forecast says what a change of routing does to clients before it is
// made: where they go, how long their round trips are, and what that means for
// the gateways there.
//
//	clients, snapshot before, snapshot after, loads ─► Make ─► api.Forecast
//
// It samples nothing: for every client routing.Snapshot.Odds returns all answers
// that a query can get from the tables in service, and how likely each is.
//
// It is pure: who the clients are is counted by name servers (dnsserver), or
// assumed by Population.
package forecast
