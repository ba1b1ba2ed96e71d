package routing

import (
	"cmp"
	"fmt"
	"slices"
)

// subnet chooses the endpoint whose address ranges contain the client. Endpoints without ranges
// serve as the fallback.
func (c *chooser) subnet(k *queryKey, t *Step) option {
	at := -1
	addr, _ := c.snapshot.rangeAddress(c.n, k)
	if addr != k.addr {
		t.note("no range contains the private or reserved client subnet, so the resolver %s is matched instead", addr)
	}
	w, f := addrToUint128(addr), familyOf(addr)
	for _, e := range c.n.all {
		t.remark(e, "address ranges: %d", len(c.n.Endpoints[e].Subnets))
	}
	for _, sp := range c.n.spans[f] {
		if !w.less(sp.first) && !sp.last.less(w) {
			at = int(sp.ordinal)
			t.remark(sp.ordinal, "one of its ranges contains the client")
		}
	}
	return c.forRange(at, t)
}

// forRange returns the routing result for clients in the address ranges of endpoint e. It chooses
// e, unless a fallback endpoint (one without ranges) is in a better availability tier. e is -1 for
// clients outside all ranges.
// With PartialFamilies, the answer is empty if neither e nor a fallback has the queried address family.
func (c *chooser) forRange(e int, t *Step) option {
	own, fallback := TierOff, c.n.fallback()
	if e >= 0 {
		own = c.endpoints[e].tier
	}
	rest := TierOff
	if len(fallback) > 0 {
		rest = c.topTier(fallback...)
	}
	switch {
	case own > TierOff && own >= rest:
		t.choose(uint8(e), "matches the client's address and is at least as healthy as the fallback")
		return c.option(uint8(e))
	case rest > TierOff:
		t.note("no available endpoint has a range that contains the client, so the fallback is used")
		return c.groupOption(fallback, rest)
	}
	t.note("no enabled endpoint has a range that contains the client, and there is no enabled fallback")
	return noMatch()
}

// subnetTable builds a table of address ranges. Adjacent ranges with the same outcome are merged.
func (*publisher) subnetTable(c *chooser) *lookupTable {
	out := &lookupTable{kind: tableByRange, ranges: &[2]ranges{}}
	for f := range out.ranges {
		r := &out.ranges[f]
		r.width = [2]uint8{32, 128}[f]
		next, open := uint128{}, true
		for _, sp := range c.n.spans[f] {
			if next.less(sp.first) {
				r.add(next, c.forRange(-1, nil))
			}
			r.add(sp.first, c.forRange(int(sp.ordinal), nil))
			next = sp.last.add(uint128{0, 1})
			open = next != uint128{} && (f == int(IPv6) || next != pow2(32))
		}
		if open {
			r.add(next, c.forRange(-1, nil))
		}
	}
	if !slices.Equal(out.ranges[IPv4].options, out.ranges[IPv6].options) || len(out.ranges[IPv4].options) > 1 {
		out.ranges[IPv4].minScope, out.ranges[IPv6].minScope = 1, 1
	}
	return out
}

// ranges maps every address of one family to a routing result. The addresses from start[i] up to,
// but not including, start[i+1] get options[i].
type ranges struct {
	width uint8
	// minScope is the shortest client subnet scope to return. It is 1 if the answer depends on the
	// client's address, because a scope of 0 lets resolvers reuse the answer for all clients.
	minScope uint8

	start   []uint128
	options []option
}

// add appends a range, or extends the last one if the outcome is the same.
func (r *ranges) add(start uint128, o option) {
	if n := len(r.options); n > 0 && r.options[n-1] == o {
		return
	}
	r.start = append(r.start, start)
	r.options = append(r.options, o)
}

