// Package members tracks the nodes of the cluster and connects to them.
//
// The registry says which nodes exist, and gossip says which of them are responding. A
// node that becomes unreachable stays registered, and that alone changes no DNS answer.
//
//   - Registry lists the nodes and their reports.
//   - Transport calls them. Members is the pair of these two.
//   - View and Peers are the parts of Members that components use. InContact says who is reporting.
//   - Registrar writes this node's own registration.
//   - GossipKeys changes the gossip keys on all nodes.
//   - Owners chooses the node that performs a task for a location or the cluster.
//
// A standalone node uses the same code, but never binds its transport.
package members
