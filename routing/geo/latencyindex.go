package geo

import (
	"cmp"
	"slices"

	"meridian/routing"
)

// latencyIndex is a LatencyTable that has been prepared for lookups by address and location ID.
type latencyIndex struct {
	// codes holds the round-trip times listed for each geographic code, sorted by location ID.
	codes map[routing.GeoCode][]measurement
	// sets holds one list of round-trip times per network. sets[0] is empty, and stands for
	// addresses that no listed network covers.
	sets [][]measurement
	// ipv4 and ipv6 map each address to an index into sets.
	ipv4, ipv6 steps
}

// indexLatency builds the index for t, which may be nil. It drops times to locations that are not
// in places.
func indexLatency(t *LatencyTable, places []Place) *latencyIndex {
	m := &latencyIndex{codes: make(map[routing.GeoCode][]measurement), sets: make([][]measurement, 1)}
	if t == nil {
		return m
	}
	ids := placeIDs(places)
	for code, to := range t.codes {
		m.codes[code] = to.resolve(ids)
	}
	var intervals familyIntervals
	for prefix, to := range t.networks {
		if set := to.resolve(ids); len(set) > 0 {
			intervals.add(prefix, m.add(set))
		}
	}
	inherit := func(outer, inner uint32) uint32 {
		if outer == 0 {
			return inner
		}
		return m.add(refineTimes(m.sets[outer], m.sets[inner]))
	}
	m.ipv4 = flatten(intervals.ipv4, inherit)
	m.ipv6 = m.overSixToFour(flatten(intervals.ipv6, inherit), inherit)
	return m
}

func placeIDs(places []Place) map[routing.LocationName]routing.LocationID {
	ids := make(map[routing.LocationName]routing.LocationID, len(places))
	for i, p := range places {
		ids[p.Name] = routing.LocationID(i)
	}
	return ids
}

// overSixToFour copies the times of IPv4 networks to their 6to4 addresses in ipv6. Times that ipv6
// already has take precedence.
func (m *latencyIndex) overSixToFour(ipv6 steps, inherit func(outer, inner uint32) uint32) steps {
	return stepsOf(overlay(withSixToFour(steps{}.all(), m.ipv4.all()), ipv6.all(), func(outer, inner uint32) uint32 {
		if inner == 0 {
			return outer
		}
		return inherit(outer, inner)
	}))
}

func (m *latencyIndex) add(set []measurement) uint32 {
	m.sets = append(m.sets, set)
	return uint32(len(m.sets) - 1)
}

// times returns a client's measurements, sorted by location. Measurements for the client's network,
// m.sets[set], take precedence. Gaps are filled from the geographic code and then from its parent
// codes.
func (m *latencyIndex) times(code routing.GeoCode, set uint32) []measurement {
	if len(m.codes) == 0 {
		return m.sets[set]
	}
	out := m.sets[set]
	for ; code != ""; code = code.Parent() {
		out = refineTimes(m.codes[code], out)
	}
	return out
}

// resolve converts t to a list sorted by location ID. Locations missing from ids are dropped.
func (t times) resolve(ids map[routing.LocationName]routing.LocationID) []measurement {
	var out []measurement
	for location, ms := range t {
		if id, ok := ids[location]; ok {
			out = append(out, measurement{id, ms})
		}
	}
	slices.SortFunc(out, func(a, b measurement) int { return cmp.Compare(a.place, b.place) })
	return out
}

// refineTimes merges two lists of round-trip times that are sorted by location ID. If both have a
// time for a location, the one in inner is used.
func refineTimes(outer, inner []measurement) []measurement {
	if len(outer) == 0 {
		return inner
	}
	out := make([]measurement, 0, len(outer)+len(inner))
	for len(outer) > 0 && len(inner) > 0 {
		switch {
		case outer[0].place < inner[0].place:
			out, outer = append(out, outer[0]), outer[1:]
		case outer[0].place == inner[0].place:
			outer = outer[1:]
		default:
			out, inner = append(out, inner[0]), inner[1:]
		}
	}
	return append(append(out, outer...), inner...)
}
