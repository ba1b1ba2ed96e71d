// Package cluster connects the nodes of a service: it tracks members,
// replicates records, and opens streams between nodes. It is independent of
// DNS: the records are of opaque kinds, signed by the node that wrote them.
//
//	Ledger.Write ─► record ─► broadcast ┐
//	digests, every second ─► deltas ────┴─► Ledger.Merge ─► Options.Changed     on every node
//	Cluster.Pull ─► one node's deltas, on request ─► the same              on the caller
//	Cluster.Call ─► TLS stream, both ends authenticated ─► Handler              from node to node
//
// Membership (SWIM, by memberlist, which only this package imports) is a hint:
// it gives addresses to connect to. It carries no metadata and decides nothing.
// Its callbacks only put into bounded queues. All access to the network goes
// through Options.Network, so that a whole cluster runs in a test's memory.
//
// It imports tcp, and nothing else of this module.
package cluster
