package planstore

import (
	"fmt"
	"slices"
	"sync"

	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/statefile"
	"meridian/node/state/snapshot"
)

// LastGood stores the plan that the node restarts with. After start-up, all methods but Highest
// need the load lock.
type LastGood struct {
	o       Options
	history *History

	saved    intent.PlanVersion // version of the plan on disk; zero if there is none or it is damaged
	fellBack bool               // the node started with an older plan than its last one, and has saved no other since

	lastMu sync.Mutex         // guards last after start-up
	last   intent.PlanVersion // see Highest
}

// NewLastGood returns a LastGood that falls back to the plans in history.
func NewLastGood(o Options, history *History) *LastGood { return &LastGood{o: o, history: history} }

// Read reads the last good plan from disk. Both results are nil if there is
// none. The serial is recorded even if the rest of the file is unusable, so that it is
// not reused.
func (lg *LastGood) Read() (*Plan, error) {
	saved, known, err := lg.o.State.Load(statefile.Plan)
	if !known {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the last known good plan: %w", err)
	}
	stored, kept, err := decodePlan(saved.Data, nil)
	lg.last = intent.PlanVersion{Term: stored.Term, Seq: uint64(stored.Serial)}
	if err != nil {
		return nil, fmt.Errorf("reading the last known good plan: %w", err)
	}
	lg.saved = kept.Version
	if saved.Previous { // the damaged file used the next serial, and has to be replaced
		lg.last.Seq, lg.saved = lg.last.Seq+1, intent.PlanVersion{}
	}
	return kept, nil
}

// Compile compiles the last good plan. If that plan is lost, or this release
// cannot compile it, it falls back to the newest older plan that compiles.
// Both results are nil if there is no saved plan at all.
func (lg *LastGood) Compile(kept *Plan) (*snapshot.Generation, error) {
	var first error
	if kept != nil {
		g, err := lg.o.Compiler.Compile(kept.Bundle, "disk", kept.Version, nil)
		if err == nil {
			return g, nil
		}
		first = fmt.Errorf("compiling the last known good plan: %w", err)
		lg.o.Logger.Error("last known good plan not usable", "serial", kept.Version.Seq, "error", err)
	}
	for older := range lg.olderPlans {
		if kept != nil && older.Version == kept.Version {
			continue
		}
		if g, err := lg.o.Compiler.Compile(older.Bundle, "disk", older.Version, nil); err == nil {
			lg.saved = older.Version // the unusable plan stays on disk
			lg.fellBack = true
			lg.o.State.ReportDamage(statefile.Plan,
				fmt.Sprintf("the last known good plan cannot be used, so this node fell back to plan %d from its history",
					older.Version.Seq))
			return g, nil
		}
	}
	return nil, first
}

// olderPlans yields the plans to fall back to, newest first.
func (lg *LastGood) olderPlans(yield func(*Plan) bool) {
	// Earlier releases did not record the plans that a standalone node loaded at start-up.
	if g, err := lg.o.State.Disk().LoadPrevious(statefile.Plan); err == nil && !lg.o.Clustered {
		if _, previous, err := decodePlan(g.Data, nil); err == nil && !yield(previous) {
			return
		}
	}
	for _, p := range slices.Backward(lg.history.Entries()) {
		if older, err := lg.history.Read(p.Version()); err == nil && !p.Superseded && !yield(older) {
			return
		}
	}
}

// Persist writes a plan to disk and reports whether that succeeded.
func (lg *LastGood) Persist(g *snapshot.Generation) bool {
	lg.lastMu.Lock()
	lg.last.Term, lg.last.Seq = max(lg.last.Term, g.Version.Term), max(lg.last.Seq, g.Version.Seq)
	lg.lastMu.Unlock()
	if g.Version == lg.saved {
		return true
	}
	if err := lg.Save(g); err != nil {
		lg.o.Logger.Error("plan not saved", "serial", g.Serial, "error", err)
		lg.o.Event(catalogue.PlanNotDurable, "plan", "plan %d is active but could not be saved to disk: %v", g.Serial, err)
		return false
	}
	return true
}

// Save saves a plan in the history, unless it is provisional, and then as the last
// good plan. If it fails, the plan will not survive a restart.
func (lg *LastGood) Save(g *snapshot.Generation) error {
	if err := lg.history.Archive(g); err != nil {
		return err
	}
	if err := lg.history.writePlan(statefile.Plan, &Plan{g.Version, g.Source, g.Bundle}); err != nil {
		return err
	}
	if lg.fellBack {
		lg.fellBack = false
		lg.o.State.ClearDamage(statefile.Plan)
	}
	lg.saved = g.Version
	return nil
}

// Highest returns the highest term and sequence number of any plan that this node has had.
func (lg *LastGood) Highest() intent.PlanVersion {
	lg.lastMu.Lock()
	defer lg.lastMu.Unlock()
	return lg.last
}
