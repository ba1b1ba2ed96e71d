// Package cluster connects the nodes of a service. It tracks membership, replicates records and
// opens streams between nodes. It knows nothing about DNS: a record is an opaque value, signed by
// the node that wrote it.
//
// A Ledger holds the records of one kind. Nodes send each other heartbeat messages, called hellos,
// which reveal whether their ledgers differ. If so, the nodes exchange summaries of the ledgers
// (digests), and then the records that may be missing (deltas).
//
//	Ledger.Add ───► record ─► broadcast ┐
//	hellos ─► digests ─► deltas ────────┴─► Ledger.Merge ─► Options.Changed     on every node
//	Ledger.Renew ─► hellos, every second ─► Record.Renewed                      on every node
//	Cluster.Pull ─► one node's deltas ─► Ledger.Merge ─► Options.Changed        on the caller
//	Cluster.Fetch ─► exactly the missing records ─► Options.Changed             on the caller
//	Cluster.Call ─► mutually authenticated TLS stream ─► Handler                from node to node
//
// Membership uses the SWIM protocol as implemented by memberlist, which no other package imports.
// The member list is used to find the addresses of other nodes, and to close forwarded connections
// when a node fails. Memberlist's callbacks never block: they update the member list or use bounded
// queues. All network access goes through Options.Network, so tests can run a whole cluster in
// memory.
//
// Nodes whose addresses are not routable from other regions share a TCP load balancer. The sender
// (see router) directs all traffic for such a node to the load balancer, including gossip packets
// that would normally use UDP. Whichever node accepts the connection passes the traffic on to the
// destination (see forwarder). Destinations are identified by node ID, so two regions may use the
// same private addresses. The protocol is described in forwardwire.go.
package cluster
