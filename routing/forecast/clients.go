package forecast

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"

	"meridian/routing"
)

// Clients are clients that send the same query.
type Clients struct {
	Profile routing.ProfileName // that they ask for; empty: any
	Client  routing.Client
	Weight  float64 // queries, or people
}

// Thin returns at most n clients that stand for all: each with the same chance
// for each of its queries, and the same sum of weights.
func Thin(all []Clients, n int) []Clients {
	if len(all) <= n {
		return all
	}
	step := weigh(all) / float64(n)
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

func weigh(all []Clients) (sum float64) {
	for i := range all {
		sum += all[i].Weight
	}
	return sum
}

// Merged adds up equal clients, and sorts them by profile and network.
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

// pointsEach is the least number of networks that stand for the clients of a country.
const pointsEach = 16

// Population returns clients for a number of people in each country. They are
// spread evenly over the IPv4 addresses that a client table has there, and ask
// by way of resolvers that send no client subnet. Every class of the table gets
// exactly its share of them.
func Population(t *routing.ClientTable, people map[routing.GeoCode]float64) []Clients {
	classes := populatedClasses(t, people)
	var out []Clients
	eachIPv4Block(t, func(class routing.ClassID, first netip.Addr, size float64) {
		c := &classes[class]
		for ; c.placed < c.points; c.placed++ {
			next := (c.placed + 0.5) * c.size / c.points
			if next >= c.passed+size {
				break
			}
			out = append(out, Clients{Client: routing.Client{Addr: plus(first, uint32(next-c.passed))}, Weight: c.people / c.points})
		}
		c.passed += size
	})
	return out
}

// populatedClass is the part of a country that one class of a client table covers.
type populatedClass struct {
	country        routing.GeoCode
	people         float64
	size, passed   float64 // its IPv4 addresses, and those that have been visited
	points, placed float64 // the networks that stand for it, and those that have been chosen
}

// populatedClasses divides the people of each country among its classes.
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
			c.people, c.points = share*people[c.country], math.Ceil(share*pointsEach)
		}
	}
	return classes
}

func eachIPv4Block(t *routing.ClientTable, visit func(class routing.ClassID, first netip.Addr, size float64)) {
	for b := range routing.BlockID(t.Len()) {
		p := t.Prefix(b)
		if !p.Addr().Is4() { // they come first
			return
		}
		visit(t.Class(b), p.Addr(), float64(uint64(1)<<(32-p.Bits())))
	}
}

// plus returns the n-th IPv4 address after a.
func plus(a netip.Addr, n uint32) netip.Addr {
	b := a.As4()
	n += uint32(b[0])<<24 | uint32(b[1])<<16 | uint32(b[2])<<8 | uint32(b[3])
	return netip.AddrFrom4([4]byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)})
}
