package drillrunner

import (
	"cmp"
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// maxMonitors is the maximum number of profiles whose detection time a report lists.
const maxMonitors = 20

// drilledTargets returns the targets whose probes fail if a drill is in outage mode.
func drilledTargets(l *snapshot.Live, s *drill.Spec) (out []healthprobe.TargetID) {
	if s.Profile == "" {
		return l.TargetsIn(s.Location)
	}
	for _, id := range drilledProfiles(l, s) {
		out = append(out, l.OwnTargetsIn(id, s.Location)...)
	}
	return out
}

// affectedProfiles returns the drilled profile and those that it nests, or else all profiles.
func affectedProfiles(l *snapshot.Live, s *drill.Spec) (out []routing.ProfileID) {
	if id, known := l.Structure.ProfileID(s.Profile); known {
		return l.Tree(id)
	}
	if s.Services != nil {
		return drilledProfiles(l, s)
	}
	for id := range routing.ProfileID(len(l.Service.Plan.Profiles)) {
		out = append(out, id)
	}
	return out
}

// monitorsOf returns the monitor settings of the profiles that depend on the health of the
// drilled targets, slowest first.
func monitorsOf(l *snapshot.Live, s *drill.Spec) []drill.Monitor {
	targets := l.TargetsIn(s.Location) // those that would detect a real loss
	if s.Mode == drill.Outage {
		targets = drilledTargets(l, s)
	}
	probed := map[healthprobe.TargetID]bool{}
	for _, id := range targets {
		probed[id] = true
	}
	var out []drill.Monitor
	for _, i := range affectedProfiles(l, s) {
		p := &l.Service.Plan.Profiles[i]
		var slowest drill.Monitor
		for j := range p.Endpoints {
			for _, id := range l.TargetsOf(i, j) {
				c := &l.Index.Monitor[id].Check
				m := drill.Monitor{Profile: string(p.Name), Interval: c.Interval, FastInterval: c.FastInterval, Timeout: c.Timeout, Tolerated: c.Tolerated, TTL: time.Duration(p.TTL) * time.Second}
				if probed[id] && p.Endpoints[j].Serve == routing.ServeProbed && m.Slowest() > slowest.Slowest() {
					slowest = m
				}
			}
		}
		if slowest.Profile != "" {
			out = append(out, slowest)
		}
	}
	// The generated profiles of single locations and gateways would only repeat the settings.
	generated := func(m drill.Monitor) bool { return l.Service.Derived[routing.ProfileName(m.Profile)] }
	if declared := slices.DeleteFunc(slices.Clone(out), generated); len(declared) > 0 {
		out = declared
	}
	slices.SortStableFunc(out, func(a, b drill.Monitor) int { return cmp.Compare(b.Slowest()+b.TTL, a.Slowest()+a.TTL) })
	return out[:min(len(out), maxMonitors)]
}

// noteDetection records when health checks mark the location of an outage drill as
// unhealthy, and when they mark it as healthy again. Profiles with slower checks leave the
// location later, so the last of those is marked too. The caller must hold d.mu.
func (d *Runner) noteDetection(r *drillRun, l *snapshot.Live, now time.Time) {
	if !l.Declares(r.spec.Location) || r.spec.Mode != drill.Outage || r.recorder == nil || r.settled {
		return
	}
	down := markedDown(l, &r.spec)
	switch running := r.Ended.IsZero(); {
	case running && down && !r.detected:
		r.detected, r.leaving = true, anyStays(l, &r.spec)
		r.recorder.Mark(now, drill.Mark{Kind: drill.Detected}, d.drillCounts(l, &r.spec))
	case running && r.leaving && !anyStays(l, &r.spec):
		r.leaving = false
		r.recorder.Mark(now, drill.Mark{Kind: drill.Detected, Text: "for the last profile"}, d.drillCounts(l, &r.spec))
	case !running && !down && r.detected:
		r.detected = false
		r.recorder.Mark(now, drill.Mark{Kind: drill.Recovered}, d.drillCounts(l, &r.spec))
	}
}

// markedDown reports whether health checks consider the subject of a drill to be down. A whole
// location is judged by its gateways if it has any, and otherwise like a profile, by its endpoints.
func markedDown(l *snapshot.Live, s *drill.Spec) bool {
	if s.Profile == "" && len(l.Index.Gateways[s.Location]) > 0 {
		return l.Assess(s.Location).Health == routing.Down
	}
	best := routing.TierOff
	for _, target := range drilledTargets(l, s) {
		best = max(best, l.Snapshot.EndpointTier(l.Index.Monitor[target].Position))
	}
	return best == routing.TierDegraded
}

// outageInput collects the input for the precheck of an outage drill.
func (d *Runner) outageInput(l *snapshot.Live, s *drill.Spec) drill.OutageInput {
	location := s.Location
	out := drill.OutageInput{Monitors: monitorsOf(l, s), Frozen: snapshot.Frozen(l.Outcome)}
	for _, n := range d.opts.Peers.Registered() {
		out.Probing = out.Probing || n.Has(intent.RoleProbe)
		out.ProbedFromOutside = out.ProbedFromOutside || n.Has(intent.RoleProbe) && n.Place != location
		out.Counted = out.Counted || n.Place == location && n.Has(intent.RoleGateway)
	}
	for _, id := range drilledTargets(l, s) {
		if l.Outcome.At(intent.Target{Object: intent.TargetObject(string(id)), Property: intent.Verdict}).Text == routing.Up.String() {
			out.ForcedUp = append(out.ForcedUp, string(id))
		}
	}
	return out
}
