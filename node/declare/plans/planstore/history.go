package planstore

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base/planhead"
	"meridian/node/base/statefile"
	"meridian/node/declare/plans/merge"
	"meridian/node/state/snapshot"
)

// Options are the parameters of NewHistory and NewLastGood.
type Options struct {
	Clustered bool
	State     *statefile.Dir
	Heads     *planhead.Table
	Compiler  *snapshot.Compiler
	NameOf    func(cluster.NodeID) string
	Logger    *slog.Logger
	Event     func(kind, subject, format string, args ...any)
}

// History lists the plans that this node has had, and stores their documents.
type History struct {
	o Options

	index    historyIndex
	suspects []Suspect          // oldest first; guarded by index.mu
	archived intent.PlanVersion // the plan most recently saved; guarded by the load lock
}

// NewHistory returns a History that is empty until Load is called.
func NewHistory(o Options) *History { return &History{o: o} }

// HistoryFiles matches the state files that hold the documents of earlier plans.
const HistoryFiles = "plan-*"

// historyIndexBlob is the state file that lists all plans this node has, newest
// last.
const historyIndexBlob = "plans"

// historyBlob is the state file of a plan in the history.
func historyBlob(v intent.PlanVersion) string { return fmt.Sprintf("plan-%d-%d", v.Term, v.Seq) }

// supersededBlob is the state file of a superseded plan that may share its term
// and sequence number with another plan.
func supersededBlob(v intent.PlanVersion) string {
	return fmt.Sprintf("%s-%.12s", historyBlob(v), v.Hash)
}

// Entry describes one plan in the history. The document is stored separately.
type Entry struct {
	Term   uint64    `json:"term"`
	Seq    uint64    `json:"seq"`
	Hash   string    `json:"hash"`
	At     time.Time `json:"at"`
	By     string    `json:"by,omitempty"`
	Reason string    `json:"reason,omitempty"`
	Writer string    `json:"writer,omitempty"`
	Bytes  int       `json:"bytes"`

	WriterID   cluster.NodeID     `json:"writerId,omitempty"`
	Parent     intent.PlanVersion `json:"parent,omitzero"`
	Lineage    planhead.Spans     `json:"lineage,omitempty"`    // stored only for the most recently applied plan
	Standalone bool               `json:"standalone,omitempty"` // written before the node joined a cluster
	Superseded bool               `json:"superseded,omitempty"` // the newest plan does not descend from it
	Resolved   bool               `json:"resolved,omitempty"`   // an operator has restored or dismissed it
	RestoredAt time.Time          `json:"restoredAt,omitzero"`  // when the cluster got it from a backup

	RevertsFrom uint64 `json:"revertsFrom,omitempty"` // see planhead.Head
	// Objects lists what it changed, as package merge names it. Earlier releases do not write it.
	Objects []string `json:"objects,omitempty"`
	// Incomplete is true if this node has missed its parent, so that Objects includes the changes of others.
	Incomplete bool `json:"-"`
}

// MaxObjects limits Entry.Objects.
const MaxObjects = 2000

func (p Entry) Version() intent.PlanVersion {
	return intent.PlanVersion{Term: p.Term, Seq: p.Seq, Hash: p.Hash}
}

// historyIndex is the content of historyIndexBlob. The entries are replaced as a whole
// and never modified, so readers need the lock only to get the slice.
type historyIndex struct {
	// updating serializes updates, so that an older list never replaces a newer one on
	// disk. Readers do not take it: the node's report must not wait for a slow disk.
	updating sync.Mutex

	mu         sync.Mutex // the fields are written with both locks held
	entries    []Entry
	unsaved    bool               // the last save failed
	reviewed   intent.PlanVersion // the head against which entries were last compared
	unresolved []Entry            // the result of unresolvedPlans for that head
}

// Load reads the index and the suspects at start-up.
func (hs *History) Load() {
	hs.o.State.Restore(suspectsBlob, "a file that was held may be applied", statefile.JSON(&hs.suspects))
	var entries []Entry
	if hs.o.State.Restore(historyIndexBlob, "this node cannot roll back to earlier plans", statefile.JSON(&entries)) {
		hs.index.entries = entries
	}
}

// Entries returns the list of plans, newest last. It must not be modified.
func (hs *History) Entries() []Entry {
	hs.index.mu.Lock()
	defer hs.index.mu.Unlock()
	return hs.index.entries
}

// Find returns the history entry with version v.
func (hs *History) Find(v intent.PlanVersion) (Entry, bool) {
	for _, p := range slices.Backward(hs.Entries()) {
		if p.Version() == v {
			return p, true
		}
	}
	return Entry{}, false
}

// EntryFor builds the history entry for a head.
func (hs *History) EntryFor(h planhead.Head) Entry {
	return Entry{
		Term: h.Term, Seq: h.Seq, Hash: h.Hash, At: h.At, By: h.By, Reason: h.Reason, Writer: hs.o.NameOf(h.Committer()),
		WriterID: h.Committer(), Parent: h.Parent, Standalone: !hs.o.Clustered,
		RestoredAt: h.RestoredAt(), RevertsFrom: h.RevertsFrom,
	}
}

