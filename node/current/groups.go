package current

import (
	"slices"
	"sync"
	"weak"

	"meridian/routing"
)

// comparedGroup is a set of clients that share a class in each of two client tables.
type comparedGroup struct {
	client   routing.Client // the first client of the group
	before   routing.ClassID
	country  string  // according to the second table
	networks float64 // size in IPv4 /24 networks; an IPv6 block counts as one
}

// groupCache remembers the last result of comparedGroups. A plan change needs it
// several times, and most plans keep the client table.
type groupCache struct {
	mu     sync.Mutex
	tables [2]weak.Pointer[routing.ClientTable] // weak, because a replaced table is large
	groups []comparedGroup
}

// get returns comparedGroups(before, after). The caller must not change the result.
func (c *groupCache) get(before, after *routing.ClientTable) []comparedGroup {
	c.mu.Lock()
	defer c.mu.Unlock()
	if tables := [2]weak.Pointer[routing.ClientTable]{weak.Make(before), weak.Make(after)}; tables != c.tables {
		c.tables, c.groups = tables, comparedGroups(before, after)
	}
	return c.groups
}

// comparedGroups returns the groups of two tables, in address order. Both tables are
// needed, because a network that moves often joins a class that exists already.
func comparedGroups(before, after *routing.ClientTable) []comparedGroup {
	var out []comparedGroup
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
			out = append(out, comparedGroup{client: client, before: was, country: countryOf(after.Info(is).Geo)})
		}
		networks := 1.0
		if !at.IPv6 {
			networks = float64(int64(1)<<(32-at.Bits)) / 256
		}
		out[byClass[is][i]].networks += networks
	})
	return out
}

// percentOfClients returns the percentage of clients that are in the selected groups.
// All countries are weighted equally, however many groups they have. Within a country,
// groups are weighted by size.
func percentOfClients(groups []comparedGroup, selected func(routing.Client) bool) float64 {
	sizes := map[string]float64{}
	for _, g := range groups {
		sizes[g.country] += g.networks
	}
	sum := 0.0
	for _, g := range groups {
		if selected(g.client) {
			sum += g.networks / sizes[g.country]
		}
	}
	return 100 * sum / float64(len(sizes))
}
