package cluster

import "time"

// State is a replicated set of records that converges on every node, regardless of the
// order in which the records arrive. Implementations must be safe for concurrent use.
// Ledger implements it.
//
// Nodes exchange messages, each of which is a record with its age. Digest summarizes the records in
// a few hundred bytes. Delta takes a peer's digest and returns the messages that the peer may be
// missing. It returns at most limit bytes, unless a single message is larger than that. Merge adds
// one message and reports whether the state changed. If Merge fails, the state is unchanged.
//
// Expire is called every second. It drops expired records and reports whether there were any.
// Renewals and MergeRenewals are used only for the kinds in Options.Renewable. The remaining
// methods are described at Ledger.
type State interface {
	Digest() []byte
	Delta(digest []byte, limit int) [][]byte
	Merge(message []byte) (changed bool, err error)
	MergeVouched(message []byte) (changed bool, err error)
	Estimated() bool
	checksums(mask uint64) []byte
	lacking(mask uint64, checksums []byte, limit int) (messages [][]byte, done uint64)
	Expire() (changed bool)
	Renewals(limit time.Duration) []byte
	MergeRenewals(from NodeID, renewals []byte)
}