// Record adds a plan to the history. It is called before the plan is applied, so that a
// node that crashes in between can still report it as superseded. before may be nil.
// The caller must hold the load lock.
func (hs *History) Record(before, g *snapshot.Generation, h planhead.Head) {
	_ = hs.Archive(g) // LastGood.Persist tries again, and reports a failure
	entry := hs.EntryFor(h)
	entry.Bytes, entry.Lineage = g.Bundle.Size(), h.Lineage
	if before != nil && !before.Provisional() && before.Bundle.Hash != g.Bundle.Hash {
		changed := merge.Changed(before.Bundle, g.Bundle)
		entry.Objects = slices.Clone(changed[:min(len(changed), MaxObjects)])
	}
	hs.update(func(all []Entry) []Entry {
		all = slices.DeleteFunc(all, func(p Entry) bool { return p.Version() == g.Version })
		for i := range all {
			all[i].Lineage = nil
		}
		return append(all, entry)
	})
}

// RecordSuperseded adds superseded plans that this node has never served.
func (hs *History) RecordSuperseded(plans ...Entry) {
	hs.update(func(all []Entry) []Entry {
		for _, p := range plans {
			if slices.ContainsFunc(all, func(o Entry) bool { return o.Version() == p.Version() }) {
				continue
			}
			at := slices.IndexFunc(all, func(o Entry) bool { return !o.Standalone && o.Version().Compare(p.Version()) > 0 })
			if at < 0 {
				at = len(all)
			}
			p.Superseded, p.Lineage = true, nil
			all = slices.Insert(all, at, p)
		}
		return all
	})
}

// update applies change to a copy of the entries, compares the result
// with the newest head, saves it and reports newly superseded plans.
func (hs *History) update(change func([]Entry) []Entry) {
	x := &hs.index
	x.updating.Lock()
	defer x.updating.Unlock()
	lostBefore, failedBefore := x.unresolved, x.unsaved
	entries, reviewed, lost := change(slices.Clone(x.entries)), x.reviewed, x.unresolved
	if h, known := hs.o.Heads.Newest(); known && hs.o.Clustered {
		markSuperseded(entries, h)
		reviewed, lost = h.Version(), unresolvedPlans(entries, h)
	}
	var err error
	if failedBefore || !slices.EqualFunc(x.entries, entries, sameState) {
		err = hs.o.State.SaveJSON(historyIndexBlob, entries)
	}
	x.mu.Lock()
	x.entries, x.reviewed, x.unresolved, x.unsaved = entries, reviewed, lost, err != nil
	x.mu.Unlock()
	if err != nil && !failedBefore {
		hs.o.Logger.Warn("plan history not saved", "error", err)
	}
	hs.reportSuperseded(lostBefore, lost)
}

func sameState(a, b Entry) bool {
	return a.Version() == b.Version() && a.Superseded == b.Superseded && a.Resolved == b.Resolved
}

// Review compares the history with the newest head if the head has changed, and
// retries a failed save.
func (hs *History) Review() {
	h, _ := hs.o.Heads.Newest()
	hs.index.mu.Lock()
	due := hs.index.unsaved || hs.o.Clustered && hs.index.reviewed != h.Version()
	hs.index.mu.Unlock()
	if due {
		hs.update(func(all []Entry) []Entry { return all })
	}
}

// Archive saves a plan's document in the history. The caller must hold the load lock.
func (hs *History) Archive(g *snapshot.Generation) error {
	if g.Provisional() || hs.archived == g.Version {
		return nil
	}
	for _, p := range hs.Entries() {
		if !p.Version().Forks(g.Version) {
			continue
		}
		if other, err := hs.Read(p.Version()); err == nil { // its file is about to be overwritten
			hs.SaveSuperseded(other)
		}
	}
	err := hs.writePlan(historyBlob(g.Version), &Plan{g.Version, g.Source, g.Bundle})
	if err == nil {
		hs.archived = g.Version
	}
	return err
}

// SaveSuperseded saves the document of a superseded plan.
func (hs *History) SaveSuperseded(p *Plan) {
	blob := supersededBlob(p.Version)
	hs.o.State.LogSaveError(blob, hs.writePlan(blob, p))
}

func (hs *History) writePlan(blob string, p *Plan) error {
	data, err := Encode(p.Version, p.Source, p.Bundle)
	if err != nil {
		return err
	}
	return hs.o.State.Disk().Save(blob, data)
}

// Read reads the document of a plan in the history from disk.
func (hs *History) Read(v intent.PlanVersion) (*Plan, error) { return hs.ReadSimilar(v, nil) }

// ReadSimilar is like Read, and is faster the more the document has in common with similar, which may be nil.
func (hs *History) ReadSimilar(v intent.PlanVersion, similar *configs.Bundle) (*Plan, error) {
	kept, err := hs.readPlan(historyBlob(v), v, similar)
	if err == nil {
		return kept, nil
	}
	if kept, otherErr := hs.readPlan(supersededBlob(v), v, similar); otherErr == nil {
		return kept, nil
	}
	return nil, fmt.Errorf("reading plan %d of term %d: %w", v.Seq, v.Term, err)
}

func (hs *History) readPlan(blob string, v intent.PlanVersion, similar *configs.Bundle) (*Plan, error) {
	saved, err := hs.o.State.Disk().Load(blob)
	if err != nil {
		return nil, err
	}
	_, kept, err := decodePlan(saved.Data, similar)
	if err != nil {
		return nil, err
	}
	if kept.Version.Hash != v.Hash {
		return nil, fmt.Errorf("the stored plan has hash %.12s instead of %.12s", kept.Version.Hash, v.Hash)
	}
	return kept, nil
}
