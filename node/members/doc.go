// Package members tracks the nodes of the cluster and exchanges records with them.
//
// The registry says which nodes exist, and gossip says which of them are responding. A
// node that becomes unreachable stays registered, and that alone changes no DNS answer.
//
// Members also owns this node's identity and its copy of the replicated records
// (package replica). It restores them at start-up, saves them to disk, broadcasts them,
// and calls methods on other nodes. A standalone node uses the same code without a
// transport.
package members
