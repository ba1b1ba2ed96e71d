package routing

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// performance chooses the candidate nearest to the client. The candidates are the endpoints in the
// best availability tier. If several are equally near, clients are spread evenly over them. If no
// latency is known, clients are spread over all candidates.
func (c *chooser) performance(k *queryKey, t *Step) option {
	info := c.snapshot.clients.Info(k.class)
	top, rank := c.topTier(), 1
	// nearest will hold the closest group of endpoints in which at least one can be chosen.
	var nearest []uint8
	for near := range info.Groups() {
		members := c.n.endpointsIn(near)
		for _, e := range members {
			t.remark(e, "rank %d for this client", rank)
		}
		if nearest == nil && len(c.inTier(top, members)) > 0 {
			nearest = members
			c.noteNearest(c.inTier(top, members), t)
		}
		rank += len(near)
	}
	if nearest == nil {
		t.note("no latency is known for this client, so such clients are spread evenly over all candidates")
		nearest = c.n.all
	}
	return c.explore(&info, c.groupOption(nearest, top), k, t)
}

// noteNearest marks the nearest candidates as chosen in the trace.
func (c *chooser) noteNearest(candidates []uint8, t *Step) {
	elsewhere := func(e uint8) bool { return c.n.locations[e] != c.n.locations[candidates[0]] }
	if t == nil || !slices.ContainsFunc(candidates, elsewhere) {
		t.choose(candidates[0], "the candidate with the lowest latency for this client")
		return
	}
	names := make([]string, 0, len(candidates))
	for _, e := range candidates {
		t.Candidates[e].Chosen = true
		names = append(names, string(c.n.Endpoints[e].Name))
	}
	t.note("%s are in equally near locations, so clients are spread evenly over them", strings.Join(names, ", "))
}

// performanceTable builds the lookup table of a Performance profile. Its list of results starts
// with one for each usable location. Next comes one for clients with unknown latency, and then one
// for each set of equally near locations.
func (p *publisher) performanceTable(c *chooser) *lookupTable {
	top := c.topTier()
	out := &lookupTable{kind: tableByClass, options: make([]option, 0, len(c.n.byLocation)+1)}
	available := make([]LocationID, 0, len(c.n.byLocation))
	var explorable []LocationID
	candidates := 0
	for _, e := range c.n.byLocation {
		if c.endpoints[e].tier != top {
			continue
		}
		candidates++
		if l := c.n.locations[e]; l != NoLocation && !slices.Contains(available, l) {
			available = append(available, l)
			out.options = append(out.options, c.groupOption(c.n.peers[e], top))
			if c.endpoints[e].explorable && c.canExplore(c.n.peers[e]) {
				explorable = append(explorable, l)
			}
		}
	}
	all := c.groupOption(c.n.all, top)
	if candidates == 1 || len(available) == 0 {
		return fixedTable(all)
	}
	key := append(make([]byte, 0, 1+3*len(available)), 'P')
	for _, l := range available {
		key = append(binary.BigEndian.AppendUint16(key, uint16(l)), boolByte(slices.Contains(explorable, l)))
	}
	out.options = append(out.options, all)
	out.proj = p.internProjection(key, func() *projection {
		proj := p.next.nearest(available)
		p.next.addExploration(proj, available, explorable)
		return proj
	})
	for _, near := range p.next.proj[out.proj].ties {
		out.options = append(out.options, c.groupOption(c.n.endpointsIn(near), top))
	}
	return out
}

// nearest maps each class of clients to the nearest of the given locations. Each location is stored
// as an index into the slice available. Locations that are not in the plan are ignored.
//
// Indexes beyond the end of the slice have special meanings. len(available) means that no latency
// is known. len(available)+1+i means that several locations are equally near, and ties[i] of the
// result lists them.
func (s *Structure) nearest(available []LocationID) *projection {
	index := make([]uint16, len(s.plan.Locations))
	for i := range index {
		index[i] = uint16(len(available))
	}
	for i, l := range available {
		index[l] = uint16(i)
	}
	var ties [][]LocationID
	out := s.project(func(info *ClassInfo) uint16 {
		for near := range info.Groups() {
			first, several := uint16(len(available)), false
			for _, l := range near {
				if int(l) < len(index) && index[l] < uint16(len(available)) {
					several = first < uint16(len(available))
					first = index[l]
				}
			}
			switch {
			case several:
				i := slices.IndexFunc(ties, func(tie []LocationID) bool { return slices.Equal(tie, near) })
				if i < 0 {
					i, ties = len(ties), append(ties, near)
				}
				return uint16(len(available) + 1 + i)
			case first < uint16(len(available)):
				return first
			}
		}
		return uint16(len(available))
	})
	out.ties = ties
	return out
}

// endpointLocations reports endpoints without a known location.
func (c *checker) endpointLocations(p *Profile) {
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		name := cmp.Or(e.Location, e.Target.Location)
		switch {
		case name == "":
			c.add(p, e, "endpointLocation", "", "the Performance method requires the location of each endpoint")
		case c.locations[name] == nil:
			c.add(p, e, "endpointLocation", name, "no such location")
		}
	}
}

// prepareLocations groups the endpoints of a Performance profile by location.
func (n *profileNode) prepareLocations(slotTables) {
	where := func(e uint8) int { return int(n.locations[e]) }
	n.byLocation = slices.Clone(n.all)
	slices.SortStableFunc(n.byLocation, func(a, b uint8) int { return where(a) - where(b) })
	n.setPeers(where)
}

// endpointsIn returns the endpoints that are in any of the given locations.
func (n *profileNode) endpointsIn(near []LocationID) (members []uint8) {
	for _, e := range n.all {
		if slices.Contains(near, n.locations[e]) {
			members = append(members, e)
		}
	}
	return members
}

// locationGroups returns the sets of endpoints that the Performance method may rank equally. There
// is a set for each location, a set for each group of equally near locations, and a set of all
// endpoints.
func (n *profileNode) locationGroups(ties [][]LocationID) [][]uint8 {
	out := append(slices.Clone(n.peers), n.all)
	for _, near := range ties {
		out = append(out, n.endpointsIn(near))
	}
	return out
}
