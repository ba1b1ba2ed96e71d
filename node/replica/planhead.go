package replica

import (
	"encoding/json"
	"fmt"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
)

// HeadFile is the state file that holds the newest plan head that this node has
// received.
const HeadFile = "head"

// HeadKey is the key of the only plan head record.
const HeadKey = "plan"

// Head identifies the newest plan and the primary that wrote it. The plan itself is
// fetched separately, by its hash.
type Head struct {
	Term   uint64         `json:"term"`
	Seq    uint64         `json:"seq"`
	Hash   string         `json:"hash"`
	Writer cluster.NodeID `json:"writer"`
	At     time.Time      `json:"at"`
	By     string         `json:"by"`
	Reason string         `json:"reason,omitempty"`
	Source string         `json:"source"`

	// Earlier releases do not write the following fields, and ignore them.

	Parent   intent.PlanVersion `json:"parent,omitzero"`    // the plan that it replaced
	Lineage  Spans              `json:"lineage,omitempty"`  // the plan and its ancestors
	Resolved Spans              `json:"resolved,omitempty"` // superseded plans that were restored or dismissed
}

func (h Head) Version() intent.PlanVersion {
	return intent.PlanVersion{Term: h.Term, Seq: h.Seq, Hash: h.Hash}
}

// displaces reports whether h is newer than o. If the term and sequence number are
// equal, the greater hash wins, so that all nodes choose the same plan.
func (h Head) displaces(o Head) bool { return h.Version().Compare(o.Version()) > 0 }

// Newer is like displaces, but also records a fork if two different plans have the same
// term and sequence number.
func (r *Set) Newer(a, b Head) bool {
	if a.displaces(b) && a.Version().Forks(b.Version()) {
		r.Fork.Store(&b)
	}
	return a.displaces(b)
}

// MaxHeadText is the maximum length of each text in a head, in bytes.
const MaxHeadText = 1024

func parseHead(r cluster.Record) (h Head, err error) {
	if err := json.Unmarshal(r.Body, &h); err != nil {
		return h, fmt.Errorf("reading a plan head: %w", err)
	}
	switch {
	case r.Key != HeadKey, h.Term == 0, h.Term > 1<<32-1, h.Seq == 0, h.Seq > 1<<32-1, len(h.Hash) != 64:
		return h, fmt.Errorf("invalid plan head %s (%d, %d, %.70q); the term and sequence number must be between 1 and %d, and the hash must have 64 characters", r.Key, h.Term, h.Seq, h.Hash, uint32(1<<32-1))
	case max(len(h.By), len(h.Reason), len(h.Source)) > MaxHeadText:
		return h, fmt.Errorf("plan head (%d, %d): each text field must be at most %d bytes", h.Term, h.Seq, MaxHeadText)
	case h.Writer != cluster.IDOf(r.Author):
		return h, fmt.Errorf("plan head (%d, %d) names %s as the primary, but was signed by node %s", h.Term, h.Seq, h.Writer, cluster.IDOf(r.Author))
	}
	return h, nil
}

// Newest returns the newest known plan head. ok is false if no plan has been committed.
func (r *Set) Newest() (h Head, ok bool) {
	for _, e := range r.Plans.Entries() {
		return e.Value, true
	}
	return h, false
}

// NewestAge returns how long ago the newest plan was written.
func (r *Set) NewestAge() time.Duration {
	for _, e := range r.Plans.Entries() {
		return e.Record.Age
	}
	return 0
}
