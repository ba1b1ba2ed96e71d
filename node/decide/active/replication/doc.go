// Package replication runs one node's replica of the Raft group that agrees on election.State.
//
// The library go.etcd.io/raft does the elections, the replication and the changes of membership. This package
// gives it a clock, a transport (transport.go) and a disk (storage.go), and asks for a ReadIndex every second,
// from which the node's lease is measured.
//
// The disk is written asynchronously, so a replica whose disk hangs still confirms leases. It only stops voting
// and acknowledging entries. A replica whose log is missing or damaged takes a new ID, and must be admitted again.
package replication
