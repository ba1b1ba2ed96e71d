package neverpassed

import (
	"strings"

	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
)

// results holds this node's latest probe results.
type results struct {
	live         *snapshot.Live
	targets      map[healthprobe.TargetID]*healthprobe.Verdict
	backends     map[string]*healthprobe.Verdict
	backendsDown map[string]bool // by subject; without backends that are disabled or private to another location
}

func (w *Watcher) results(l *snapshot.Live) *results {
	r := &results{
		live: l, targets: map[healthprobe.TargetID]*healthprobe.Verdict{},
		backends: w.o.Backends(), backendsDown: map[string]bool{},
	}
	targets := w.o.Targets()
	for i := range targets {
		r.targets[targets[i].Target] = &targets[i]
	}
	for _, p := range w.o.BackendProblems(l) {
		if p.Code == catalogue.BackendDown {
			r.backendsDown[p.Subject] = true
		}
	}
	return r
}

// of returns the result of a check, or nil if this node does not run it.
func (r *results) of(c check) *healthprobe.Verdict {
	if c.monitor == nil {
		return r.backends[strings.ToLower(string(c.target.ID))]
	}
	return r.targets[c.target.ID]
}

// isDown reports whether a check has taken its target down, and nothing else explains that.
func (r *results) isDown(c check, v *healthprobe.Verdict) bool {
	reason, m := v.Last.Reason, c.monitor
	switch {
	case c.builtin, !reason.Failure(), reason == healthprobe.ReasonDrill, reason == healthprobe.ReasonNetworkLost:
		return false
	case m == nil:
		return r.backendsDown["backend/"+string(c.target.ID)]
	}
	return r.live.FailsOnItsOwn(m)
}
