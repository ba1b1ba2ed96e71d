package cluster

import "time"

// State is a replicated set of records that converges on every node, regardless of the
// order in which the records arrive. Implementations must be safe for concurrent use.
// Ledger implements it.
//
// Nodes exchange messages, each of which is a record with its age. Digest summarizes
// the records in a few hundred bytes. Delta returns the messages that the owner of a
// digest may be missing: at most limit bytes in total, but at least one message unless
// the digests are equal. Merge adds one message and reports whether anything changed;
// on error, nothing has. Expire is called every second. It drops expired records and
// reports whether there were any. Renewals and MergeRenewals are used only for the kinds
// in Options.Renewable. The remaining methods are described at Ledger.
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
