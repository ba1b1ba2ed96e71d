// Package audit copies each node's audit log to the history, and merges the copies into one view.
//
// A node's own files are the source of truth. Their lines are copied unchanged, so that any node
// can verify them. New lines are copied as they are written, and a periodic comparison adds those
// that the history lacks and records faults of the files (copies.go).
//
// Copies can therefore be out of order or repeated. Each segment of the history is summarized as
// runs of consecutive entries (index.go), and the runs are joined into chains (chain.go). A chain is
// named after the node's identity, which distinguishes a rebuilt node from a rewritten log. A query
// uses the summaries to read only the segments that its page needs (query.go).
//
// Copies are not signed. An intruder who controls one node can therefore add entries in any node's name,
// or displace the real copies by filling their space.
package audit
