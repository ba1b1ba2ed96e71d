package forecast

import (
	"net/netip"
	"slices"

	"meridian/routing"
)

// Side is the routing state before or after a change.
type Side struct {
	*routing.Snapshot
	// Times returns the round-trip times, in ms, from a client to each location of
	// the plan; 0 where it is not known. Nil: none is.
	Times func(client netip.Addr) []float64
}

// destination is where clients may be sent: a location, an endpoint of which none is
// known, or nowhere.
type destination struct{ id, name string }

// destinations numbers the destinations of both sides. Number 0 is nowhere.
type destinations struct {
	list []destination
	ids  map[string]int
}

func (g *destinations) number(of destination) int {
	n, known := g.ids[of.id]
	if !known {
		n = len(g.list)
		g.list, g.ids[of.id] = append(g.list, of), n
	}
	return n
}

// stop is a destination with the location by which its times are found.
type stop struct {
	destination int
	place       routing.LocationID // or NoLocation
}

// indexed is a side whose answers can be looked up as destinations.
type indexed struct {
	Side
	destinations *destinations
	endpoints    []stop                   // by EndpointID
	times        map[netip.Addr][]float64 // results of Times, because most profiles have the same clients
	sets         map[routing.SetID][]stop
}

func chart(s Side, g *destinations) *indexed {
	c := &indexed{Side: s, destinations: g, sets: map[routing.SetID][]stop{}, times: map[netip.Addr][]float64{}}
	inherited := c.inherited()
	plan := s.Plan()
	for i := range plan.Profiles {
		p := &plan.Profiles[i]
		for j := range p.Endpoints {
			place := c.placeOf(&p.Endpoints[j])
			if place == routing.NoLocation {
				place = inherited[p.Name]
			}
			c.endpoints = append(c.endpoints, c.stopAt(place, endpointGoal(p.Name, p.Endpoints[j].Name)))
		}
	}
	return c
}

func endpointGoal(profile routing.ProfileName, endpoint routing.EndpointName) destination {
	path := string(profile) + "/" + string(endpoint)
	return destination{path, path}
}

// placeOf returns the location that an endpoint names.
func (c *indexed) placeOf(e *routing.Endpoint) routing.LocationID {
	for _, name := range []routing.LocationName{e.Target.Location, e.Location} {
		if id, known := c.LocationID(name); known && name != "" {
			return id
		}
	}
	return routing.NoLocation
}

// inherited returns the locations of profiles that others refer to in one
// location only: their endpoints need not name it again.
func (c *indexed) inherited() map[routing.ProfileName]routing.LocationID {
	out := map[routing.ProfileName]routing.LocationID{}
	plan := c.Plan()
	for i := range plan.Profiles {
		out[plan.Profiles[i].Name] = routing.NoLocation
	}
	seen := map[routing.ProfileName]bool{}
	for i := range plan.Profiles {
		for j := range plan.Profiles[i].Endpoints {
			e := &plan.Profiles[i].Endpoints[j]
			child, place := e.Target.Profile, c.placeOf(e)
			switch {
			case e.Target.Kind != routing.TargetProfile || place == routing.NoLocation:
			case !seen[child]:
				seen[child], out[child] = true, place
			case out[child] != place:
				out[child] = routing.NoLocation
			}
		}
	}
	return out
}

func (c *indexed) stopAt(place routing.LocationID, otherwise destination) stop {
	if place != routing.NoLocation {
		l := &c.Plan().Locations[place]
		otherwise = destination{string(l.Name), l.Display}
	}
	return stop{c.destinations.number(otherwise), place}
}

// stops returns where the clients with an answer go, each with the same share.
func (c *indexed) stops(id routing.SetID) []stop {
	out, known := c.sets[id]
	if known {
		return out
	}
	if id != routing.NoSet {
		set := c.Set(id)
		if set.Location != routing.NoLocation {
			out = []stop{c.stopAt(set.Location, destination{})}
		}
		for _, e := range set.Endpoints {
			out = append(out, c.endpoints[e])
		}
	}
	if len(out) == 0 {
		out = []stop{{0, routing.NoLocation}}
	}
	c.sets[id] = out
	return out
}

// inService returns the destinations of a profile's endpoints that are up, those of the
// profiles that it refers to among them.
func (c *indexed) inService(name routing.ProfileName) (out []int) {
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
		case c.EndpointTier(at) != routing.TierAvailable:
			continue
		case e.Target.Kind == routing.TargetProfile && c.endpoints[at].place == routing.NoLocation:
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
