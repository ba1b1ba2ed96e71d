package election

import (
	"slices"
	"strings"

	"meridian/routing"
)

// Locations is a comparable set of locations: their sorted names, separated by spaces.
type Locations string

// LocationsOf returns a set. It leaves out empty names.
func LocationsOf(names ...routing.LocationName) (l Locations) {
	for _, name := range names {
		l = l.union(Locations(name))
	}
	return l
}

// List returns the sorted names.
func (l Locations) List() []string { return strings.Fields(string(l)) }

// Has reports whether a location is in the set.
func (l Locations) Has(name routing.LocationName) bool {
	return l != "" && slices.Contains(l.List(), string(name))
}

// only returns the location of a set that has exactly one, and otherwise "".
func (l Locations) only() routing.LocationName {
	if strings.Contains(string(l), " ") {
		return ""
	}
	return routing.LocationName(l)
}

func (l Locations) union(o Locations) Locations {
	if o == "" || o == l {
		return l
	}
	names := append(l.List(), o.List()...)
	slices.Sort(names)
	return Locations(strings.Join(slices.Compact(names), " "))
}

func (l Locations) minus(o Locations) Locations {
	if l == "" {
		return l
	}
	excluded := func(name string) bool { return o.Has(routing.LocationName(name)) }
	return Locations(strings.Join(slices.DeleteFunc(l.List(), excluded), " "))
}

func (l Locations) with(name routing.LocationName) Locations    { return l.union(Locations(name)) }
func (l Locations) without(name routing.LocationName) Locations { return l.minus(Locations(name)) }
