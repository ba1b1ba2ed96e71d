package intent

import (
	"cmp"
	"fmt"

	"meridian/internal/text/printable"
)

// PlanVersion identifies a plan. Term or Seq is 0 in a provisional plan, which is one loaded by a
// node other than the primary. Any plan from a primary replaces a provisional plan.
type PlanVersion struct {
	// Term is incremented whenever a node is promoted to primary.
	Term uint64 `json:"term"`
	// Seq is incremented for each new plan. It is not reset when Term changes.
	Seq uint64 `json:"seq"`
	// Hash is the hash of the plan, or empty if there is no plan.
	Hash string `json:"hash"`
}

// maxHash is the maximum length of PlanVersion.Hash.
const maxHash = 128

// Provisional reports whether the plan was loaded by a node other than the primary. Any plan from a
// primary replaces a provisional plan.
func (v PlanVersion) Provisional() bool { return v.Term == 0 || v.Seq == 0 }

// Compare returns -1, 0 or 1, comparing by term, sequence and hash. The absence of a
// plan sorts first, followed by provisional plans.
func (v PlanVersion) Compare(o PlanVersion) int {
	if c := cmp.Compare(v.rank(), o.rank()); c != 0 || v.Provisional() {
		return c
	}
	return cmp.Or(cmp.Compare(v.Term, o.Term), cmp.Compare(v.Seq, o.Seq), cmp.Compare(v.Hash, o.Hash))
}

func (v PlanVersion) rank() int {
	switch {
	case v.Hash == "":
		return 0
	case v.Provisional():
		return 1
	}
	return 2
}

// String returns "term.seq", "provisional" or "none".
func (v PlanVersion) String() string {
	return [...]string{"none", "provisional", fmt.Sprintf("%d.%d", v.Term, v.Seq)}[v.rank()]
}

// Forks reports whether v and o are different plans with the same term and sequence. This happens
// if two nodes acted as primary.
func (v PlanVersion) Forks(o PlanVersion) bool {
	return v.rank() == 2 && o.rank() == 2 && v.Term == o.Term && v.Seq == o.Seq && v.Hash != o.Hash
}

func (v PlanVersion) validate() error {
	if len(v.Hash) > maxHash || !printable.Text(v.Hash) {
		return fmt.Errorf("plan hash %.40q: must be at most %d bytes of printable text", v.Hash, maxHash)
	}
	return nil
}
