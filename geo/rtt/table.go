package rtt

import (
	"encoding/json"
	"iter"
	"net/netip"
	"slices"
	"time"

	"meridian/routing"
)

// MaxPreferred is the most locations that an entry ranks.
const MaxPreferred = 3

// Kind says where the times of an entry come from.
type Kind uint8

const (
	KindNetwork  Kind = iota // samples of the scope itself
	KindResolver             // the client networks behind the resolvers in a network
	KindBlock                // the networks in a larger block and in one area
	KindArea                 // the networks in an area
)

// Estimate is the measured round-trip time to a location.
type Estimate struct {
	Location routing.LocationName
	Ms       float64
	Samples  int       // that have not faded yet
	Networks int       // that the samples came from
	Updated  time.Time // of the newest sample
}

// Entry is what has been learned about a group of clients.
type Entry struct {
	Scope Scope
	Kind  Kind

	// Prefer lists the locations that rank first for these clients, the fastest
	// first. The other locations follow in the order of the less specific entries,
	// and finally by distance. It is empty if these clients only inherit.
	Prefer []routing.LocationName
	// Explore is the location that gets a small share of the answers so that it can
	// be measured. It is empty if none needs to be.
	Explore routing.LocationName

	Times   []Estimate
	Traffic float64 // recent samples per hour, counting those that were not kept
}

// Table is an immutable set of entries. A nil Table is empty.
type Table struct {
	entries []Entry
	byScope map[Scope][]int
}

// NewTable makes a table. A scope may have one entry of each kind.
func NewTable(entries []Entry) *Table {
	t := &Table{entries: entries, byScope: map[Scope][]int{}}
	for i, e := range entries {
		t.byScope[e.Scope] = append(t.byScope[e.Scope], i)
	}
	return t
}

// Len returns the number of entries.
func (t *Table) Len() int {
	if t == nil {
		return 0
	}
	return len(t.entries)
}

// All returns every entry.
func (t *Table) All() iter.Seq[Entry] {
	if t == nil {
		t = &Table{}
	}
	return slices.Values(t.entries)
}

// Boundaries returns each network at whose edges Route may change, once.
func (t *Table) Boundaries() iter.Seq[netip.Prefix] {
	return func(yield func(netip.Prefix) bool) {
		seen := map[netip.Prefix]bool{{}: true}
		for e := range t.All() {
			if !seen[e.Scope.Network] && !yield(e.Scope.Network) {
				return
			}
			seen[e.Scope.Network] = true
		}
	}
}

// Lookup returns the entries that cover a network in an area, the most specific
// first. The network may be the zero prefix.
func (t *Table) Lookup(network netip.Prefix, area Area) (entries []Entry) {
	if t == nil {
		return nil
	}
	add := func(s Scope) {
		for _, i := range t.byScope[s] {
			entries = append(entries, t.entries[i])
		}
	}
	for bits := network.Bits(); bits >= 0; bits-- {
		outer, _ := network.Addr().Prefix(bits) // the length is valid for the family
		add(Scope{Network: outer})
		if area != (Area{}) {
			add(Scope{Network: outer, Area: area})
		}
	}
	if area.Cell != 0 {
		add(Scope{Area: area})
	}
	for code := area.Code; code != ""; code = code.Parent() {
		add(Scope{Area: Area{Code: code}})
	}
	return entries
}

// Route is the effect of a table on some clients. Routes can be compared.
type Route struct {
	Prefer  [MaxPreferred]routing.LocationName // empty names at the end are unused
	Explore routing.LocationName
}

// Route combines the entries that Lookup returns.
func (t *Table) Route(network netip.Prefix, area Area) (r Route) {
	n := 0
	for i, e := range t.Lookup(network, area) {
		if i == 0 {
			r.Explore = e.Explore
		}
		for _, l := range e.Prefer {
			if n < MaxPreferred && !slices.Contains(r.Prefer[:n], l) {
				r.Prefer[n] = l
				n++
			}
		}
	}
	return r
}

// SameRoutes reports whether two tables are certain to route all clients alike.
func (t *Table) SameRoutes(other *Table) bool { return t == other }

// MarshalBinary encodes the table for the disk and for other nodes.
func (t *Table) MarshalBinary() ([]byte, error) { return json.Marshal(slices.Collect(t.All())) }

// ParseTable decodes what MarshalBinary returned.
func ParseTable(data []byte) (*Table, error) {
	var entries []Entry
	if err := json.Unmarshal(data, &entries); err != nil {
		return nil, err
	}
	return NewTable(entries), nil
}
