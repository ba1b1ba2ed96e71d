package views

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// restartTime is how long the gateway of a node that has just come up may take to pass its probes.
const restartTime = 20 * time.Second

// maxRestart is how long restarts keep the loss of a location from being critical. A machine that is
// shut down in an orderly way may never return, and a gateway may keep crashing.
const maxRestart = 5 * time.Minute

// presence describes the nodes of a location that are in contact.
type presence struct {
	arrived    time.Time // when the latest one came up
	hasGateway bool      // one of them is a gateway that is not shutting down
}

// expectations decides which locations should be serving clients.
type expectations struct {
	*snapshot.Live
	nodes map[routing.LocationName]presence
}

func (vw *Views) expectations(l *snapshot.Live) expectations {
	nodes, gossip := map[routing.LocationName]presence{}, vw.o.Peers.Gossip()
	inContact := vw.currentReports()
	for _, r := range vw.o.Peers.Registered() {
		p, since := nodes[r.Place], gossip[r.ID].Since
		if _, reports := inContact[r.Name]; r.ID == vw.o.Peers.ID() {
			since = vw.o.Started
		} else if !reports || gossip[r.ID].State != cluster.Alive {
			continue
		}
		if since.After(p.arrived) {
			p.arrived = since
		}
		p.hasGateway = p.hasGateway || r.State == intent.Active && r.Has(intent.RoleGateway)
		nodes[r.Place] = p
	}
	return expectations{l, nodes}
}

// lowerPlanned keeps planned work from paging anyone: a problem is not critical if it concerns only
// locations that are not expected to serve. If that leaves clients without a working location, the
// problem of their service is critical.
func (vw *Views) lowerPlanned(e expectations, problems []api.Problem, now time.Time) {
	before, lost := vw.lostSince.Load(), map[routing.LocationName]time.Time{}
	for i := range problems {
		p := &problems[i]
		if p.Severity != catalogue.Critical {
			continue
		}
		at := vw.locationsOf(e.Live, p)
		planned := len(at) > 0 && !slices.ContainsFunc(at, e.toServe)
		if p.Code == catalogue.LocationLost && !e.withdrawn(at[0]) {
			since := now
			if before != nil {
				since = cmp.Or((*before)[at[0]], now)
			}
			lost[at[0]] = since
			planned = (planned || now.Sub(e.nodes[at[0]].arrived) < restartTime) && now.Sub(since) < maxRestart
		}
		if planned {
			p.Severity = catalogue.Warning
		}
	}
	vw.lostSince.Store(&lost)
}

// locationsOf returns the locations that a problem is confined to, or nil if it is not confined.
func (vw *Views) locationsOf(l *snapshot.Live, p *api.Problem) (out []routing.LocationName) {
	kind, name, _ := strings.Cut(p.Subject, "/")
	switch declared := catalogue.ProblemOf(p.Code); {
	case kind == "location":
		return []routing.LocationName{routing.LocationName(name)}
	case kind == "target" && l.Index.Monitor[healthprobe.TargetID(name)] != nil:
		return []routing.LocationName{l.Index.Monitor[healthprobe.TargetID(name)].Location}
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

// withdrawn reports whether a location is disabled, is in a drill or has left the plan.
func (e expectations) withdrawn(at routing.LocationName) bool {
	return e.Assess(at).Withheld() || e.LeavesOut(at)
}

// toServe is false for a location that is withdrawn, and for one whose gateways have all been shut down in
// an orderly way.
func (e expectations) toServe(at routing.LocationName) bool {
	if e.withdrawn(at) {
		return false
	}
	for _, gw := range e.Index.Gateways[at] {
		if !e.Leaving(gw.Name) {
			return true
		}
	}
	return len(e.Index.Gateways[at]) == 0 || e.nodes[at].hasGateway // one that stands aside counts as leaving too
}
