// Package delivery pushes a change that one node has accepted to all other nodes.
//
// A push is retried for up to ten minutes, until the receiving node has applied the
// change. A node that returns later gets the change by gossip. The caller can wait
// until all nodes, or all reachable nodes, have applied it.
package delivery
