package nodereport

import (
	"cmp"

	"meridian/cluster/intent"
)

// Latency is the part of a report that concerns the learned latency table.
type Latency struct {
	Table     TableVersion `json:"table,omitzero"`      // the table that the node has
	Measuring bool         `json:"measuring,omitempty"` // its gateway measures clients
}

// TableVersion identifies a learned latency table. The zero TableVersion means
// that nothing has been learned yet.
type TableVersion struct {
	// Reset is the time of the last reset before this table. A reset is always later than
	// all resets that its node knew of, even if the clocks disagree.
	Reset intent.Time `json:"reset,omitempty"`
	// Confirmed counts the versions since that reset whose learner was in contact
	// with at least half of the nodes.
	Confirmed uint64 `json:"confirmed,omitempty"`
	// Number counts all versions. It is the version that users see.
	Number uint64 `json:"number"`
	Hash   string `json:"hash"`           // of the encoded table
	Size   int    `json:"size,omitempty"` // of the encoded table in bytes
}

// Compare orders versions. Every node keeps the highest one that it can get.
func (v TableVersion) Compare(other TableVersion) int {
	return cmp.Or(
		cmp.Compare(v.Reset, other.Reset), cmp.Compare(v.Confirmed, other.Confirmed),
		cmp.Compare(v.Number, other.Number), cmp.Compare(v.Hash, other.Hash),
	)
}

// After reports whether v replaces another version.
func (v TableVersion) After(other TableVersion) bool { return v.Compare(other) > 0 }
