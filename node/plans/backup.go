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
	"meridian/cluster/intent"
	"meridian/node/plans/planhead"
	"meridian/node/replica"
	"meridian/node/support/statefile"
)

// Snapshot is the active plan with the list of earlier ones, as a backup holds it.
type Snapshot struct {
	Head    planhead.Head   `json:"head"`
	Plan    json.RawMessage `json:"plan"` // a storedPlan
	History []historyEntry  `json:"history"`

	// Outdated says why this may not be the newest plan. It is empty if it is.
	Outdated string `json:"-"`
}

// HistoryFiles matches the state files that hold the documents of earlier plans.
const HistoryFiles = "plan-*"

// Snapshot returns the active plan. It does not use the disk.
func (pl *Plans) Snapshot() (s Snapshot, err error) {
	l := pl.current.Load()
	if l == nil || l.Provisional() {
		return s, api.Errorf(api.Unavailable, "node %s has no committed plan yet; try again, or use another node", pl.opts.Node)
	}
	v := l.Version
	s.Head, _ = pl.heads.Newest()
	if pl.opts.Clustered && s.Head.Version().Compare(v) > 0 {
		s.Outdated = fmt.Sprintf("node %s has plan %s, but the newest is %s", pl.opts.Node, v, s.Head.Version())
	}
	if s.Head.Version() != v {
		e, _ := pl.entryOf(v)
		s.Head = planhead.Head{
			Term: v.Term, Seq: v.Seq, Hash: v.Hash, Writer: cmp.Or(e.WriterID, pl.heads.ID()),
			At: cmp.Or(e.At, l.Applied), By: e.By, Reason: e.Reason, Parent: e.Parent, Lineage: e.Lineage,
		}
	}
	s.History = slices.DeleteFunc(slices.Clone(pl.history()), func(e historyEntry) bool { return !e.Standalone && e.version().Compare(v) > 0 })
	s.Plan, err = encodePlan(v, l.Source, l.Bundle)
	return s, err
}

// Restore writes the plan to a new data directory. file is the node's service document, and
// may be empty.
//
// A cluster node announces the plan under its original version. That makes it the primary of
// nodes that have no plan or an older one, while it follows any node that has survived with
// the same or a newer plan. Its first change starts a new term, like a promotion.
func (s *Snapshot) Restore(ctx context.Context, state *statefile.Dir, records *replica.Set, file string) error {
	_, kept, err := decodePlan(s.Plan)
	if err != nil {
		return fmt.Errorf("reading the plan: %w", err)
	}
	if kept.version != s.Head.Version() {
		return fmt.Errorf("the document does not belong to plan %s", s.Head.Version())
	}
	err = errors.Join(
		state.Disk().Save(statefile.Plan, s.Plan), state.Disk().Save(historyBlob(kept.version), s.Plan),
		state.SaveJSON(historyIndexBlob, s.History), state.SaveJSON(fileBlob, knownFile{Restored: true}),
	)
	if err != nil || records.Standalone() {
		return err
	}
	h := s.Head
	h.Restored = &planhead.Restoration{Committer: h.Committer(), At: time.Now().UTC()}
	h.Writer, h.Source = records.ID(), headText(cmp.Or(file, "api"))
	draft, err := h.Draft()
	if err == nil {
		_, err = planhead.Declare(records).Commit(ctx, replica.Batch{Drafts: []cluster.Draft{draft}})
	}
	return err
}

// fromBackup reports whether both an override and the plan are from a backup. Such an
// override must not change the plan, because only an operator may risk superseding the plans
// of nodes that are out of reach.
func (pl *Plans) fromBackup(override *intent.Held) bool {
	h, _ := pl.heads.Newest()
	return h.Restored != nil && override.Age > pl.heads.NewestAge()
}
