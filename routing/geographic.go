package routing

import (
	"fmt"
	"slices"
	"strings"
)

// geographic answers the endpoint mapped to the most specific code of the
// client. Strict (Azure): among all enabled endpoints, those in a drill only if
// no other matches, and NODATA for clients without a match. Otherwise: among
// the candidates; if an endpoint is down, the next coarser match replaces it,
// and finally any candidate.
func (c *contest) geographic(k *key, t *Step) option {
	chain := c.snapshot.chains[c.snapshot.clients.Info(k.class).Geo]
	for e := range c.n.Endpoints {
		t.remark(uint8(e), "mapped to %v", c.n.Endpoints[e].Geo)
	}
	if c.n.Residency {
		return c.resident(chain, t)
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
	return c.equal(c.n.everyone, c.top())
}

// mappedOption returns the answer for the clients that are mapped to e. In a strict profile,
// it is empty if e lacks the queried family, so that dual-stack clients stay in their region.
func (c *contest) mappedOption(e uint8) option {
	if c.n.Strict && c.endpoints[e].skipped[c.family] {
		return noMatch()
	}
	return c.option(e)
}

// geoRounds are sets of endpoints to match one after the other.
type geoRounds [2]ordinals

func (c *contest) geoRounds() (r geoRounds) {
	if !c.n.Strict {
		r[0] = maskOf(c.candidates())
		return r
	}
	for _, e := range c.n.everyone {
		if c.endpoints[e].tier > TierOff {
			r[1].add(e)
		}
		if c.endpoints[e].tier == TierAvailable || c.endpoints[e].tier == TierDegraded {
			r[0].add(e)
		}
	}
	return r
}

// match returns the first endpoint of a round that a code of the chain, most
// specific first, is mapped to.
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

// geographicPick has an option for each endpoint, and one for clients without a
// match.
func (p *publisher) geographicPick(c *contest) *pick {
	if c.n.Residency {
		return p.residencyPick(c)
	}
	rest := noMatch()
	if !c.n.Strict {
		if rest = c.equal(c.n.everyone, c.top()); len(c.candidates()) == 1 {
			return fixedPick(rest)
		}
	}
	out := &pick{kind: pickByClass}
	for _, e := range c.n.everyone {
		out.options = append(out.options, c.mappedOption(e))
	}
	out.options = append(out.options, rest)
	rounds := c.geoRounds()
	key := slices.Concat([]byte{'G'}, maskKey(&rounds[0]), maskKey(&rounds[1]), []byte(c.n.geoKey))
	out.proj = p.intern(key, func() *projection {
		return p.next.project(func(info *ClassInfo) uint16 {
			if e, _, ok := rounds.match(p.next.chains[info.Geo], c.n.mapping); ok {
				return uint16(e)
			}
			return uint16(len(c.n.Endpoints))
		})
	})
	return out
}

// geo refuses unknown codes, codes mapped twice, and mappings that leave some
// clients without an answer.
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
		c.add(p, nil, "geographic", mode, "clients that match no geoMapping would get no answer; map %s to an endpoint, or set noMatch: nodata to allow this", World)
	}
}

// prepareMapping finds endpoints by code.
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

// geoGroups lists the groups of all territories, or else all endpoints as one group.
func (n *profileNode) geoGroups([][]LocationID) (groups [][]uint8) {
	if !n.Residency {
		return [][]uint8{n.everyone}
	}
	for i := range n.territories {
		groups = append(groups, n.territories[i].groups...)
	}
	return groups
}
