// Package replica holds this node's copy of the replicated records. It stores them, sends
// them to the other nodes, and decides whose records to trust.
//
// The package that owns a kind of record declares a Table for it with a Spec. Everything
// here is derived from those declarations. Every change takes the same path, in commit.go:
//
//	sign and check ─► apply ─► send ─► save ─► wait for the other nodes
//
// Saving comes late, so that a slow disk cannot delay a revocation or a failover. A node
// that reaches no other node saves first, because its copy is the only one.
//
// A change is pushed to each node until that node has applied it (delivery.go). Gossip
// repairs whatever a node has missed, and a starting node fetches it (catchup.go).
//
// A node that is removed from nodeKeys is retired: it can write nothing more, but its
// records stay (trust.go). Only an operator can discard them (discard.go).
package replica
