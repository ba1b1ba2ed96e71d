package healthprobe

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// Suspect probes a target immediately, because there is a sign that it has failed. It
// does nothing if the target is down or its check has no FastInterval. Repeated calls
// start at most one probe per FastInterval.
func (m *Monitor) Suspect(id TargetID) { m.promptAll([]TargetID{id}, false) }

// SuspectLocation is like Suspect, for the targets of a location that may be lost.
func (m *Monitor) SuspectLocation(ids []TargetID) { m.promptAll(ids, false) }

// RecheckLocation is like Recheck, for the targets of a location that may have returned.
func (m *Monitor) RecheckLocation(ids []TargetID) { m.promptAll(ids, true) }

func (m *Monitor) promptAll(ids []TargetID, ifDown bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	servers := map[netip.AddrPort][]*watch{}
	for _, id := range ids {
		if w := m.watches.byID[id]; w != nil && w.tracker.votesDown() == ifDown {
			servers[w.server()] = append(servers[w.server()], w)
		}
	}
	for _, watches := range servers {
		promptServer(watches, !ifDown && slices.ContainsFunc(watches, (*watch).justResponded))
	}
}

// promptServer probes the targets of one server. The lock is held.
//
// Overload also makes a location look lost, and further probes would keep it going. So a server with many
// targets gets none while it responds. Otherwise, the more it has, the less often each is probed.
func promptServer(watches []*watch, responding bool) {
	probes := map[TargetID]bool{}
	for _, w := range watches {
		probes[cmp.Or(w.target.Shared, w.target.ID)] = true
	}
	for _, w := range watches {
		check := &w.target.Check
		if len(probes) <= manySuspects || w.target.probesGateway() {
			w.promptEvery(check.FastInterval)
		} else if !responding {
			w.promptEvery(min(check.Interval, check.FastInterval*time.Duration(len(probes)/manySuspects)))
		}
	}
}

func (w *watch) justResponded() bool {
	return w.last.OK() && time.Since(w.last.At)-w.last.Phases.Total < w.target.Check.FastInterval
}

// Recheck is like Suspect, for a target that is down and may have recovered.
func (m *Monitor) Recheck(id TargetID) { m.promptAll([]TargetID{id}, true) }

// promptEvery starts a probe unless it has started one within a period. The lock is held.
func (w *watch) promptEvery(period time.Duration) {
	if w.target.Check.FastInterval > 0 && time.Since(w.prompted) >= period {
		w.prompted = time.Now()
		w.probeAgain()
	}
}

// RecheckDrilled immediately probes the targets whose last failure was simulated, because a drill has ended.
func (m *Monitor) RecheckDrilled() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, w := range m.watches.byID {
		if w.last.Reason == ReasonDrill {
			w.probeAgain()
		}
	}
}
