package planhead

import (
	"cmp"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/replica"
)

// File is the state file that holds the newest plan head that this node has
// received.
const File = "head"

// Key is the key of the only plan head record.
const Key = "plan"

// applyTimeout is how long a node may take to compile and apply a plan.
const applyTimeout = 20 * time.Second

// Table holds the newest head.
type Table struct {
	*replica.Table[Head]
	Fork atomic.Pointer[Head] // the losing one of two plans with the same version; nil if that never happened
}

// Declare declares the table.
func Declare(s *replica.Set) *Table {
	t := &Table{}
	t.Table = replica.Declare(s, replica.Spec[Head]{
		Records: cluster.RecordType[Head]{Kind: "plan", Parse: parseHead, Displaces: t.newer, MaxKeys: 1, MaxPerKey: 1},
		Policy:  replica.Policy{File: File, DropWithAuthor: true, ApplyTimeout: applyTimeout},
	})
	return t
}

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

	// Heads that earlier releases stored lack the following fields.

	Parent   intent.PlanVersion `json:"parent,omitzero"`    // the plan that it replaced
	Lineage  Spans              `json:"lineage,omitempty"`  // the plan and its ancestors
	Resolved Spans              `json:"resolved,omitempty"` // superseded plans that were restored or dismissed
	Restored *Restoration       `json:"restored,omitempty"` // set if Writer has the plan from a backup

	// RevertsFrom is the sequence number of the first change that an undo or a rollback has reverted, or 0.
	RevertsFrom uint64 `json:"revertsFrom,omitempty"`
}

// Restoration marks a head that announces a plan from a backup under its original version.
type Restoration struct {
	Committer cluster.NodeID `json:"committer"`
	At        time.Time      `json:"at"`
}

// Committer returns the node that committed the plan.
func (h Head) Committer() cluster.NodeID {
	if h.Restored != nil {
		return h.Restored.Committer
	}
	return h.Writer
}

func (h Head) Version() intent.PlanVersion {
	return intent.PlanVersion{Term: h.Term, Seq: h.Seq, Hash: h.Hash}
}

// displaces reports whether h is newer than o. If the term and sequence number are
// equal, the greater hash wins, so that all nodes choose the same plan.
// A primary that is rebuilt while cut off can commit the same first plan again, and a restored
// node announces the plan of its backup. The earliest head then wins, so that all nodes agree
// on the primary.
func (h Head) displaces(o Head) bool {
	return cmp.Or(
		h.Version().Compare(o.Version()),
		o.At.Compare(h.At),
		o.RestoredAt().Compare(h.RestoredAt()),
		cmp.Compare(h.Writer, o.Writer),
	) > 0
}

// RestoredAt is zero unless the plan comes from a backup.
func (h Head) RestoredAt() time.Time { return cmp.Or(h.Restored, &Restoration{}).At }

// Draft returns the head as a record.
func (h Head) Draft() (cluster.Draft, error) {
	body, err := json.Marshal(h)
	return cluster.Draft{Key: Key, Version: cluster.Version{Major: h.Term, Minor: h.Seq}, Body: body}, err
}

// newer is like displaces, but also records a fork if two different plans have the same
// term and sequence number.
func (t *Table) newer(a, b Head) bool {
	if a.displaces(b) && a.Version().Forks(b.Version()) {
		t.Fork.Store(&b)
	}
	return a.displaces(b)
}

// MaxText is the maximum length of each text in a head, in bytes.
const MaxText = 1024

func parseHead(r cluster.Record) (h Head, err error) {
	if err := json.Unmarshal(r.Body, &h); err != nil {
		return h, fmt.Errorf("reading a plan head: %w", err)
	}
	switch {
	case r.Key != Key, h.Term == 0, h.Term > 1<<32-1, h.Seq == 0, h.Seq > 1<<32-1, len(h.Hash) != 64:
		return h, fmt.Errorf("invalid plan head %s (%d, %d, %.70q); the term and sequence number must be between 1 and %d, and the hash must have 64 characters", r.Key, h.Term, h.Seq, h.Hash, uint32(1<<32-1))
	case max(len(h.By), len(h.Reason), len(h.Source)) > MaxText:
		return h, fmt.Errorf("plan head (%d, %d): each text field must be at most %d bytes", h.Term, h.Seq, MaxText)
	case h.Writer != cluster.IDOf(r.Author):
		return h, fmt.Errorf("plan head (%d, %d) names %s as the primary, but was signed by node %s", h.Term, h.Seq, h.Writer, cluster.IDOf(r.Author))
	}
	return h, nil
}

// Newest returns the newest known plan head. ok is false if no plan has been committed.
func (t *Table) Newest() (h Head, ok bool) {
	for _, e := range t.Entries() {
		return e.Value, true
	}
	return h, false
}

// NewestAge returns how long ago the newest plan was written.
func (t *Table) NewestAge() time.Duration {
	for _, e := range t.Entries() {
		return e.Record.Age
	}
	return 0
}

// Known reports whether this node has ever received the head of a committed plan.
func (t *Table) Known() bool {
	_, known := t.Newest()
	return known
}
