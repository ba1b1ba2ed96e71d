// Package statefile loads and saves the state files in a node's data directory.
//
// Package store makes each write atomic and keeps the previous generation of each
// file. This package adds the node's policy for damaged files: fall back to the
// previous generation or continue without the file, and report the damage in the
// log, the events and the status.
//
// If the data directory is lost, the node fetches the active plan, all replicated records, drill reports, learned
// latency and the history from other nodes, and quota counters from other gateways. It recreates registry, pins,
// health, addresses, backend-addresses, backend-health, usage, sessions and cookie. Without frozen, it uses current
// probe results. Without identity, it becomes a new node. Its audit log survives only in the copies that other
// nodes keep.
package statefile
