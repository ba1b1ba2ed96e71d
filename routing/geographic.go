package routing

import (
	"fmt"
	"slices"
	"strings"
)

// geographic chooses the endpoint that is mapped to the smallest geographic area containing the
// client.
//
// By default, it considers only the endpoints in the best availability tier. If the mapped endpoint
// is down, the client gets the endpoint for the next larger area, and finally any endpoint in that
// tier.
//
// A strict profile behaves like Azure. It ignores health, and returns NODATA if no enabled endpoint
// matches. An endpoint in a drill is used only if no other matches.
func (c *chooser) geographic(k *queryKey, t *Step) option {
	chain := c.snapshot.chains[c.snapshot.clients.Info(k.class).Geo]
	for e := range c.n.Endpoints {
		t.remark(uint8(e), "mapped to %v", c.n.Endpoints[e].Geo)
	}
	if c.n.Residency {
		return c.residency(chain, t)
	}
	if e, code, ok := c.geoRounds().match(chain, c.n.mapping); ok {
		t.choose(e, "client is in %s", code)
		return c.mappedOption(e)
	}
	if c.n.Strict {
		t.note("no endpoint is mapped to any of %v", chain)
		return noMatch()
	}
	t.note("no candidate is mapped to any of %v, so clients are spread evenly over all candidates", chain)
	return c.groupOption(c.n.all, c.topTier())
}

// mappedOption returns the answer for clients mapped to endpoint e. A strict profile gives an empty
// answer if e lacks the queried address family. This keeps dual-stack clients in their region.
func (c *chooser) mappedOption(e uint8) option {
	if c.n.Strict && c.endpoints[e].skipped[c.family] {
		return noMatch()
	}
	return c.option(e)
}

// geoRounds holds two sets of endpoints for geographic matching. The second set is tried only if no
// endpoint in the first matches the client.
type geoRounds [2]ordinalSet

func (c *chooser) geoRounds() (r geoRounds) {
	if !c.n.Strict {
		r[0] = maskOf(c.candidates())
		return r
	}
	for _, e := range c.n.all {
		if c.endpoints[e].tier > TierOff {
			r[1].add(e)
		}
		if c.endpoints[e].tier == TierAvailable || c.endpoints[e].tier.isDown() {
			r[0].add(e)
		}
	}
	return r
}

// match returns the index of the endpoint for a client, and the geographic code that matched. chain
// lists the areas that contain the client, most specific first. The endpoints in r[0] are tried
// before those in r[1].
func (r geoRounds) match(chain []GeoCode, mapping map[GeoCode]uint8) (uint8, GeoCode, bool) {
	for i := range r {
		for _, code := range chain {
			if e, ok := mapping[code]; ok && r[i].has(e) {
				return e, code, true
			}
		}
	}
	return 0, "", false
}

// geographicTable builds the lookup table of a Geographic profile. It has one result for each
// endpoint, and one for clients that match no endpoint.
func (p *publisher) geographicTable(c *chooser) *lookupTable {
	if c.n.Residency {
		return p.residencyTable(c)
	}
	rest := noMatch()
	if !c.n.Strict {
		if rest = c.groupOption(c.n.all, c.topTier()); len(c.candidates()) == 1 {
			return fixedTable(rest)
		}
	}
	out := &lookupTable{kind: tableByClass}
	for _, e := range c.n.all {
		out.options = append(out.options, c.mappedOption(e))
	}
	out.options = append(out.options, rest)
	rounds := c.geoRounds()
	key := fmt.Appendf(nil, "G%x%s", rounds, c.n.geoKey)
	out.proj = p.internProjection(key, func() *projection {
		return p.next.project(func(info *ClassInfo) uint16 {
			if e, _, ok := rounds.match(p.next.chains[info.Geo], c.n.mapping); ok {
				return uint16(e)
			}
			return uint16(len(c.n.Endpoints))
		})
	})
	return out
}

// geo validates a Geographic profile. It reports unknown codes, codes that are mapped twice, and
// mappings that leave some clients without an answer.
func (c *checker) geo(p *Profile) {
	owner := map[GeoCode]EndpointName{}
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		if len(e.Geo) == 0 {
			c.add(p, e, "geoMapping", "", "the Geographic method requires at least one code for each endpoint")
		}
		for _, code := range e.Geo {
			if _, err := ParseGeoCode(string(code)); err != nil {
				c.add(p, e, "geoMapping", code, "%v", err)
			}
			if first, taken := owner[code]; taken && (!p.Residency || first == e.Name) {
				c.add(p, e, "geoMapping", code, "endpoint %q already has this code; a code can be mapped to only one endpoint", first)
			}
			owner[code] = e.Name
		}
	}
	if _, all := owner[World]; p.ConfinesByGeography() && !all && !p.NoMatchNoData && len(p.Endpoints) > 0 {
		mode := "strict"
		if p.Residency {
			mode = "residency"
		}
		c.add(p, nil, "geographic", mode, "clients that match no geoMapping would get no answer; "+
			"map %s to an endpoint, or set noMatch: nodata to allow this", World)
	}
}

// prepareMapping indexes the endpoints by geographic code.
func (n *profileNode) prepareMapping(slotTables) {
	if n.Residency {
		n.prepareTerritories()
		return
	}
	n.mapping = map[GeoCode]uint8{}
	var parts []string
	for e := range n.Endpoints {
		for _, code := range n.Endpoints[e].Geo {
			n.mapping[code] = uint8(e)
			parts = append(parts, fmt.Sprintf("%s=%d;", code, e))
		}
	}
	slices.Sort(parts)
	n.geoKey = strings.Join(parts, "")
}

// geoGroups returns the sets of endpoints that the Geographic method may rank equally. Without
// Residency, all endpoints form one set.
func (n *profileNode) geoGroups([][]LocationID) (groups [][]uint8) {
	if !n.Residency {
		return [][]uint8{n.all}
	}
	for i := range n.territories {
		groups = append(groups, n.territories[i].groups...)
	}
	return groups
}
