package views

import (
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// restartTime is how long the gateway of a node that has just come up may take to pass its probes.
const restartTime = 20 * time.Second

// lowerPlanned keeps planned work from paging anyone: a problem is not critical if it concerns only
// locations that are not expected to serve. If that leaves clients without a working location, the
// problem of their service is critical. arrived is the result of arrivalTimes.
func (vw *Views) lowerPlanned(l *snapshot.Live, problems []api.Problem, arrived map[routing.LocationName]time.Time) {
	for i := range problems {
		p := &problems[i]
		if p.Severity != catalogue.Critical {
			continue
		}
		at := vw.locationsOf(l, p)
		planned := len(at) > 0 && !slices.ContainsFunc(at, liveView{l}.expectedToServe)
		restarting := p.Code == catalogue.LocationLost && time.Since(arrived[at[0]]) < restartTime
		if planned || restarting {
			p.Severity = catalogue.Warning
		}
	}
}

// arrivalTimes returns, for each location, when the latest of its nodes that are in contact came up.
func (vw *Views) arrivalTimes() map[routing.LocationName]time.Time {
	out, gossip := map[routing.LocationName]time.Time{vw.here(): vw.o.Started}, vw.o.Peers.Gossip()
	for r := range members.InContact(vw.o.Peers, time.Now()) {
		if m := gossip[r.ID]; m.State == cluster.Alive && m.Since.After(out[r.Place]) {
			out[r.Place] = m.Since
		}
	}
	return out
}

// locationsOf returns the locations that a problem is confined to, or nil if it is not confined.
func (vw *Views) locationsOf(l *snapshot.Live, p *api.Problem) (out []routing.LocationName) {
	kind, name, _ := strings.Cut(p.Subject, "/")
	switch declared := catalogue.ProblemOf(p.Code); {
	case kind == "location":
		return []routing.LocationName{routing.LocationName(name)}
	case kind == "target" && l.Index.Monitor[healthprobe.TargetID(name)] != nil:
		return []routing.LocationName{l.LocationOf(l.Index.Monitor[healthprobe.TargetID(name)])}
	case declared.Kind == catalogue.Gateways && declared.Scope == catalogue.OwnNode:
		return []routing.LocationName{vw.here()}
	case p.Code == catalogue.Isolated:
		inContact := vw.currentReports()
		for _, r := range vw.o.Peers.Others() {
			if _, reports := inContact[r.Name]; !reports {
				out = append(out, r.Place)
			}
		}
	}
	return out
}

// expectedToServe is false for a location that is disabled, is in a drill or has left the plan, and for
// one whose gateways have all been shut down in an orderly way.
func (l liveView) expectedToServe(at routing.LocationName) bool {
	if l.Assess(at).Withheld() || l.LeavesOut(at) {
		return false
	}
	for _, gw := range l.Index.Gateways[at] {
		if !l.Leaving(gw.Name) {
			return true
		}
	}
	return len(l.Index.Gateways[at]) == 0
}
