package observer

import (
	"fmt"

	"meridian/healthprobe"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/routing"
)

// frozenVerdict is a frozen verdict as stored on disk.
type frozenVerdict struct {
	Health  string `json:"health"`
	Failing bool   `json:"failing,omitempty"`
}

// loadFrozen loads the verdicts that were frozen when the node stopped. If the
// freeze is over, the first publish releases them.
func (ob *Observer) loadFrozen() {
	var kept map[healthprobe.TargetID]frozenVerdict
	if !ob.Restore(frozenBlob, "during a freeze, answers go by what probes find now", base.Into(&kept)) {
		return
	}
	verdicts := make(map[healthprobe.TargetID]healthprobe.Decision, len(kept))
	for id, v := range kept {
		r := healthprobe.Decision{Target: id, Failing: v.Failing}
		switch v.Health {
		case routing.Up.String():
			r.Health = routing.Up
		case routing.Down.String():
			r.Health = routing.Down
		}
		verdicts[id] = r
	}
	ob.current.Do(func(p *current.Publisher) { p.Verdicts, p.Frozen = verdicts, true })
}

// followFreeze saves the frozen verdicts when a freeze begins or the targets change.
func (ob *Observer) followFreeze(prev, next *current.Live) {
	if !current.Frozen(next.Outcome) || prev != nil && current.Frozen(prev.Outcome) && len(prev.Verdicts) == len(next.Verdicts) {
		return
	}
	ob.Spawn(func() {
		if err := ob.held.Do(); err != nil {
			ob.Log.Warn("frozen verdicts not saved", "error", err)
		}
	})
}

func (ob *Observer) saveFrozen() error {
	l := ob.current.Load()
	if l == nil || !current.Frozen(l.Outcome) {
		return nil
	}
	kept := make(map[healthprobe.TargetID]frozenVerdict, len(l.Verdicts))
	for id, r := range l.Verdicts {
		kept[id] = frozenVerdict{Health: r.Health.String(), Failing: r.Failing}
	}
	if err := ob.Save(frozenBlob, kept); err != nil {
		return fmt.Errorf("saving frozen verdicts: %w", err)
	}
	return nil
}
