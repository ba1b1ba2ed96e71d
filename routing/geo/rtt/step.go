package rtt

import (
	"math/bits"
	"slices"

	"meridian/routing"
)

// step holds the working state of one call to Estimator.Step.
type step struct {
	*Estimator
	Conditions
	now timestamp

	// ids maps an index into Conditions.Locations to the estimator's own ID for that location.
	ids []locationID
	// positions is the inverse of ids. It holds routing.NoLocation for locations that the service
	// no longer has.
	positions  []routing.LocationID
	candidates []locationID
	// distances caches the results of Conditions.Distance, in km.
	distances map[[2]locationID]float32

	// total is the traffic of all networks, measured as a number of recent samples.
	total float32
	// lengths holds the prefix lengths to try when searching for the entries that contain a
	// network.
	lengths prefixLengths
	// postedCodes is true if any samples were submitted for a geographic code instead of a network.
	postedCodes bool
}

func newStep(e *Estimator, c Conditions) *step {
	s := &step{Estimator: e, Conditions: c, now: toTimestamp(c.Now), distances: map[[2]locationID]float32{}}
	if s.Prior == nil {
		s.Prior = func(Scope) Prior { return Prior{} }
	}
	for _, l := range c.Locations {
		s.ids = append(s.ids, e.locations.id(l.Name))
	}
	s.positions = slices.Repeat([]routing.LocationID{routing.NoLocation}, len(e.locations.names)+1)
	for i, id := range s.ids {
		if id == 0 {
			continue
		}
		s.positions[id] = routing.LocationID(i)
		if c.Locations[i].Candidate {
			s.candidates = append(s.candidates, id)
		}
	}
	return s
}

// location returns the state of a location, or the zero Location if the service no longer has it.
func (s *step) location(id locationID) Location {
	if s.positions[id] == routing.NoLocation {
		return Location{}
	}
	return s.Locations[s.positions[id]]
}

// idAt returns the estimator's ID for s.Locations[position], or 0 if position is out of range.
func (s *step) idAt(position routing.LocationID) locationID {
	if int(position) >= len(s.ids) {
		return 0
	}
	return s.ids[position]
}

// km returns the distance between two locations, or a negative number if it is unknown.
func (s *step) km(a, b locationID) float32 {
	if s.Distance == nil || s.positions[a] == routing.NoLocation || s.positions[b] == routing.NoLocation {
		return -1
	}
	km, ok := s.distances[[2]locationID{a, b}]
	if !ok {
		km = float32(s.Distance(s.positions[a], s.positions[b]))
		s.distances[[2]locationID{a, b}] = km
	}
	return km
}

// refresh removes expired data. It then recomputes the round-trip times and the area of each
// network that has new samples.
func (s *step) refresh() {
	s.networks = s.remove(s.networks, func(n *clients) bool { return s.now.since(n.seen) > lifetime })
	for _, n := range s.networks {
		s.expire(n)
		for i := range n.times {
			n.changed = n.times[i].update(s.now) || n.changed
		}
		if n.key.prefix == 0 {
			s.postedCodes = true
		} else if n.changed || !n.routed {
			n.area = packArea(s.Prior(Scope{Network: n.key.prefix.unpack()}).Area)
		}
		if n.isPostedRange() {
			s.lengths.add(n.key.prefix)
		}
		s.outdated = s.outdated || n.changed
	}
}

// expire drops outdated measurements and resolvers. It also drops measurements of locations that no
// longer exist.
func (s *step) expire(c *clients) {
	before := len(c.times)
	c.times = slices.DeleteFunc(c.times, func(t series) bool {
		return s.now.since(t.updated) > lifetime || s.positions[t.location] == routing.NoLocation
	})
	c.changed = c.changed || len(c.times) != before
	for i, r := range c.resolvers {
		if r.network != 0 && s.now.since(r.seen) > lifetime {
			c.resolvers[i], c.changed = resolverContact{}, true
		}
	}
}

// weigh sets each network's traffic from its sample count. The busiest network is capped at twice
// the second busiest, so that a flood from one network cannot distort the MaxShift limit.
func (s *step) weigh() {
	var first, second float32
	for _, n := range s.networks {
		n.traffic = n.count()
		first, second = max(first, n.traffic), max(second, min(first, n.traffic))
	}
	for _, n := range s.networks {
		if second > 0 {
			n.traffic = min(n.traffic, 2*second)
		}
		n.weight = n.traffic
		s.total += n.traffic
	}
}

// covering appends to list the broader entries that contain c, such as its address block and its
// geographic area. c inherits their preferred locations. The most specific entry comes first, as in
// Table.Lookup.
func (s *step) covering(list []*clients, c *clients) []*clients {
	add := func(key scopeKey) {
		if outer := s.index[key]; outer != nil && outer.active() && s.level(outer) < s.level(c) {
			list = append(list, outer)
		}
	}
	for lengths := s.lengths.upTo(c.key.prefix); lengths != 0; {
		length := bits.Len64(lengths) - 1
		lengths &^= 1 << length
		outer := c.key.prefix.truncate(length)
		if outer.isNetwork() {
			add(scopeKey{outer, 0, KindResolver})
			continue
		}
		add(scopeKey{outer, 0, KindNetwork})
		add(scopeKey{outer, c.area, KindBlock})
	}
	add(scopeKey{0, c.area, KindArea})
	for code := c.area.code(); code != 0 && s.postedCodes; code = s.parents[code] {
		add(scopeKey{0, code, KindNetwork})
	}
	return list
}

// An entry's level says how specific it is. Entries inherit preferred locations only from lower
// levels. Levels 0 to 3 are for geographic codes, from the world down to a state.
const (
	levelArea = 4 + iota
	levelPrefix
	levelResolver = levelPrefix + 2*NetworkBitsIPv6
	levelNetwork  = levelResolver + 1
)

func (s *step) level(c *clients) int {
	switch prefix := c.key.prefix; {
	case prefix.isNetwork() && c.isGroup():
		return levelResolver
	case prefix.isNetwork():
		return levelNetwork
	case prefix != 0 && c.isGroup():
		return levelPrefix + 2*prefix.bits()
	case prefix != 0:
		return levelPrefix + 2*prefix.bits() + 1
	case c.isGroup():
		return levelArea
	}
	depth := 0
	for code := s.parents[c.key.area]; code != 0; code = s.parents[code] {
		depth++
	}
	return depth
}
