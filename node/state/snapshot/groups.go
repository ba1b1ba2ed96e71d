package snapshot

import (
	"slices"
	"strings"
	"sync"
	"weak"

	"meridian/routing"
)

// ComparedGroup is a set of clients that share a class in each of two client tables.
type ComparedGroup struct {
	Client   routing.Client // the first client of the group
	before   routing.ClassID
	Country  string  // according to the second table
	Networks float64 // size in IPv4 /24 networks; an IPv6 block counts as one
}

// groupCache remembers the last result of comparedGroups. A plan change needs it
// several times, and most plans keep the client table.
type groupCache struct {
	mu     sync.Mutex
	tables [2]weak.Pointer[routing.ClientTable] // weak, because a replaced table is large
	groups []ComparedGroup
}

// ComparedGroups returns the client groups of two tables. The caller must not change the result.
func (g *Generation) ComparedGroups(before, after *routing.ClientTable) []ComparedGroup {
	c := &g.Geo.groups
	c.mu.Lock()
	defer c.mu.Unlock()
	if tables := [2]weak.Pointer[routing.ClientTable]{weak.Make(before), weak.Make(after)}; tables != c.tables {
		c.tables, c.groups = tables, comparedGroups(before, after)
	}
	return c.groups
}

// comparedGroups returns the groups of two tables, in address order. Both tables are
// needed, because a network that moves often joins a class that exists already.
func comparedGroups(before, after *routing.ClientTable) []ComparedGroup {
	var out []ComparedGroup
	byClass := make([][]int, after.Classes()) // positions in out
	routing.Intersect(before, after, func(at routing.Intersection) {
		was, is := before.Class(at.A), after.Class(at.B)
		i := slices.IndexFunc(byClass[is], func(i int) bool { return out[i].before == was })
		if i < 0 {
			i, byClass[is] = len(byClass[is]), append(byClass[is], len(out))
			client := routing.Client{Addr: before.Prefix(at.A).Addr(), Bits: 24}
			if other := after.Prefix(at.B).Addr(); client.Addr.Less(other) {
				client.Addr = other
			}
			if at.IPv6 {
				client.Bits = 48
			}
			out = append(out, ComparedGroup{Client: client, before: was, Country: countryOf(after.Info(is).Geo)})
		}
		networks := 1.0
		if !at.IPv6 {
			networks = float64(int64(1)<<(32-at.Bits)) / 256
		}
		out[byClass[is][i]].Networks += networks
	})
	return out
}

// countryOf returns the country of a state, or the code of a country itself.
func countryOf(code routing.GeoCode) string {
	country, _, _ := strings.Cut(string(code), "-")
	return country
}