// find returns the routing result for address w, and the client subnet scope for which it may be
// cached. The scope is the length of the shortest prefix of w that lies within one range.
func (r *ranges) find(w uint128) (option, uint8) {
	lo, hi := 1, len(r.start)
	for lo < hi {
		if mid := (lo + hi) / 2; w.less(r.start[mid]) {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	scope := int(r.minScope)
	if lo > 1 {
		scope = max(scope, 1+r.commonPrefixLen(w, r.start[lo-1].sub(uint128{0, 1})))
	}
	if lo < len(r.start) {
		scope = max(scope, 1+r.commonPrefixLen(w, r.start[lo]))
	}
	return r.options[lo-1], uint8(scope)
}

// commonPrefixLen returns how many leading bits two different addresses share.
func (r *ranges) commonPrefixLen(a, b uint128) int {
	return int(r.width) - uint128{a.hi ^ b.hi, a.lo ^ b.lo}.bitLen()
}

// span is an inclusive range of client addresses. ordinal is the index of the endpoint that serves
// them.
type span struct {
	first, last uint128
	ordinal     uint8
}

// prepareSpans collects the client address ranges of all endpoints in n.spans, sorted by address.
func (n *profileNode) prepareSpans(slotTables) {
	for e := range n.Endpoints {
		for _, r := range n.Endpoints[e].Subnets {
			f := familyOf(r.First)
			n.spans[f] = append(n.spans[f], span{addrToUint128(r.First), addrToUint128(r.Last), uint8(e)})
		}
	}
	for f := range n.spans {
		slices.SortFunc(n.spans[f], func(a, b span) int {
			return cmp.Or(cmp.Compare(a.first.hi, b.first.hi), cmp.Compare(a.first.lo, b.first.lo))
		})
	}
}

// fallback lists the endpoints of a Subnet profile that have no address ranges. They serve the
// clients that no other endpoint does.
func (n *profileNode) fallback() []uint8 {
	var out []uint8
	for _, e := range n.all {
		if len(n.Endpoints[e].Subnets) == 0 {
			out = append(out, e)
		}
	}
	return out
}

// fallbackGroups returns the fallback endpoints as a single group.
func (n *profileNode) fallbackGroups([][]LocationID) [][]uint8 { return [][]uint8{n.fallback()} }

// ownedRange is a client range and the endpoint it is mapped to.
type ownedRange struct {
	AddrRange
	owner *Endpoint
}

// subnets validates a Subnet profile. It reports address ranges that overlap, or that leave some
// clients without an answer.
func (c *checker) subnets(p *Profile) {
	all := c.ranges(p)
	slices.SortStableFunc(all, func(a, b ownedRange) int { return a.First.Compare(b.First) })
	for i := 1; i < len(all); i++ {
		a, b := all[i-1], all[i]
		if a.Contains(b.First) {
			c.add(p, b.owner, "subnets", fmt.Sprintf("%v-%v", b.First, b.Last), "overlaps %v-%v of endpoint %q", a.First, a.Last, a.owner.Name)
		}
		if b.Last.Compare(a.Last) < 0 && b.First.BitLen() == a.First.BitLen() {
			// a ends after b, so compare the next range with a.
			all[i] = a
		}
	}
	fallback := slices.ContainsFunc(p.Endpoints, func(e Endpoint) bool { return len(e.Subnets) == 0 })
	if len(p.Endpoints) > 0 && !fallback && !p.NoMatchNoData {
		c.add(p, nil, "endpoints", "", "clients outside every range would get no answer; "+
			"leave one endpoint without subnets, or set noMatch: nodata to allow this")
	}
}

// ranges returns the valid ranges of a profile, and adds an issue for each invalid one.
func (c *checker) ranges(p *Profile) []ownedRange {
	var all []ownedRange
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		for _, r := range e.Subnets {
			if !r.First.IsValid() || r.First.BitLen() != r.Last.BitLen() || r.Last.Less(r.First) {
				c.add(p, e, "subnets", fmt.Sprintf("%v-%v", r.First, r.Last),
					"first and last must be in the same address family, and first must not be greater than last")
				continue
			}
			all = append(all, ownedRange{r, e})
		}
	}
	return all
}
