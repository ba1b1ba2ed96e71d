package publisher

import (
	"maps"
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

// maxDefaultWarmUp limits the warm-up of a profile with a long TTL.
const maxDefaultWarmUp = time.Minute

// recoveries warms up locations that were down. It follows this node's health statuses and is not
// replicated, so the view of a minority cannot spread when a partition heals.
type recoveries struct {
	wasUp  map[healthprobe.TargetID]bool // a target that comes up for the first time is new, not recovered
	recent map[steering.Target]recovery
}

// recovery is the return of a profile in a location.
type recovery struct {
	ramp  intent.Ramp
	since time.Time
	warms bool // another location could take its clients
}

// warming returns the shares of clients that warming locations do not receive yet. Locations that seemed
// to recover when this node's own network returned have served their clients all along.
func (p *Publisher) warming(now time.Time) steering.Shares {
	out := steering.Shares{}
	for t, x := range p.recovered.recent {
		if shed, _ := x.ramp.At(intent.RampStart, now.Sub(x.since)); shed == 0 || p.quorum.WasCutOff(x.since) {
			delete(p.recovered.recent, t)
		} else if x.warms {
			out[t] = routing.Steered{Slots: uint16(shed), Sticky: true}
		}
	}
	return out
}

// dropUnsteered ends the warm-ups of the profiles that no longer apply steering.
func (r *recoveries) dropUnsteered(l *snapshot.Live) {
	maps.DeleteFunc(r.recent, func(t steering.Target, _ recovery) bool {
		id, known := l.Structure.ProfileID(t.Profile)
		return !known || l.SteeringMode(id) != routing.SteeringApply
	})
}

// observe records the locations that have recovered between two states, and reports whether there
// are any. prev may be nil.
// A location warms up only if another one has stayed fully in service, and never for a new endpoint.
func (r *recoveries) observe(prev, next *snapshot.Live) (found bool) {
	if !r.targetRecovered(prev, next) {
		return false
	}
	for _, id := range next.Service.Services {
		p := &next.Service.Plan.Profiles[id]
		old, existed := prev.Structure.ProfileID(p.Name)
		if !existed || next.SteeringMode(id) != routing.SteeringApply || !next.Steerable(id) {
			continue
		}
		was, is := prev.AssessProfile(old), next.AssessProfile(id)
		covered := slices.ContainsFunc(slices.Collect(maps.Keys(is)), func(at routing.LocationName) bool {
			_, cold := r.recent[steering.Target{Profile: p.Name, Location: at}]
			return was[at].TakesClients() && is[at].TakesClients() && !cold && !divertsClients(next, id, at)
		})
		for at := range is {
			if at != "" && was[at].LastResort() && is[at].TakesClients() {
				r.recent[steering.Target{Profile: p.Name, Location: at}] = recovery{ramp: warmUpOf(next, p, at), since: next.Folded, warms: covered}
				found = true
			}
		}
	}
	return found
}

// targetRecovered reports whether probes have found a target up again.
// Forcing a health status is not a recovery, so it starts no warm-up.
func (r *recoveries) targetRecovered(prev, next *snapshot.Live) (recovered bool) {
	if next.Changes.Plan {
		maps.DeleteFunc(r.wasUp, func(id healthprobe.TargetID, _ bool) bool { return next.Index.Monitor[id] == nil })
	}
	for _, id := range next.ChangedTargets() {
		if next.Statuses[id].Health == routing.Up {
			recovered = recovered || prev != nil && r.wasUp[id] && prev.Statuses[id].Health == routing.Down
			r.wasUp[id] = true
		}
	}
	return recovered
}

// divertsClients reports whether a location is partly drained or avoided for a profile.
func divertsClients(l *snapshot.Live, id routing.ProfileID, at routing.LocationName) bool {
	if location, known := l.Structure.LocationID(at); known && l.Snapshot.LocationState(location).Shed > 0 {
		return true
	}
	return slices.ContainsFunc(l.EndpointsIn(at, l.Parts(id)...), func(e routing.EndpointID) bool {
		state := l.Snapshot.EndpointState(e)
		return state.Shed > 0 || state.Steered.Slots > 0
	})
}

// warmUpOf returns a ramp that lasts for one TTL or the location's slowStart, whichever is longer.
func warmUpOf(l *snapshot.Live, p *routing.Profile, at routing.LocationName) intent.Ramp {
	over := min(time.Duration(p.TTL)*time.Second, maxDefaultWarmUp)
	if id, known := l.Structure.LocationID(at); known && int(id) < len(l.Service.Regions) {
		over = max(over, l.Service.Regions[id].Warmup)
	}
	return intent.Ramp{Over: over}
}
