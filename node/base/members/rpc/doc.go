// Package rpc gives the calls between nodes their types. A package declares each of its
// methods once, as a constant that both the caller and the handler use:
//
//	const methodPush rpc.Method[push, reply] = "push"
//
// A component registers its handlers in its constructor, with Method.Handle.
//
// Values travel as JSON, except that a []byte is sent unchanged and None as an empty body.
// Clusters are upgraded node by node, so a node must serve every method that the previous release calls,
// with the same encoding.
package rpc
