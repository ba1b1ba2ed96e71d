package forecast

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"net/netip"
	"slices"

	"meridian/routing"
)

// Clients is a group of clients that send the same query.
type Clients struct {
	// Profile is the profile that the clients query. It is empty if they represent all profiles.
	Profile routing.ProfileName
	Client  routing.Client
	// Weight is the size of the group, as a number of DNS queries or an estimated number of people.
	Weight float64
}

// Thin reduces a list to a representative sample of at most n entries. Entries are selected in
// proportion to their weight, and the total weight is preserved.
func Thin(all []Clients, n int) []Clients {
	if len(all) <= n {
		return all
	}
	step := totalWeight(all) / float64(n)
	out := make([]Clients, 0, n)
	passed, next := 0.0, step/2
	for _, c := range all {
		passed += c.Weight
		if next >= passed {
			continue
		}
		c.Weight = 0
		for ; next < passed && len(out) < n; next += step {
			c.Weight += step
		}
		out = append(out, c)
	}
	return out
}

func totalWeight(all []Clients) (sum float64) {
	for i := range all {
		sum += all[i].Weight
	}
	return sum
}

// Merged combines duplicate entries by adding their weights, and sorts the result by profile and
// network.
func Merged(all []Clients) []Clients {
	type identity struct {
		profile routing.ProfileName
		client  routing.Client
	}
	sums := map[identity]float64{}
	for _, c := range all {
		sums[identity{c.Profile, c.Client}] += c.Weight
	}
	out := make([]Clients, 0, len(sums))
	for _, id := range slices.SortedFunc(maps.Keys(sums), func(a, b identity) int {
		return cmp.Or(cmp.Compare(a.profile, b.profile), a.client.Addr.Compare(b.client.Addr), cmp.Compare(a.client.Bits, b.client.Bits))
	}) {
		out = append(out, Clients{id.profile, id.client, sums[id]})
	}
	return out
}

// samplesPerCountry is the minimum number of addresses that represent a country's clients.
const samplesPerCountry = 16

// Population builds an estimated list of clients from the number of people in each country. It
// spreads those people evenly over the IPv4 addresses that t assigns to the country. The returned
// clients send no EDNS client subnet.
func Population(t *routing.ClientTable, people map[routing.GeoCode]float64) []Clients {
	classes := populatedClasses(t, people)
	var out []Clients
	eachIPv4Block(t, func(class routing.ClassID, first netip.Addr, size float64) {
		c := &classes[class]
		for ; c.placed < c.samples; c.placed++ {
			next := (c.placed + 0.5) * c.size / c.samples
			if next >= c.visited+size {
				break
			}
			out = append(out, Clients{Client: routing.Client{Addr: addOffset(first, uint32(next-c.visited))}, Weight: c.people / c.samples})
		}
		c.visited += size
	})
	return out
}

// populatedClass holds the estimated population of one client class. A class is a group of networks
// with the same geographic area and the same nearest locations (see routing.ClassInfo).
type populatedClass struct {
	country routing.GeoCode
	people  float64
	// size is the number of IPv4 addresses in the class. visited is how many of them Population has
	// iterated over so far.
	size, visited float64
	// samples is the number of addresses to pick as representatives of the class. placed is how
	// many have been picked so far.
	samples, placed float64
}

// populatedClasses divides the people of each country among the groups of networks (classes) that t
// has for the country, in proportion to their IPv4 addresses. The result is indexed by
// routing.ClassID.
func populatedClasses(t *routing.ClientTable, people map[routing.GeoCode]float64) []populatedClass {
	classes := make([]populatedClass, t.Classes())
	eachIPv4Block(t, func(class routing.ClassID, _ netip.Addr, size float64) { classes[class].size += size })
	sizes := map[routing.GeoCode]float64{}
	for i := range classes {
		code := t.Info(routing.ClassID(i)).Geo
		for len(code) > len("US") && people[code] == 0 && code.Parent() != "" {
			code = code.Parent()
		}
		classes[i].country = code
		sizes[code] += classes[i].size
	}
	for i := range classes {
		if c := &classes[i]; c.size > 0 && people[c.country] > 0 {
			share := c.size / sizes[c.country]
			c.people, c.samples = share*people[c.country], math.Ceil(share*samplesPerCountry)
		}
	}
	return classes
}

func eachIPv4Block(t *routing.ClientTable, visit func(class routing.ClassID, first netip.Addr, size float64)) {
	for b := range routing.BlockID(t.Len()) {
		p := t.Prefix(b)
		if !p.Addr().Is4() { // all remaining blocks are IPv6
			return
		}
		visit(t.Class(b), p.Addr(), float64(uint64(1)<<(32-p.Bits())))
	}
}

// addOffset returns the n-th IPv4 address after a.
func addOffset(a netip.Addr, n uint32) netip.Addr {
	b := a.As4()
	binary.BigEndian.PutUint32(b[:], binary.BigEndian.Uint32(b[:])+n)
	return netip.AddrFrom4(b)
}
