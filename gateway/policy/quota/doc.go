// Package quota counts usage in fixed windows across the gateways of a cluster. It
// imports nothing else from this module, and does no I/O.
//
// A counter has one share for each node that has added to it, and its value is their
// sum. Shares only grow, so messages can be lost, repeated or reordered without counting
// anything twice. Every node stores the shares of all nodes, which is how usage survives
// the loss of the node that counted it.
//
// Store.Recent returns this node's latest additions, which are small enough to send
// several times a second. Store.Since returns everything that has changed since a
// version, which repairs lost messages and is also the format on disk. Store.Merge reads
// both. Requests never wait for another node, so a quota can be exceeded by the usage that
// a node has not heard of yet.
// A key that is used at only one node is counted exactly, but a burst between two messages can use the
// whole remaining quota at each node.
//
// Keys are stored and sent only as hashes, and the number of shares is limited.
package quota
