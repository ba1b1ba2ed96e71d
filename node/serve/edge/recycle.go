package edge

import (
	"slices"
	"time"

	"meridian/node/state/snapshot"
	"meridian/routing"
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
	cache cacheTimes
}

// cacheTimes says how long the clients of a profile keep an address.
type cacheTimes struct {
	ttl    time.Duration
	follow time.Duration // see configs.Service.FollowTime
}

// attractions describes the endpoints that can lead to gateways.
func attractions(l *snapshot.Live, here routing.LocationName) map[endpointKey]attraction {
	out := make(map[endpointKey]attraction, len(l.Service.Switches.Endpoints))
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
			a := attraction{method: p.Method, priority: e.Priority, weight: e.Weight, local: e.Home() == here}
			a.cache = cacheTimes{time.Duration(p.TTL) * time.Second, l.Service.FollowTime(routing.ProfileID(i))}
			id, _ := l.Structure.EndpointID(p.Name, e.Name)
			if own := l.AssessEndpoint(id); own.TakesClients() && own.Reason != snapshot.ReasonDegraded {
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
// location, and the longest of their follow times. The failure of another location moves none.
// Clients can move if another location returns, if this one accepts fewer of them, or if the
// profile's method, priorities or weights change.
func movedTTLs(before, after map[endpointKey]attraction) (ttls []time.Duration, follow time.Duration) {
	for key, a := range after {
		b, existed := before[key]
		reordered := existed && (a.method != b.method || a.priority != b.priority || a.weight != b.weight)
		if reordered || !a.local && a.slots > b.slots {
			ttls, follow = append(ttls, max(a.cache.ttl, b.cache.ttl)), max(follow, a.cache.follow)
		}
	}
	for key, b := range before {
		if b.local && after[key].slots < b.slots {
			ttls, follow = append(ttls, b.cache.ttl), max(follow, b.cache.follow)
		}
	}
	return ttls, follow
}

// followAnswers recycles the gateway's connections if DNS may now send their clients
// elsewhere. withdrawn says whether this gateway is disabled or down.
func (ed *Edge) followAnswers(l *snapshot.Live, withdrawn bool) {
	var ttls []time.Duration
	var follow time.Duration
	next := attractions(l, ed.opts.Location)
	if ed.attractions != nil {
		ttls, follow = movedTTLs(ed.attractions, next)
	}
	if withdrawn && !ed.withdrawn {
		ttls = append(ttls, l.Index.LargestTTL)
		for _, cached := range l.Service.ClientCacheTimes {
			follow = max(follow, cached)
		}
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
	if follow > slices.Max(ttls) {
		ed.gateway.Recycle(follow + recoveryLag)
	}
}
