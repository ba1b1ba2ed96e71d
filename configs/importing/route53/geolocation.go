package route53

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"meridian/routing"
)

// An area is a GeoCode in the hierarchy of Route 53, where Asia includes the Middle East.
const asia, middleEast routing.GeoCode = "GEO-AS", "GEO-ME"

// movedCountries returns the countries that Route 53 puts on a different continent than Meridian.
func movedCountries() map[routing.GeoCode]routing.GeoCode {
	return map[routing.GeoCode]routing.GeoCode{"TR": "GEO-EU", "TL": "GEO-AP", "UM": "GEO-AP", "GS": "GEO-AN", "TF": "GEO-AN"}
}

func (l *GeoLocation) area() (routing.GeoCode, error) {
	switch {
	case l.CountryCode == "*":
		return routing.World, nil
	case l.SubdivisionCode != "":
		return routing.ParseGeoCode(l.CountryCode + "-" + l.SubdivisionCode)
	case l.ContinentCode == "OC":
		return "GEO-AP", nil
	}
	return routing.ParseGeoCode(cmp.Or(l.CountryCode, "GEO-"+l.ContinentCode))
}

// dropUnknownSubdivisions leaves out the records for parts of a country that Meridian does not
// subdivide, such as Ukraine. They often block clients, so the import is incomplete without them.
func (g *Group) dropUnknownSubdivisions() {
	var kept []*RecordSet
	for _, s := range g.sets {
		l := s.GeoLocation
		if l == nil || l.SubdivisionCode == "" || !isUndivided(routing.GeoCode(l.CountryCode)) {
			kept = append(kept, s)
			continue
		}
		g.Approximate("Meridian cannot locate clients within %s, so they all get the same answer", l.CountryCode)
		g.lose(fmt.Sprintf("the record for %q", l.CountryCode+"-"+l.SubdivisionCode))
	}
	if kept != nil { // otherwise the group is refused for its codes
		g.sets = kept
	}
}

func isUndivided(country routing.GeoCode) bool {
	return country.Parent() != "" && routing.GeoChildren(country) == nil
}

// parentOf returns the area that encloses a code in Meridian's hierarchy.
func parentOf(code routing.GeoCode) routing.GeoCode {
	if parent := code.Parent(); parent != middleEast {
		return parent
	}
	return asia
}

// areaIndex holds the position of each area's record in its group.
type areaIndex map[routing.GeoCode]int

// matches returns the records that Route 53 tries for clients in an area, narrowest first.
func (x areaIndex) matches(area routing.GeoCode) (out []int) {
	for ; area != ""; area = cmp.Or(movedCountries()[area], parentOf(area)) {
		if i, found := x[area]; found {
			out = append(out, i)
		}
	}
	return out
}

// codes returns the geoMapping of each record.
func (x areaIndex) codes() [][]routing.GeoCode {
	owners, moved := maps.Clone(x), movedCountries()
	if i, found := x[asia]; found {
		owners[middleEast] = i
	}
	for country := range moved {
		switch want, got := x.matches(country), x.matches(parentOf(country)); {
		case slices.Equal(want, got):
		case len(want) > 0:
			owners[country] = want[0]
		default: // the country must get no answer, so its grouping is replaced by the other members
			delete(owners, country.Parent())
			for _, other := range routing.GeoChildren(country.Parent()) {
				if moved[other] == "" {
					owners[other] = x.matches(other)[0]
				}
			}
		}
	}
	out := make([][]routing.GeoCode, len(x))
	for _, code := range slices.Sorted(maps.Keys(owners)) {
		out[owners[code]] = append(out[owners[code]], code)
	}
	return out
}

// geolocation builds a strict Geographic profile. Such a profile ignores health, so a record that
// can fail becomes a Priority profile that continues with the records of the enclosing areas.
func (g *Group) geolocation(endpoints []endpoint) *profile {
	index := areaIndex{}
	for i, s := range g.sets {
		area, err := s.GeoLocation.area()
		if _, twice := index[area]; err != nil {
			g.Refuse("geolocation record %q: %v", s.SetIdentifier, err)
		} else if twice {
			g.Refuse("there are two geolocation records for %s", area)
		}
		index[area] = i
	}
	if g.unsupported() {
		return nil
	}
	var merged []endpoint
	position, codes := map[string]int{}, index.codes()
	for i, e := range index.withFallbacks(endpoints) {
		at, seen := position[e.key()]
		if !seen {
			at = len(merged)
			position[e.key()], merged = at, append(merged, e)
		}
		merged[at].codes = append(merged[at].codes, codes[i]...)
	}
	p := newProfile(routing.Geographic, merged...)
	p.noDefault = index.matches(routing.World) == nil
	return p
}

func (x areaIndex) withFallbacks(endpoints []endpoint) []endpoint {
	chains := map[int][]int{}
	for area, i := range x {
		if chain := x.matches(area); len(chain) > 1 && endpoints[i].summarize().probed {
			chains[i] = chain
			for _, broader := range chain[1:] { // shared, so that it is edited and disabled in one place
				endpoints[broader] = endpoints[broader].nested()
			}
		}
	}
	out := slices.Clone(endpoints)
	for i, chain := range chains {
		var choices []endpoint
		for _, j := range chain {
			choices = append(choices, endpoints[j])
		}
		out[i] = firstOf(endpoints[i].name, 1, choices...)
	}
	return out
}
