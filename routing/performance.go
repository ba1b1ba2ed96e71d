package routing

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// performance answers the candidate nearest to the client. Several in one
// location, or in equally near ones, share the clients evenly, and so do all
// candidates if no distance is known.
func (c *contest) performance(k *key, t *Step) option {
	info := c.snapshot.clients.Info(k.class)
	top, rank := c.top(), 1
	var nearest []uint8 // the nearest that have a candidate
	for near := range info.Groups() {
		members := c.n.in(near)
		for _, e := range members {
			t.remark(e, "rank %d for this client", rank)
		}
		if nearest == nil && len(c.at(top, members)) > 0 {
			nearest = members
			c.noteNearest(c.at(top, members), t)
		}
		rank += len(near)
	}
	if nearest == nil {
		t.note("no latency is known for this client, so such clients are spread evenly over all candidates")
		nearest = c.n.everyone
	}
	return c.explore(&info, c.equal(nearest, top), k, t)
}

// noteNearest adds to the nearest candidates why they were chosen.
func (c *contest) noteNearest(candidates []uint8, t *Step) {
	elsewhere := func(e uint8) bool { return c.n.where[e] != c.n.where[candidates[0]] }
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

// performancePick has an option for each location with a candidate, and one for
// clients whose distances are not known.
func (p *publisher) performancePick(c *contest) *pick {
	top := c.top()
	out := &pick{kind: pickByClass, options: make([]option, 0, len(c.n.byPlace)+1)}
	available := make([]LocationID, 0, len(c.n.byPlace))
	var explorable []LocationID
	candidates := 0
	for _, e := range c.n.byPlace {
		if c.endpoints[e].tier != top {
			continue
		}
		candidates++
		if l := c.n.where[e]; l != NoLocation && !slices.Contains(available, l) {
			available = append(available, l)
			out.options = append(out.options, c.equal(c.n.peers[e], top))
			if c.endpoints[e].explorable && c.canExplore(c.n.peers[e]) {
				explorable = append(explorable, l)
			}
		}
	}
	everyone := c.equal(c.n.everyone, top)
	if candidates == 1 || len(available) == 0 {
		return fixedPick(everyone)
	}
	key := append(make([]byte, 0, 1+3*len(available)), 'P')
	for _, l := range available {
		key = append(binary.BigEndian.AppendUint16(key, uint16(l)), flag(slices.Contains(explorable, l)))
	}
	out.options = append(out.options, everyone)
	out.proj = p.intern(key, func() *projection {
		proj := p.next.nearest(available)
		p.next.addExploration(proj, available, explorable)
		return proj
	})
	for _, near := range p.next.proj[out.proj].ties {
		out.options = append(out.options, c.equal(c.n.in(near), top))
	}
	return out
}

// nearest maps each class to the place of its nearest location in available, to
// len(available) if none is ranked, and beyond that to the place in ties of
// several that are equally near. A client table may rank locations that the
// plan does not have.
func (s *Structure) nearest(available []LocationID) *projection {
	place := make([]uint16, len(s.plan.Locations))
	for i := range place {
		place[i] = uint16(len(available))
	}
	for i, l := range available {
		place[l] = uint16(i)
	}
	var ties [][]LocationID
	out := s.project(func(info *ClassInfo) uint16 {
		for near := range info.Groups() {
			first, several := uint16(len(available)), false
			for _, l := range near {
				if int(l) < len(place) && place[l] < uint16(len(available)) {
					several = first < uint16(len(available))
					first = place[l]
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

// places reports endpoints without a known location.
func (c *checker) places(p *Profile) {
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

// preparePlaces groups the endpoints of a Performance profile by location.
func (n *profileNode) preparePlaces(slotTables) {
	where := func(e uint8) int { return int(n.where[e]) }
	n.byPlace = slices.Clone(n.everyone)
	slices.SortStableFunc(n.byPlace, func(a, b uint8) int { return where(a) - where(b) })
	n.setPeers(where)
}

// in returns the endpoints of a Performance profile that are in some location of
// near.
func (n *profileNode) in(near []LocationID) (members []uint8) {
	for _, e := range n.everyone {
		if slices.Contains(near, n.where[e]) {
			members = append(members, e)
		}
	}
	return members
}

// neighbours lists the endpoints of each location, of each tie, and all.
func (n *profileNode) neighbours(ties [][]LocationID) [][]uint8 {
	out := append(slices.Clone(n.peers), n.everyone)
	for _, near := range ties {
		out = append(out, n.in(near))
	}
	return out
}
