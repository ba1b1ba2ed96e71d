package observer

import (
	"fmt"
	"net/netip"

	"meridian/healthprobe"
	"meridian/node/base/statefile"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// frozenStatus is the stored health status of a target during a freeze.
type frozenStatus struct {
	Health  string `json:"health"`
	Failing bool   `json:"failing,omitempty"`

	DownAddresses []netip.Addr `json:"downAddresses,omitempty"`
}

// loadFrozen restores the health statuses that were frozen when the node stopped. If
// the freeze has ended since, the first publish discards them.
func (ob *Observer) loadFrozen() {
	var saved map[healthprobe.TargetID]frozenStatus
	if !ob.opts.State.Restore(frozenFile, "if a freeze is active, answers use the current probe results instead of the frozen health status", statefile.JSON(&saved)) {
		return
	}
	statuses := make(map[healthprobe.TargetID]healthprobe.Decision, len(saved))
	for id, v := range saved {
		r := healthprobe.Decision{Target: id, Failing: v.Failing, DownAddresses: v.DownAddresses}
		switch v.Health {
		case routing.Up.String():
			r.Health = routing.Up
		case routing.Down.String():
			r.Health = routing.Down
		}
		statuses[id] = r
	}
	ob.opts.Publisher.RestoreFrozen(statuses)
}

// followFreeze saves the frozen health statuses when a freeze begins or the set of
// targets changes.
func (ob *Observer) followFreeze(prev, next *snapshot.Live) {
	if !snapshot.Frozen(next.Outcome) || prev != nil && snapshot.Frozen(prev.Outcome) && len(prev.Statuses) == len(next.Statuses) {
		return
	}
	ob.opts.Group.Go(func() {
		if err := ob.frozenSaver.Do(); err != nil {
			ob.opts.Logger.Warn("frozen health status not saved", "error", err)
		}
	})
}

func (ob *Observer) saveFrozen() error {
	l := ob.opts.Live()
	if l == nil || !snapshot.Frozen(l.Outcome) {
		return nil
	}
	saved := make(map[healthprobe.TargetID]frozenStatus, len(l.Statuses))
	for id, r := range l.Statuses {
		saved[id] = frozenStatus{Health: r.Health.String(), Failing: r.Failing, DownAddresses: r.DownAddresses}
	}
	if err := ob.opts.State.SaveJSON(frozenFile, saved); err != nil {
		return fmt.Errorf("saving the frozen health status: %w", err)
	}
	return nil
}
