package snapshot

import (
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// MaxFlattened is the maximum number of host names that a plan may need resolved.
const MaxFlattened = 1 << 15

// index holds lookup tables that are derived from the service document alone.
type index struct {
	nesting
	balancers map[string][]string // the nodes behind each gateway that is a load balancer

	ownHealth   map[routing.EndpointID]routing.LocationID // the endpoints with routing.Endpoint.OwnHealth
	ownHealthAt map[routing.LocationID][]routing.EndpointID

	Monitor      map[healthprobe.TargetID]*configs.Monitor
	byEndpoint   map[routing.EndpointID][]healthprobe.TargetID
	byLocation   map[routing.LocationName][]healthprobe.TargetID
	byGateway    map[string][]healthprobe.TargetID
	hashes       map[uint64]healthprobe.TargetID // by healthprobe.TargetHash
	subjects     []healthprobe.Subject           // the targets that the quorum decides on
	Gateways     map[routing.LocationName][]gatewayAddr
	hostLocation map[dnswire.Name]routing.LocationName // the location of each gateway host name
	flatHosts    map[dnswire.Name]bool                 // gateway host names that some profile flattens
	Flattened    map[routing.EndpointID]dnswire.Name   // the host name of each flattened endpoint
	ByName       map[dnswire.Name][]routing.EndpointID
	Unprobed     map[dnswire.Name]routing.EndpointID // host names that are returned unflattened and without probes, each with one endpoint that uses it
	Backends     []string                            // the names of Service.Backends, in lower case
	BackendAt    map[string]int                      // index into Service.Backends, by name
	isBackend    map[string]bool                     // by name in lower case
	pools        map[string]*backend.Pool            // by name in lower case
	LargestTTL   time.Duration                       // among the profiles that return locations
	DrainTTL     time.Duration                       // the largest TTL that a stopping gateway waits for
	singleActive []routing.ProfileID
	byCapacity   bool // some weights depend on the number of gateways
}

func newIndex(s *configs.Service) index {
	x := index{
		nesting:    newNesting(s),
		Monitor:    make(map[healthprobe.TargetID]*configs.Monitor, len(s.Monitors)),
		byEndpoint: make(map[routing.EndpointID][]healthprobe.TargetID, len(s.Monitors)),
		byLocation: map[routing.LocationName][]healthprobe.TargetID{},
		byGateway:  map[string][]healthprobe.TargetID{},
		hashes:     make(map[uint64]healthprobe.TargetID, len(s.Monitors)),
		Gateways:   gatewaysOf(s),
		Flattened:  map[routing.EndpointID]dnswire.Name{}, ByName: map[dnswire.Name][]routing.EndpointID{},
		Unprobed: map[dnswire.Name]routing.EndpointID{},
	}
	x.subjects = subjectsOf(s, x.near)
	x.addProfiles(s)
	x.addHosts(s)
	for _, id := range s.Services {
		if s.Plan.Profiles[id].SingleActive {
			x.singleActive = append(x.singleActive, id)
		}
	}
	x.addBackends(s)
	for i := range s.Monitors {
		m := &s.Monitors[i]
		x.Monitor[m.ID], x.hashes[healthprobe.TargetHash(m.ID)] = m, m.ID
		if m.Gateway == "" {
			x.byEndpoint[m.Position] = append(x.byEndpoint[m.Position], m.ID)
			continue
		}
		x.byLocation[m.Location] = append(x.byLocation[m.Location], m.ID)
		x.byGateway[m.Gateway] = append(x.byGateway[m.Gateway], m.ID)
	}
	return x
}

func (x *index) addBackends(s *configs.Service) {
	x.BackendAt, x.isBackend = make(map[string]int, len(s.Backends)), make(map[string]bool, len(s.Backends))
	for i := range s.Backends {
		name := strings.ToLower(s.Backends[i].Name)
		x.BackendAt[s.Backends[i].Name], x.isBackend[name] = i, true
		x.Backends = append(x.Backends, name)
	}
	x.pools = make(map[string]*backend.Pool, len(s.Pools))
	for i := range s.Pools {
		x.pools[strings.ToLower(s.Pools[i].Name)] = &s.Pools[i]
	}
}

// MembersOf returns the members of a pool, or nil if there is no such pool.
func (g *Generation) MembersOf(pool string) []backend.Member {
	if p := g.Index.pools[strings.ToLower(pool)]; p != nil {
		return p.Members
	}
	return nil
}

func (x *index) addProfiles(s *configs.Service) {
	x.ownHealth, x.ownHealthAt = map[routing.EndpointID]routing.LocationID{}, map[routing.LocationID][]routing.EndpointID{}
	id := routing.EndpointID(0)
	for i := range s.Plan.Profiles {
		p := &s.Plan.Profiles[i]
		x.byCapacity = x.byCapacity || p.ByCapacity
		for j := range p.Endpoints {
			e, t := &p.Endpoints[j], &p.Endpoints[j].Target
			if e.OwnHealth {
				isOwn := func(l routing.Location) bool { return l.Name == e.Location }
				at := routing.LocationID(slices.IndexFunc(s.Plan.Locations, isOwn))
				x.ownHealth[id], x.ownHealthAt[at] = at, append(x.ownHealthAt[at], id)
			}
			if t.Kind == routing.TargetLocation || e.Bound {
				ttl := time.Duration(p.TTL) * time.Second
				x.LargestTTL = max(x.LargestTTL, ttl)
				x.DrainTTL = max(x.DrainTTL, drainTTL(ttl, string(p.Name) == s.Name))
			}
			switch name := dnswire.Name(t.Name); {
			case t.Kind != routing.TargetName:
			case p.Flatten:
				x.Flattened[id] = name
				x.ByName[name] = append(x.ByName[name], id)
			case e.Serve != routing.ServeProbed:
				x.Unprobed[name] = id
			}
			id++
		}
	}
}

// addHosts indexes the host names of gateways.
func (x *index) addHosts(s *configs.Service) {
	flattened := map[routing.LocationName]bool{}
	for i := range s.Plan.Profiles {
		for j := range s.Plan.Profiles[i].Endpoints {
			if t := &s.Plan.Profiles[i].Endpoints[j].Target; t.Kind == routing.TargetLocation && !t.ByHost {
				flattened[t.Location] = true
			}
		}
	}
	x.hostLocation, x.flatHosts = map[dnswire.Name]routing.LocationName{}, map[dnswire.Name]bool{}
	x.balancers = map[string][]string{}
	for i := range s.Gateways {
		g := &s.Gateways[i]
		x.balancers[g.Name] = g.Nodes
		for _, host := range g.Hosts {
			x.hostLocation[host] = g.Location
			if flattened[g.Location] {
				x.flatHosts[host] = true
			}
		}
	}
}

// Target looks up a target by the hash that identifies it in probe results.
func (x *index) Target(hash uint64) (healthprobe.TargetID, bool) {
	id, known := x.hashes[hash]
	return id, known
}

// TargetsOf lists the targets that determine the health of a profile's i-th endpoint.
func (g *Generation) TargetsOf(profile routing.ProfileID, i int) []healthprobe.TargetID {
	p := &g.Structure.Plan().Profiles[profile]
	id, _ := g.Structure.EndpointID(p.Name, p.Endpoints[i].Name)
	switch t, own := &p.Endpoints[i].Target, g.Index.byEndpoint[id]; {
	case t.Kind == routing.TargetLocation && len(own) == 0:
		return g.Index.byLocation[t.Location]
	case t.Kind == routing.TargetGateway:
		return g.Index.byGateway[t.Node]
	default:
		return own
	}
}
