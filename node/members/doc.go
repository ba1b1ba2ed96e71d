// Package members tracks the nodes of the cluster and connects to them.
//
// The registry says which nodes exist, and gossip says which of them are responding. A
// node that becomes unreachable stays registered, and that alone changes no DNS answer.
//
// Members also calls methods on other nodes. A standalone node uses the same code without
// a transport.
package members
