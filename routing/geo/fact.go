package geo

import (
	"math"
	"slices"

	"meridian/routing"
)

// fact is the known location of the addresses of a step, with its source.
type fact struct {
	geo     routing.GeoCode // "" unknown
	at      point
	located bool // at is set
	geoFrom source
	atFrom  source
}

// source is the position of a layer's name in folded.sources.
type source uint16

// point is a place in hundredths of degrees.
type point struct{ lat, lon int16 }

func pointOf(c Coordinates) point {
	return point{int16(math.Round(c.Latitude * 100)), int16(math.Round(c.Longitude * 100))}
}

func (p point) coordinates() Coordinates {
	return Coordinates{float64(p.lat) / 100, float64(p.lon) / 100}
}

// refine merges the data of a database, over, into what was known before,
// under. The later data wins, but a less specific code that agrees with a more
// specific one does not replace it, and coordinates are kept as long as their
// code is. A state from the built-in table is not kept if the database has its
// own coordinates, which may be in another state.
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

// override merges an operator's override, over, into what was known before,
// under: a code replaces everything, coordinates alone keep the code.
func override(under, over fact) fact {
	if over.geo == "" {
		over.geo, over.geoFrom = under.geo, under.geoFrom
	}
	return over
}

// factList numbers facts. Number 0 is for all empty facts.
type factList struct{ *interned[fact] }

func newFactList() factList { return factList{newInterned[fact]()} }

func (l factList) id(f fact) uint32 {
	if f.geo == "" && !f.located {
		return 0
	}
	return l.interned.id(f)
}

// merger returns a function that merges the fact l[under] with others[over] by
// a rule and returns the result's id in l. It computes each pair once.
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

// refiner returns the same function as merger with the rule refine, but is faster
// for city databases. Nearly all their facts have coordinates and a code without
// subdivisions, so they replace whatever is under them and need no lookup by pair.
func (l factList) refiner(others []fact) func(under, over uint32) uint32 {
	const dependsOnUnder = math.MaxUint32
	merge := l.merger(others, refine)
	results := make([]uint32, len(others)) // by over; 0 until it is first used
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
		l.list = append(l.list, f) // the facts of a layer differ from each other and from those of other layers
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

// layer is one source of facts. Its steps hold positions in facts, of which the
// first is the empty fact.
type layer struct {
	ipv4, ipv6 steps
	facts      []fact
}

// folded is all layers in one. It is immutable.
type folded struct {
	facts      []fact
	ipv4, ipv6 steps    // positions in facts
	sources    []string // names of the layers, by source
}

// fold merges databases over the embedded table, and overrides over these.
func fold(sources []string, databases []*layer, overrides *layer) *folded {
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
	f := &folded{sources: sources, ipv4: stepsOf(withoutSpecial(ipv4, specialIPv4))}
	ipv6 = tunnel(withoutSpecial(ipv6, specialIPv6), majority(f.ipv4).all())

	merge := facts.merger(overrides.facts, override)
	if !overrides.ipv4.empty() {
		f.ipv4 = stepsOf(patch(f.ipv4.all(), overrides.ipv4, merge))
		ipv6 = patch(ipv6, stepsOf(tunnel(steps{}.all(), overrides.ipv4.all())), merge)
	}
	f.ipv6 = stepsOf(patch(ipv6, overrides.ipv6, merge))
	f.facts = facts.list
	return f
}

// interned numbers different values in the order in which they come. The zero
// value of T is number 0.
type interned[T comparable] struct {
	list []T
	ids  map[T]uint32
}

func newInterned[T comparable]() *interned[T] { return newInternedFor[T](0) }

// newInternedFor reserves space for n values.
func newInternedFor[T comparable](n int) *interned[T] {
	l := &interned[T]{list: make([]T, 1, n+1), ids: make(map[T]uint32, n)}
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
