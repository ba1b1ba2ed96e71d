package plans

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/replica"
)

// storedPlan is a plan as it is kept on disk.
type storedPlan struct {
	Term   uint64          `json:"term,omitempty"`
	Serial uint32          `json:"serial"`
	Source string          `json:"source"`
	Bundle json.RawMessage `json:"bundle"`
}

// keptPlan is the plan on disk, read but not compiled.
type keptPlan struct {
	version intent.PlanVersion
	source  string
	bundle  *configs.Bundle
}

// lastGood reads the plan on disk; both results are nil if there is none. Its
// serial is used even if the rest cannot be read.
func (pl *Plans) lastGood() (*keptPlan, error) {
	saved, known, err := pl.Load(base.PlanBlob)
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
	if saved.Previous { // the damaged file had a serial too, and has to be replaced
		pl.last.Seq, pl.saved = pl.last.Seq+1, intent.PlanVersion{}
	}
	return kept, nil
}

func decodePlan(data []byte) (stored storedPlan, kept *keptPlan, err error) {
	if err := json.Unmarshal(data, &stored); err != nil {
		return stored, nil, err
	}
	b, err := configs.DecodeBundle(stored.Source, stored.Bundle)
	if err != nil {
		return stored, nil, err
	}
	v := intent.PlanVersion{Term: cmp.Or(stored.Term, 1), Seq: uint64(stored.Serial), Hash: b.Hash}
	return stored, &keptPlan{version: v, source: stored.Source, bundle: b}, nil
}

// revive compiles the plan on disk. If that is lost, or this version of the
// program cannot compile it, it compiles the newest plan of the history that it
// can. If there is none, both results are nil.
func (pl *Plans) revive(kept *keptPlan) (*current.Generation, error) {
	var first error
	if kept != nil {
		g, err := pl.Compiler.Compile(kept.bundle, "disk", kept.version, nil)
		if err == nil {
			return g, nil
		}
		first = fmt.Errorf("compiling the last known good plan: %w", err)
		pl.Log.Error("last known good plan not usable", "serial", kept.version.Seq, "error", err)
	}
	for _, p := range slices.Backward(pl.history()) {
		older, err := pl.past(p.version())
		if err != nil || p.Superseded || kept != nil && older.version == kept.version {
			continue
		}
		if g, err := pl.Compiler.Compile(older.bundle, "disk", older.version, nil); err == nil {
			pl.saved = older.version // the unusable plan stays on disk
			pl.Damaged(base.PlanBlob, fmt.Sprintf("plan %d of the history is served: the last known good one cannot be used", older.version.Seq))
			return g, nil
		}
	}
	return nil, first
}

// Keep writes a plan to disk and reports whether it is durable.
func (pl *Plans) Keep(g *current.Generation) bool {
	pl.lastMu.Lock()
	pl.last.Term, pl.last.Seq = max(pl.last.Term, g.Version.Term), max(pl.last.Seq, g.Version.Seq)
	pl.lastMu.Unlock()
	if g.Version == pl.saved {
		return true
	}
	if err := pl.write(g); err != nil {
		pl.Log.Error("plan not saved", "serial", g.Serial, "error", err)
		pl.Journal.Event("plan_not_durable", "plan", "plan %d is served but not safe on disk: %v", g.Serial, err)
		return false
	}
	pl.saved = g.Version
	return true
}

// write saves a plan in the history, unless it is provisional, and then as the
// last good plan. If it fails, the plan is lost at a restart.
func (pl *Plans) write(g *current.Generation) error {
	if err := pl.archive(g); err != nil {
		return err
	}
	data, err := encodePlan(g.Version, g.Source, g.Bundle)
	if err != nil {
		return err
	}
	return pl.Disk.Save(base.PlanBlob, data)
}

func encodePlan(v intent.PlanVersion, source string, b *configs.Bundle) ([]byte, error) {
	bundle, err := b.Encode()
	if err != nil {
		return nil, err
	}
	return json.Marshal(storedPlan{Term: v.Term, Serial: uint32(v.Seq), Source: source, Bundle: bundle})
}

// SaveAgain repeats failed saves of the plan in service and of the known file.
func (pl *Plans) SaveAgain() {
	if pl.take(context.Background()) != nil { // the node is stopping
		return
	}
	defer pl.give()
	if pl.known.unsaved && !pl.over() {
		pl.rememberFile(pl.known.Hash, pl.known.Term)
	}
	live := pl.current.Load()
	if pl.over() || live == nil || live.Durable || pl.write(live.Generation) != nil {
		return
	}
	pl.saved = live.Version
	if pl.Clustered() {
		_ = pl.members.Store(replica.KindPlan) // it probably failed together with the plan
	}
	pl.current.Wait(func(p *current.Publisher) { p.Annotate(p.Wanted.Source, p.Rejected, true) })
	pl.noteDurable(live, true)
}

// noteDurable records that a plan has become durable.
func (pl *Plans) noteDurable(before *current.Live, durable bool) {
	if durable && !before.Durable {
		pl.Log.Info("plan saved", "serial", before.Serial)
		pl.Journal.Event("plan_durable", "plan", "plan %d is safe on disk", before.Serial)
	}
}
