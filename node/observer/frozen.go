package observer

import (
	"fmt"

	"meridian/healthprobe"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/routing"
)

// frozenStatus is the stored health status of a target during a freeze.
type frozenStatus struct {
	Health  string `json:"health"`
	Failing bool   `json:"failing,omitempty"`
}

// loadFrozen restores the health statuses that were frozen when the node stopped. If
// the freeze has ended since, the first publish discards them.
func (ob *Observer) loadFrozen() {
	var kept map[healthprobe.TargetID]frozenStatus
	if !ob.Restore(frozenFile, "if a freeze is active, answers use the current probe results instead of the frozen health status", base.Into(&kept)) {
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

// followFreeze saves the frozen health statuses when a freeze begins or the set of
// targets changes.
func (ob *Observer) followFreeze(prev, next *current.Live) {
	if !current.Frozen(next.Outcome) || prev != nil && current.Frozen(prev.Outcome) && len(prev.Verdicts) == len(next.Verdicts) {
		return
	}
	ob.Spawn(func() {
		if err := ob.frozenSaver.Do(); err != nil {
			ob.Log.Warn("frozen health status not saved", "error", err)
		}
	})
}

func (ob *Observer) saveFrozen() error {
	l := ob.current.Load()
	if l == nil || !current.Frozen(l.Outcome) {
		return nil
	}
	kept := make(map[healthprobe.TargetID]frozenStatus, len(l.Verdicts))
	for id, r := range l.Verdicts {
		kept[id] = frozenStatus{Health: r.Health.String(), Failing: r.Failing}
	}
	if err := ob.Save(frozenFile, kept); err != nil {
		return fmt.Errorf("saving the frozen health status: %w", err)
	}
	return nil
}
