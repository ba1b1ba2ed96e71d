package geo

import (
	"math"
	"slices"

	"meridian/routing"
)

// fact is a geolocation record. It holds a geographic code and coordinates, and the source of each.
type fact struct {
	geo     routing.GeoCode // empty if unknown
	at      point
	located bool // true if the coordinates are known
	geoFrom source
	atFrom  source
}

// source identifies where geolocation data came from. It is an index into mergedLayers.sources.
type source uint16

// point holds coordinates in hundredths of a degree.
type point struct{ lat, lon int16 }

func pointOf(c Coordinates) point {
	return point{int16(math.Round(c.Latitude * 100)), int16(math.Round(c.Longitude * 100))}
}

func (p point) coordinates() Coordinates {
	return Coordinates{float64(p.lat) / 100, float64(p.lon) / 100}
}

// refine merges two geolocation records for the same addresses. The second takes precedence, but
// inherits missing details from the first unless the two contradict each other. For example, if the
// first says "US-WA" and the second says only "US", the result is "US-WA".
//
// As an exception, a record with coordinates never inherits a state from the built-in table,
// because the coordinates may lie in another state.
func refine(under, over fact) fact {
	out := over
	keepState := over.geo == under.geo.Parent() && (!over.located || under.geoFrom != builtInSource)
	if over.geo == "" || keepState {
		out.geo, out.geoFrom = under.geo, under.geoFrom
	}
	if !over.located && out.geo == under.geo {
		out.at, out.located, out.atFrom = under.at, under.located, under.atFrom
	}
	return out
}

// override replaces a geolocation record (under) with an operator's override (over). If the
// override has no geographic code, the record's code is kept.
func override(under, over fact) fact {
	if over.geo == "" {
		over.geo, over.geoFrom = under.geo, under.geoFrom
	}
	return over
}

// factList assigns IDs to distinct geolocation records. A record with neither a geographic code nor
// coordinates has ID 0.
type factList struct{ *interned[fact] }

func newFactList() factList { return factList{newInterned[fact]()} }

func (l factList) id(f fact) uint32 {
	if f.geo == "" && !f.located {
		return 0
	}
	return l.interned.id(f)
}

// merger returns a memoized function that merges two geolocation records by ID. The function adds
// rule(l.list[under], others[over]) to l and returns the resulting ID.
func (l factList) merger(others []fact, rule func(under, over fact) fact) func(under, over uint32) uint32 {
	done := make(map[uint64]uint32)
	return func(under, over uint32) uint32 {
		if over == 0 {
			return under
		}
		pair := uint64(under)<<32 | uint64(over)
		id, ok := done[pair]
		if !ok {
			id = l.id(rule(l.list[under], others[over]))
			done[pair] = id
		}
		return id
	}
}

// refiner is a faster version of merger(others, refine). Most records in a city database are
// complete and need nothing from earlier databases, so it skips merging them.
func (l factList) refiner(others []fact) func(under, over uint32) uint32 {
	const dependsOnUnder = math.MaxUint32
	merge := l.merger(others, refine)
	// results caches result(others[i]) at index i. 0 means that it has not been computed yet.
	results := make([]uint32, len(others))
	isLeaf := make(map[routing.GeoCode]bool)
	result := func(f fact) uint32 {
		leaf, known := isLeaf[f.geo]
		if !known {
			leaf = f.geo != "" && len(routing.GeoChildren(f.geo)) == 0
			isLeaf[f.geo] = leaf
		}
		if !leaf || !f.located {
			return dependsOnUnder
		}
		// Skip the check for duplicates, because the records of one database are already distinct.
		l.list = append(l.list, f)
		return uint32(len(l.list) - 1)
	}
	return func(under, over uint32) uint32 {
		if results[over] == 0 {
			results[over] = result(others[over])
		}
		if id := results[over]; id != dependsOnUnder {
			return id
		}
		return merge(under, over)
	}
}

// layer maps addresses to the geolocation records of one data source. ipv4 and ipv6 hold indexes
// into facts. facts[0] is the empty record.
type layer struct {
	ipv4, ipv6 steps
	facts      []fact
}

// mergedLayers maps addresses to geolocation records, combining the built-in table, the database
// files and the operator's overrides. It is immutable.
type mergedLayers struct {
	facts []fact
	// ipv4 and ipv6 map each address to the index of its record in facts.
	ipv4, ipv6 steps
	// sources holds the name of each data source. fact.geoFrom and fact.atFrom index into it.
	sources []string
}

// fold merges the databases in order, starting with the built-in table, and then applies the
// overrides.
func fold(sources []string, databases []*layer, overrides *layer) *mergedLayers {
	facts := newFactList()
	size := 0
	for _, l := range databases {
		size += len(l.facts)
	}
	facts.list = slices.Grow(facts.list, size)
	ipv4, ipv6 := steps{}.all(), steps{}.all()
	for _, l := range databases {
		merge := facts.refiner(l.facts)
		ipv4, ipv6 = patch(ipv4, l.ipv4, merge), patch(ipv6, l.ipv6, merge)
	}
	f := &mergedLayers{sources: sources, ipv4: stepsOf(withoutSpecial(ipv4, specialIPv4))}
	ipv6 = withSixToFour(withoutSpecial(ipv6, specialIPv6), majority(f.ipv4).all())

	merge := facts.merger(overrides.facts, override)
	if !overrides.ipv4.empty() {
		f.ipv4 = stepsOf(patch(f.ipv4.all(), overrides.ipv4, merge))
		ipv6 = patch(ipv6, stepsOf(withSixToFour(steps{}.all(), overrides.ipv4.all())), merge)
	}
	f.ipv6 = stepsOf(patch(ipv6, overrides.ipv6, merge))
	f.facts = facts.list
	return f
}

// interned assigns consecutive IDs to distinct values. The zero value of T has ID 0.
type interned[T comparable] struct {
	list []T
	ids  map[T]uint32
}

func newInterned[T comparable]() *interned[T] {
	l := &interned[T]{list: make([]T, 1), ids: map[T]uint32{}}
	l.ids[l.list[0]] = 0
	return l
}

func (l *interned[T]) id(v T) uint32 {
	id, ok := l.ids[v]
	if !ok {
		id = uint32(len(l.list))
		l.list = append(l.list, v)
		l.ids[v] = id
	}
	return id
}
