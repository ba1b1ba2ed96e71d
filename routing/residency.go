package routing

import (
	"maps"
	"slices"
)

// A Geographic profile with Residency enforces data residency: it returns only endpoints that are
// mapped to an area containing the client. An endpoint mapped to WORLD is not a fallback for other
// areas. That code applies only to clients that match no other code in the profile.

// territory lists the endpoints that may serve one geographic area. A client belongs to the
// territory with the most specific code that matches it.
type territory struct {
	code GeoCode
	// groups lists the endpoint indexes in failover order, with equally ranked endpoints grouped
	// together. Endpoints mapped to a smaller area come first, and priority breaks ties.
	groups [][]uint8
	// members holds the same endpoint indexes as groups, in a flat list.
	members []uint8
}

// HasResidency reports whether this is a Geographic profile that enforces data residency.
func (p *Profile) HasResidency() bool { return p.Method == Geographic && p.Residency }

// ConfinesByGeography reports whether clients are restricted to the endpoints mapped to their
// geographic area, even if those endpoints are down.
func (p *Profile) ConfinesByGeography() bool {
	return p.Method == Geographic && (p.Strict || p.Residency)
}

// prepareTerritories fills n.territories with the endpoints that may serve each geographic area
// named in the profile.
func (n *profileNode) prepareTerritories() {
	n.prepareOrder(nil)
	mapped := map[GeoCode][]uint8{}
	for _, e := range n.order {
		for _, code := range n.Endpoints[e].Geo {
			mapped[code] = append(mapped[code], e)
		}
	}
	n.territoryAt = map[GeoCode]int{}
	for i, code := range slices.Sorted(maps.Keys(mapped)) {
		t := territory{code: code}
		for _, c := range chainOf(code) {
			if c != World || code == World {
				t.add(n, mapped[c])
			}
		}
		n.territoryAt[code], n.territories = i, append(n.territories, t)
		n.geoKey += string(code) + ";"
	}
}

// add appends the endpoints mapped to one geographic code, grouping those of equal priority.
// endpoints must be sorted by priority.
func (t *territory) add(n *profileNode, endpoints []uint8) {
	last := -1
	for _, e := range endpoints {
		if slices.Contains(t.members, e) {
			continue
		}
		if priority := n.Endpoints[e].Priority; priority != last {
			last, t.groups = priority, append(t.groups, nil)
		}
		t.groups[len(t.groups)-1], t.members = append(t.groups[len(t.groups)-1], e), append(t.members, e)
	}
}

// territoryOf returns the index in n.territories of a client's data residency area, or
// len(n.territories) if it has none. chain lists the geographic codes of the client, most specific
// first.
func (n *profileNode) territoryOf(chain []GeoCode) int {
	for _, code := range chain {
		if i, ok := n.territoryAt[code]; ok {
			return i
		}
	}
	return len(n.territories)
}

// residency chooses among the endpoints that data residency allows for a client. chain lists the
// geographic codes of the client, most specific first.
func (c *chooser) residency(chain []GeoCode, t *Step) option {
	if c.territory != nil {
		return c.inTerritory(c.territory, t)
	}
	if i := c.n.territoryOf(chain); i < len(c.n.territories) {
		return c.inTerritory(&c.n.territories[i], t)
	}
	t.note("no endpoint is mapped to any of %v", chain)
	return noMatch()
}

// inTerritory chooses among the endpoints allowed in a residency area. It prefers the healthiest
// tier, then the most specific geographic code, then the lowest priority number.
// With PartialFamilies, the answer is empty if none of them has the queried address family.
func (c *chooser) inTerritory(in *territory, t *Step) option {
	top := c.topTier(in.members...)
	if top == TierOff {
		t.note("no endpoint within the residency boundary %s can be returned", in.code)
		return noMatch()
	}
	group := in.groups[slices.IndexFunc(in.groups, func(g []uint8) bool { return c.topTier(g...) == top })]
	t.choose(c.inTier(top, group)[0], "the preferred endpoint within the residency boundary %s", in.code)
	return c.groupOption(group, top)
}

// residencyTable builds a lookup table with one result for each data residency area, and one for
// all other clients. Areas stay separate even if they currently get the same answer, so that a
// client subnet scope never spans two areas.
func (p *publisher) residencyTable(c *chooser) *lookupTable {
	out := &lookupTable{kind: tableByClass}
	for i := range c.n.territories {
		out.options = append(out.options, c.inTerritory(&c.n.territories[i], nil))
	}
	out.options = append(out.options, noMatch())
	out.proj = p.internProjection([]byte("R"+c.n.geoKey), func() *projection {
		return p.next.project(func(info *ClassInfo) uint16 { return uint16(c.n.territoryOf(p.next.chains[info.Geo])) })
	})
	return out
}
