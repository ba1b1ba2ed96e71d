package routing

import (
	"maps"
	"slices"
)

// A Geographic profile with Residency answers a client only with the endpoints whose mapping
// includes it. WORLD includes only the clients that no other code of the profile does.

// territory holds the endpoints for the clients whose most specific mapped code is code.
type territory struct {
	code    GeoCode
	groups  [][]uint8 // equally preferred endpoints, by code and then by priority
	members []uint8   // the endpoints of all groups
}

// HasResidency reports whether the profile keeps its clients within boundaries.
func (p *Profile) HasResidency() bool { return p.Method == Geographic && p.Residency }

// ConfinesByGeography reports whether the profile is strict or has residency.
func (p *Profile) ConfinesByGeography() bool {
	return p.Method == Geographic && (p.Strict || p.Residency)
}

// prepareTerritories makes a territory for each mapped code.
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

// add appends the endpoints of one code, which are sorted by priority.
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

// territoryOf returns the position of the territory for a client's codes, or the number of
// territories if there is none.
func (n *profileNode) territoryOf(chain []GeoCode) int {
	for _, code := range chain {
		if i, ok := n.territoryAt[code]; ok {
			return i
		}
	}
	return len(n.territories)
}

// resident answers a client of a profile with Residency.
func (c *contest) resident(chain []GeoCode, t *Step) option {
	if c.territory != nil {
		return c.within(c.territory, t)
	}
	if i := c.n.territoryOf(chain); i < len(c.n.territories) {
		return c.within(&c.n.territories[i], t)
	}
	t.note("no endpoint is mapped to any of %v", chain)
	return noMatch()
}

// within answers with the first group that has an endpoint of the territory's highest tier.
func (c *contest) within(in *territory, t *Step) option {
	top := c.top(in.members...)
	if top == TierOff {
		t.note("no endpoint within the residency boundary %s can be returned", in.code)
		return noMatch()
	}
	group := in.groups[slices.IndexFunc(in.groups, func(g []uint8) bool { return c.top(g...) == top })]
	t.choose(c.at(top, group)[0], "the preferred endpoint within the residency boundary %s", in.code)
	return c.equal(group, top)
}

// residencyPick has an option for each territory, and one for the other clients. Its
// projection does not depend on health, so an ECS scope never spans two territories.
func (p *publisher) residencyPick(c *contest) *pick {
	out := &pick{kind: pickByClass}
	for i := range c.n.territories {
		out.options = append(out.options, c.within(&c.n.territories[i], nil))
	}
	out.options = append(out.options, noMatch())
	out.proj = p.intern([]byte("R"+c.n.geoKey), func() *projection {
		return p.next.project(func(info *ClassInfo) uint16 { return uint16(c.n.territoryOf(p.next.chains[info.Geo])) })
	})
	return out
}
