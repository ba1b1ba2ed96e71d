package plans

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/support/statefile"
)

// storedPlan is the format of a plan on disk.
type storedPlan struct {
	Term   uint64          `json:"term,omitempty"`
	Serial uint32          `json:"serial"`
	Source string          `json:"source"`
	Bundle json.RawMessage `json:"bundle"`
}

// savedPlan is a plan that was read from disk but has not been compiled.
type savedPlan struct {
	version intent.PlanVersion
	source  string
	bundle  *configs.Bundle
}

// readLastGood reads the last good plan from disk. Both results are nil if there is
// none. The serial is recorded even if the rest of the file is unusable, so that it is
// not reused.
func (pl *Plans) readLastGood() (*savedPlan, error) {
	saved, known, err := pl.state.Load(statefile.Plan)
	if !known {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the last known good plan: %w", err)
	}
	stored, kept, err := decodePlan(saved.Data)
	pl.last = intent.PlanVersion{Term: stored.Term, Seq: uint64(stored.Serial)}
	if err != nil {
		return nil, fmt.Errorf("reading the last known good plan: %w", err)
	}
	pl.saved = kept.version
	if saved.Previous { // the damaged file used the next serial, and has to be replaced
		pl.last.Seq, pl.saved = pl.last.Seq+1, intent.PlanVersion{}
	}
	return kept, nil
}

func decodePlan(data []byte) (stored storedPlan, kept *savedPlan, err error) {
	if err := json.Unmarshal(data, &stored); err != nil {
		return stored, nil, err
	}
	b, err := configs.DecodeBundle(stored.Source, stored.Bundle)
	if err != nil {
		return stored, nil, err
	}
	v := intent.PlanVersion{Term: cmp.Or(stored.Term, 1), Seq: uint64(stored.Serial), Hash: b.Hash}
	return stored, &savedPlan{version: v, source: stored.Source, bundle: b}, nil
}

// compileSaved compiles the last good plan. If that plan is lost, or this release
// cannot compile it, it falls back to the newest older plan that compiles.
// Both results are nil if there is no saved plan at all.
func (pl *Plans) compileSaved(kept *savedPlan) (*current.Generation, error) {
	var first error
	if kept != nil {
		g, err := pl.compiler.Compile(kept.bundle, "disk", kept.version, nil)
		if err == nil {
			return g, nil
		}
		first = fmt.Errorf("compiling the last known good plan: %w", err)
		pl.log.Error("last known good plan not usable", "serial", kept.version.Seq, "error", err)
	}
	for older := range pl.olderPlans {
		if kept != nil && older.version == kept.version {
			continue
		}
		if g, err := pl.compiler.Compile(older.bundle, "disk", older.version, nil); err == nil {
			pl.saved = older.version // the unusable plan stays on disk
			pl.fellBack = true
			pl.state.ReportDamage(statefile.Plan, fmt.Sprintf("the last known good plan cannot be used, so this node fell back to plan %d from its history", older.version.Seq))
			return g, nil
		}
	}
	return nil, first
}

// olderPlans yields the plans to fall back to, newest first.
func (pl *Plans) olderPlans(yield func(*savedPlan) bool) {
	// The history of a standalone node lacks the plans that it loaded at start-up.
	if g, err := pl.state.Disk().LoadPrevious(statefile.Plan); err == nil && !pl.opts.Clustered {
		if _, previous, err := decodePlan(g.Data); err == nil && !yield(previous) {
			return
		}
	}
	for _, p := range slices.Backward(pl.history()) {
		if older, err := pl.readArchived(p.version()); err == nil && !p.Superseded && !yield(older) {
			return
		}
	}
}

// Persist writes a plan to disk and reports whether that succeeded.
func (pl *Plans) Persist(g *current.Generation) bool {
	pl.lastMu.Lock()
	pl.last.Term, pl.last.Seq = max(pl.last.Term, g.Version.Term), max(pl.last.Seq, g.Version.Seq)
	pl.lastMu.Unlock()
	if g.Version == pl.saved {
		return true
	}
	if err := pl.write(g); err != nil {
		pl.log.Error("plan not saved", "serial", g.Serial, "error", err)
		pl.event(catalogue.PlanNotDurable, "plan", "plan %d is active but could not be saved to disk: %v", g.Serial, err)
		return false
	}
	pl.saved = g.Version
	return true
}

// write saves a plan in the history, unless it is provisional, and then as the last
// good plan. If it fails, the plan will not survive a restart.
func (pl *Plans) write(g *current.Generation) error {
	if err := pl.archive(g); err != nil {
		return err
	}
	data, err := encodePlan(g.Version, g.Source, g.Bundle)
	if err != nil {
		return err
	}
	if err := pl.state.Disk().Save(statefile.Plan, data); err != nil {
		return err
	}
	if pl.fellBack {
		pl.fellBack = false
		pl.state.ClearDamage(statefile.Plan)
	}
	return nil
}

func encodePlan(v intent.PlanVersion, source string, b *configs.Bundle) ([]byte, error) {
	bundle, err := b.Encode()
	if err != nil {
		return nil, err
	}
	return json.Marshal(storedPlan{Term: v.Term, Serial: uint32(v.Seq), Source: source, Bundle: bundle})
}

// RetrySaves retries failed saves of the active plan and of the knownFile.
func (pl *Plans) RetrySaves() {
	if pl.lock(context.Background()) != nil { // the node is stopping
		return
	}
	defer pl.unlock()
	if pl.known.unsaved && !pl.isClosed() {
		pl.saveKnownFile(pl.known)
	}
	live := pl.current.Load()
	if pl.isClosed() || live == nil || live.Durable || pl.write(live.Generation) != nil {
		return
	}
	pl.saved = live.Version
	if pl.opts.Clustered {
		_ = pl.heads.Save() // it probably failed together with the plan
	}
	pl.current.MarkDurable()
	pl.noteDurable(live, true)
}

// noteDurable reports that a plan has been saved after an earlier failure.
func (pl *Plans) noteDurable(before *current.Live, durable bool) {
	if durable && !before.Durable {
		pl.log.Info("plan saved", "serial", before.Serial)
		pl.event(catalogue.PlanDurable, "plan", "plan %d has now been saved to disk", before.Serial)
	}
}
