package healthprobe

import (
	"maps"
	"slices"
	"time"

	"meridian/routing"
)

// A server that is added beside a working peer gets no clients until it has passed a probe. Without such a
// peer, as after a start, all targets are used immediately. Otherwise the first to pass would get all clients.

// rememberPassed is how long a server is not new after it was removed, or has passed a probe outside the Monitor.
const rememberPassed = 10 * time.Minute

// serverKey identifies a server regardless of the ID of its target.
type serverKey struct {
	place string
	port  uint16
}

func (t *Target) serverKey() serverKey { return serverKey{t.Place(), t.Check.Port} }

// Passed records that a server has passed a probe before it is added.
func (m *Monitor) Passed(t Target) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watches.passed[t.serverKey()] = time.Now()
}

// added returns the targets that have to pass a probe first. It must be called before they replace the
// present ones. The lock is held.
func (s *watchSet) added(targets []Target, now time.Time) map[TargetID]bool {
	maps.DeleteFunc(s.passed, func(_ serverKey, at time.Time) bool { return now.Sub(at) > rememberPassed })
	works := func(w *watch) bool { return w.tracker.health == routing.Up && !w.added }
	for _, w := range s.sorted {
		if works(w) {
			s.passed[w.target.serverKey()] = now
		}
	}
	added, working := map[TargetID]bool{}, map[string]bool{}
	var fresh []*Target
	for i := range targets {
		t := &targets[i]
		if old := s.byID[t.ID]; old == nil || old.target.serverKey() != t.serverKey() {
			fresh = append(fresh, t)
		} else if old.added {
			added[t.ID] = true
		} else if works(old) && t.Peers != "" {
			working[t.Peers] = true
		}
	}
	for _, t := range fresh {
		added[t.ID] = working[t.Peers] && s.passed[t.serverKey()].IsZero()
	}
	return added
}

// added is like watchSet.added, for the subjects that q has not decided about yet. Meridian's gateways are
// left out, because they register one after the other when a cluster starts.
func (q *Quorum) added(subjects []Subject) map[TargetID]bool {
	isFresh := func(s Subject) bool { _, known := q.held[s.Target]; return !known }
	if !slices.ContainsFunc(subjects, isFresh) {
		return nil
	}
	added, working, passed := map[TargetID]bool{}, map[string]bool{}, map[string]bool{}
	for id, health := range q.held {
		if health == routing.Up {
			passed[q.history[id].place] = true
		}
	}
	for _, s := range subjects {
		if q.held[s.Target] == routing.Up && s.Peers != "" || s.BesideGateways && len(passed) > 0 {
			working[s.Peers] = true
		}
	}
	for _, s := range subjects {
		added[s.Target] = isFresh(s) && working[s.Peers] && !passed[s.Place] && !s.Relays && s.Initial == InitialAuto
	}
	return added
}
