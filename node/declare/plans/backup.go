package plans

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/base/planhead"
	"meridian/node/base/replica"
	"meridian/node/base/statefile"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/sources"
)

// Snapshot is the active plan with the list of earlier ones, as a backup holds it.
type Snapshot struct {
	Head    planhead.Head     `json:"head"`
	Plan    json.RawMessage   `json:"plan"` // see planstore.Encode
	History []planstore.Entry `json:"history"`
	Sources *sources.List     `json:"sources,omitempty"`

	// Outdated says why this may not be the newest plan. It is empty if it is.
	Outdated string `json:"-"`
}

// Snapshot returns the active plan. It does not use the disk.
func (ar *Archive) Snapshot() (s Snapshot, err error) {
	l := ar.o.Publisher.Load()
	if l == nil || l.Provisional() {
		return s, api.Errorf(api.Unavailable, "node %s has no committed plan yet; try again, or use another node", ar.o.Node)
	}
	v := l.Version
	s.Head, _ = ar.o.Heads.Newest()
	if ar.o.Clustered && s.Head.Version().Compare(v) > 0 {
		s.Outdated = fmt.Sprintf("node %s has plan %s, but the newest is %s", ar.o.Node, v, s.Head.Version())
	}
	if s.Head.Version() != v {
		e, _ := ar.history.Find(v)
		s.Head = planhead.Head{
			Term: v.Term, Seq: v.Seq, Hash: v.Hash, Writer: cmp.Or(e.WriterID, ar.o.Heads.Any.ID()),
			At: cmp.Or(e.At, l.Applied), By: e.By, Reason: e.Reason, Parent: e.Parent, Lineage: e.Lineage,
		}
	}
	s.History = slices.DeleteFunc(slices.Clone(ar.history.Entries()), func(e planstore.Entry) bool {
		return !e.Standalone && e.Version().Compare(v) > 0
	})
	s.Sources = ar.sources.List()
	s.Plan, err = planstore.Encode(v, l.Source, l.Bundle)
	return s, err
}

// Restore writes the plan to a new data directory. file is the node's service document, and
// may be empty.
//
// A cluster node announces the plan under its original version. That makes it the primary of
// nodes that have no plan or an older one, while it follows any node that has survived with
// the same or a newer plan. Its first change starts a new term, like a promotion.
// The SOA serial stays that of the backup until then.
func (s *Snapshot) Restore(ctx context.Context, state *statefile.Dir, records *replica.Set, file string) error {
	if err := planstore.Verify(s.Plan, s.Head.Version()); err != nil {
		return err
	}
	now := time.Now().UTC()
	if last := len(s.History) - 1; last >= 0 {
		s.History[last].RestoredAt = now
	}
	err := errors.Join(
		planstore.Restore(state, s.Head.Version(), s.Plan, s.History),
		state.SaveJSON(sources.File, cmp.Or(s.Sources, &sources.List{})),
		state.SaveJSON(fileBlob, knownFile{Restored: true}),
	)
	if err != nil || records.Standalone() {
		return err
	}
	h := s.Head
	h.Restored = &planhead.Restoration{Committer: h.Committer(), At: now}
	h.Writer, h.Source = records.ID(), headText(cmp.Or(file, "api"))
	draft, err := h.Draft()
	if err == nil {
		_, err = planhead.Declare(records).Any.Commit(ctx, replica.Batch{Drafts: []cluster.Draft{draft}})
	}
	return err
}
