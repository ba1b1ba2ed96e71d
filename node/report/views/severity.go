package views

import (
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// lowerPlanned keeps planned work from paging anyone: a problem is not critical if it concerns only
// locations that are not expected to serve. If that leaves clients without a working location, the
// problem of their service is critical.
func (vw *Views) lowerPlanned(l *snapshot.Live, problems []api.Problem) {
	for i := range problems {
		p := &problems[i]
		if p.Severity != catalogue.Critical {
			continue
		}
		if at := vw.locationsOf(l, p); len(at) > 0 && !slices.ContainsFunc(at, liveView{l}.expectedToServe) {
			p.Severity = catalogue.Warning
		}
	}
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
