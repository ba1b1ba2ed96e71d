package healthprobe

import (
	"cmp"
	"time"

	"meridian/internal/network/arrivals"
	"meridian/routing"
)

// A target is on standby at a node that relies on the probes of other nodes. It keeps its health status,
// and gets only the probes that a suspicion prompts, and a rare one that checks the network path.

const (
	// standbyDelay is how long a target is still probed after its standby was allowed.
	standbyDelay = 10 * time.Second
	// standbySlots is the least number of intervals between two scheduled probes of a target on standby.
	standbySlots = 24
	// standbySpacing is the least mean time between two such probes, across all targets.
	standbySpacing = 2 * time.Second
)

// Pace says how many of its scheduled probes a target gets while it passes them.
type Pace int

// The paces.
const (
	EveryProbe Pace = iota
	EveryOtherProbe
	Standby
)

// SetPaces sets the pace of all targets. One that leaves standby is probed immediately.
func (m *Monitor) SetPaces(paces map[TargetID]Pace) {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, w := range m.watches.sorted {
		w.pace = paces[w.target.ID]
		w.allowStandby(w.pace == Standby, now)
	}
}

// allowStandby lets a target go on standby, or ends that. The lock is held.
func (w *watch) allowStandby(allowed bool, now time.Time) {
	if allowed {
		w.standbyFrom = cmp.Or(w.standbyFrom, now.Add(standbyDelay))
		return
	}
	if w.onStandby() {
		w.resumed = now
		w.probeAgain()
	}
	w.standbyFrom = time.Time{}
}

// onStandby reports whether standby is allowed and the results are stable: the target either passes its
// probes, or has never been reached from here. The lock is held.
func (w *watch) onStandby() bool {
	if w.standbyFrom.IsZero() || arrivals.Latest(w.last.At, w.trouble.At).Before(w.standbyFrom) {
		return false
	}
	if !w.reached {
		return w.tracker.votesDown() || w.trouble.Reason.blind()
	}
	return w.passes()
}

func (w *watch) passes() bool {
	return w.tracker.health == routing.Up && w.last.OK() && w.trouble.Reason == "" && !w.suspected()
}

// suspected reports whether the target or one of its addresses may be failing. The lock is held.
func (w *watch) suspected() bool {
	for i := range w.addresses {
		if a := &w.addresses[i]; a.last.Reason.Failure() || a.tracker.health == routing.Down {
			return true
		}
	}
	return w.confirming || w.last.Reason.Failure()
}

// skipsSlot reports whether the scheduled probe that is due is omitted. The caller holds w.working.
func (m *Monitor) skipsSlot(w *watch) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if w.skipped++; !w.onStandby() {
		return w.pace == EveryOtherProbe && w.skipped%2 == 0 && w.passes()
	}
	t := &w.target
	slots := max(standbySlots, len(m.watches.byID)*int(standbySpacing)/int(t.Check.Interval))
	phase := routing.Mix(TargetHash(TargetID(m.opt.Node) + cmp.Or(t.Shared, t.ID)))
	return (phase+w.skipped)%uint64(slots) != 0
}
