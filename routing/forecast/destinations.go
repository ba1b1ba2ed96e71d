package forecast

import (
	"net/netip"
	"slices"

	"meridian/routing"
)

// Side is the routing state before or after a change.
type Side struct {
	*routing.Snapshot
	// Times returns the round-trip times in milliseconds from a client to each location, indexed by
	// routing.LocationID. Unknown times are 0. Times may be nil.
	Times func(client netip.Addr) []float64
}

// destination is where DNS sends a client: a location, or an endpoint that has no location. A
// special destination stands for clients that get no answer.
type destination struct{ id, name string }

// destinations numbers the locations and endpoints to which DNS can send a client. Each has the
// same index before and after the routing change. Index 0 means "no answer".
type destinations struct {
	list []destination
	ids  map[string]int
}

func (g *destinations) indexOf(of destination) int {
	n, known := g.ids[of.id]
	if !known {
		n = len(g.list)
		g.list, g.ids[of.id] = append(g.list, of), n
	}
	return n
}

// target pairs a destination with the location used to look up its round-trip time.
type target struct {
	destination int
	// location is routing.NoLocation if the destination's location is unknown.
	location routing.LocationID
}

// indexedSide is a routing state with lookup tables that map each DNS answer to the locations or
// endpoints in it.
type indexedSide struct {
	Side
	destinations *destinations
	endpoints    []target // indexed by routing.EndpointID
	// times caches the results of Side.Times, because most profiles have the same clients.
	times map[netip.Addr][]float64
	sets  map[routing.SetID][]target
}

func indexSide(s Side, g *destinations) *indexedSide {
	c := &indexedSide{Side: s, destinations: g, sets: map[routing.SetID][]target{}, times: map[netip.Addr][]float64{}}
	inherited := c.inherited()
	plan := s.Plan()
	for i := range plan.Profiles {
		p := &plan.Profiles[i]
		for j := range p.Endpoints {
			location := c.locationOf(&p.Endpoints[j])
			if location == routing.NoLocation {
				location = inherited[p.Name]
			}
			c.endpoints = append(c.endpoints, c.targetAt(location, endpointDestination(p.Name, p.Endpoints[j].Name)))
		}
	}
	return c
}

func endpointDestination(profile routing.ProfileName, endpoint routing.EndpointName) destination {
	path := string(profile) + "/" + string(endpoint)
	return destination{path, path}
}

// locationOf returns the location of an endpoint, or NoLocation.
func (c *indexedSide) locationOf(e *routing.Endpoint) routing.LocationID {
	for _, name := range []routing.LocationName{e.Target.Location, e.Location} {
		if id, known := c.LocationID(name); known && name != "" {
			return id
		}
	}
	return routing.NoLocation
}

// inherited returns, for each profile, the location to assume for its endpoints that have none. A
// nested profile inherits the location of the endpoints that point to it. The value is NoLocation
// if those endpoints have no location or have different ones.
func (c *indexedSide) inherited() map[routing.ProfileName]routing.LocationID {
	out := map[routing.ProfileName]routing.LocationID{}
	plan := c.Plan()
	for i := range plan.Profiles {
		out[plan.Profiles[i].Name] = routing.NoLocation
	}
	seen := map[routing.ProfileName]bool{}
	for i := range plan.Profiles {
		for j := range plan.Profiles[i].Endpoints {
			e := &plan.Profiles[i].Endpoints[j]
			child, location := e.Target.Profile, c.locationOf(e)
			switch {
			case e.Target.Kind != routing.TargetProfile || location == routing.NoLocation:
			case !seen[child]:
				seen[child], out[child] = true, location
			case out[child] != location:
				out[child] = routing.NoLocation
			}
		}
	}
	return out
}

func (c *indexedSide) targetAt(location routing.LocationID, otherwise destination) target {
	if location != routing.NoLocation {
		l := &c.Plan().Locations[location]
		otherwise = destination{string(l.Name), l.Display}
	}
	return target{c.destinations.indexOf(otherwise), location}
}

// targets returns the destinations in the DNS answer with the given ID. Clients are assumed to use
// them equally.
func (c *indexedSide) targets(id routing.SetID) []target {
	out, known := c.sets[id]
	if known {
		return out
	}
	if id != routing.NoSet {
		set := c.Set(id)
		if set.Location != routing.NoLocation {
			out = []target{c.targetAt(set.Location, destination{})}
		}
		for _, e := range set.Endpoints {
			out = append(out, c.endpoints[e])
		}
	}
	if len(out) == 0 {
		out = []target{{0, routing.NoLocation}}
	}
	c.sets[id] = out
	return out
}

// inService returns the destination indexes of a profile's available endpoints, including the
// endpoints of nested profiles.
func (c *indexedSide) inService(name routing.ProfileName) (out []int) {
	id, known := c.ProfileID(name)
	if !known {
		return nil
	}
	p := &c.Plan().Profiles[id]
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		at, _ := c.EndpointID(name, e.Name)
		found := []int{c.endpoints[at].destination}
		switch {
		case c.EndpointTier(at) != routing.TierAvailable, c.EndpointState(at).Role == routing.Excluded:
			continue
		case e.Target.Kind == routing.TargetProfile && c.endpoints[at].location == routing.NoLocation:
			found = c.inService(e.Target.Profile)
		}
		for _, n := range found {
			if !slices.Contains(out, n) {
				out = append(out, n)
			}
		}
	}
	return out
}
