package edge

import (
	"slices"
	"time"

	"meridian/node/current"
	"meridian/routing"
	"meridian/routing/steering"
)

// These are added to a TTL, because other name servers may apply a change later.
const (
	propagationTime = time.Second      // for a plan or an override
	recoveryLag     = 12 * time.Second // for a location that returns, which each node notices with its own probes
)

// endpointKey identifies an endpoint across plans.
type endpointKey struct {
	profile  routing.ProfileName
	endpoint routing.EndpointName
}

// attraction holds the properties of an endpoint that determine how many clients it gets.
type attraction struct {
	slots            int // the share of its clients that it accepts; 0 unless it is available
	method           routing.Method
	priority, weight int

	local bool // it stands for this node's location
	ttl   time.Duration
}

// attractions describes the endpoints that can lead to gateways.
func attractions(l *current.Live, here routing.LocationName) map[endpointKey]attraction {
	out := map[endpointKey]attraction{}
	profiles := l.Structure.Plan().Profiles
	for i := range profiles {
		p := &profiles[i]
		if len(p.Endpoints) < 2 || !slices.ContainsFunc(p.Endpoints, func(e routing.Endpoint) bool {
			return e.Home() == here && here != "" || e.Target.Kind == routing.TargetProfile
		}) {
			continue
		}
		for j := range p.Endpoints {
			e := &p.Endpoints[j]
			a := attraction{method: p.Method, priority: e.Priority, weight: e.Weight, local: e.Home() == here, ttl: time.Duration(p.TTL) * time.Second}
			id, _ := l.Structure.EndpointID(p.Name, e.Name)
			if own := l.AssessEndpoint(id); own.TakesClients() && own.Reason != current.ReasonDegraded {
				state := l.Snapshot.EndpointState(id)
				shed := max(state.Shed, (state.Steered.Slots+state.Steered.Usual())/2)
				if at, known := l.Structure.LocationID(e.Home()); known {
					shed = max(shed, l.Snapshot.LocationState(at).Shed)
				}
				a.slots = routing.Slots - int(shed)
			}
			out[endpointKey{p.Name, e.Name}] = a
		}
	}
	return out
}

// movedTTLs returns the TTLs of the profiles whose changes can move clients away from this
// location. The failure of another location does not.
func movedTTLs(before, after map[endpointKey]attraction) (ttls []time.Duration) {
	for key, a := range after {
		b, existed := before[key]
		reordered := existed && (a.method != b.method || a.priority != b.priority || a.weight != b.weight)
		if reordered || !a.local && a.slots > b.slots {
			ttls = append(ttls, max(a.ttl, b.ttl))
		}
	}
	for key, b := range before {
		if b.local && after[key].slots < b.slots {
			ttls = append(ttls, b.ttl)
		}
	}
	return ttls
}

// followAnswers recycles the gateway's connections if DNS may now send their clients
// elsewhere. withdrawn says whether this gateway is disabled or down.
func (ed *Edge) followAnswers(l *current.Live, withdrawn bool) {
	var ttls []time.Duration
	next := attractions(l, ed.opts.Location)
	if ed.attractions != nil {
		ttls = movedTTLs(ed.attractions, next)
	}
	if withdrawn && !ed.withdrawn {
		ttls = append(ttls, l.Index.LargestTTL)
	}
	ed.attractions, ed.withdrawn = next, withdrawn
	if len(ttls) == 0 {
		return
	}
	ed.gateway.Recycle(slices.Min(ttls) + propagationTime)
	// A second round moves the clients that were given an old answer again.
	if !withdrawn {
		ed.gateway.Recycle(slices.Max(ttls) + recoveryLag)
	} else if slices.Max(ttls) > slices.Min(ttls) {
		ed.gateway.Recycle(slices.Max(ttls) + propagationTime)
	}
	// Clients that ignore a short TTL have connected to the same address again.
	if follow := steering.FollowTime(slices.Max(ttls)); follow > slices.Max(ttls) {
		ed.gateway.Recycle(follow + recoveryLag)
	}
}
