package routing

import (
	"fmt"
	"slices"
)

// subnet answers the endpoint whose range contains the client, else the
// fallback.
func (c *contest) subnet(k *key, t *Step) option {
	at := -1
	w, f := number(k.addr), familyOf(k.addr)
	for _, e := range c.n.everyone {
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

// forRange is the rule for clients mapped to endpoint e, -1 for those mapped to
// none: the endpoint or the fallback, whichever is of the higher tier; if they
// are equal, the endpoint.
func (c *contest) forRange(e int, t *Step) option {
	own, fallback := TierOff, c.n.fallback()
	if e >= 0 {
		own = c.endpoints[e].tier
	}
	rest := TierOff
	if len(fallback) > 0 {
		rest = c.top(fallback...)
	}
	switch {
	case own > TierOff && own >= rest:
		t.choose(uint8(e), "matches the client's address and is at least as healthy as the fallback")
		return c.option(uint8(e))
	case rest > TierOff:
		t.note("no available endpoint has a range that contains the client, so the fallback is used")
		return c.equal(fallback, rest)
	}
	t.note("no enabled endpoint has a range that contains the client, and there is no enabled fallback")
	return noMatch()
}

// subnetPick divides each family's address space into the largest ranges with
// equal outcome.
func (*publisher) subnetPick(c *contest) *pick {
	out := &pick{kind: pickByRange, ranges: &[2]ranges{}}
	for f := range out.ranges {
		r := &out.ranges[f]
		r.width = [2]uint8{32, 128}[f]
		next, open := word128{}, true
		for _, sp := range c.n.spans[f] {
			if next.less(sp.first) {
				r.add(next, c.forRange(-1, nil))
			}
			r.add(sp.first, c.forRange(int(sp.ordinal), nil))
			next = sp.last.add(word128{0, 1})
			open = next != word128{} && (f == int(IPv6) || next != pow2(32))
		}
		if open {
			r.add(next, c.forRange(-1, nil))
		}
	}
	if !slices.Equal(out.ranges[IPv4].options, out.ranges[IPv6].options) || len(out.ranges[IPv4].options) > 1 {
		out.ranges[IPv4].least, out.ranges[IPv6].least = 1, 1
	}
	return out
}

// ranges are consecutive ranges that cover a family's address space.
type ranges struct {
	width   uint8
	least   uint8 // scope: 0 only where both families are one range with one outcome
	start   []word128
	options []option
}

// add appends a range, or extends the last one if the outcome is the same.
func (r *ranges) add(start word128, o option) {
	if n := len(r.options); n > 0 && r.options[n-1] == o {
		return
	}
	r.start = append(r.start, start)
	r.options = append(r.options, o)
}

// find returns the outcome for an address and the length of the largest aligned
// prefix around it that lies in one range.
func (r *ranges) find(w word128) (option, uint8) {
	lo, hi := 1, len(r.start)
	for lo < hi {
		if mid := (lo + hi) / 2; w.less(r.start[mid]) {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	scope := int(r.least)
	if lo > 1 {
		scope = max(scope, 1+r.shared(w, r.start[lo-1].sub(word128{0, 1})))
	}
	if lo < len(r.start) {
		scope = max(scope, 1+r.shared(w, r.start[lo]))
	}
	return r.options[lo-1], uint8(scope)
}

// shared returns how many leading bits two different addresses share.
func (r *ranges) shared(a, b word128) int {
	return int(r.width) - word128{a.hi ^ b.hi, a.lo ^ b.lo}.bitLen()
}

// span is a range of clients mapped to an endpoint.
type span struct {
	first, last word128
	ordinal     uint8
}

// prepareSpans sorts the ranges of each family.
func (n *profileNode) prepareSpans(slotTables) {
	for e := range n.Endpoints {
		for _, r := range n.Endpoints[e].Subnets {
			f := familyOf(r.First)
			n.spans[f] = append(n.spans[f], span{number(r.First), number(r.Last), uint8(e)})
		}
	}
	for f := range n.spans {
		slices.SortFunc(n.spans[f], func(a, b span) int {
			if a.first.less(b.first) {
				return -1
			}
			return 1
		})
	}
}

// fallback lists the endpoints of a Subnet profile without a range of their own.
func (n *profileNode) fallback() []uint8 {
	var out []uint8
	for _, e := range n.everyone {
		if len(n.Endpoints[e].Subnets) == 0 {
			out = append(out, e)
		}
	}
	return out
}

// fallbacks lists the endpoints that share the clients outside all ranges.
func (n *profileNode) fallbacks([][]LocationID) [][]uint8 { return [][]uint8{n.fallback()} }

// ownedRange is a client range and the endpoint it is mapped to.
type ownedRange struct {
	AddrRange
	owner *Endpoint
}

// subnets refuses ranges that overlap, and plans that leave some clients
// without an answer.
func (c *checker) subnets(p *Profile) {
	all := c.ranges(p)
	slices.SortStableFunc(all, func(a, b ownedRange) int { return a.First.Compare(b.First) })
	for i := 1; i < len(all); i++ {
		a, b := all[i-1], all[i]
		if a.Contains(b.First) {
			c.add(p, b.owner, "subnets", fmt.Sprintf("%v-%v", b.First, b.Last), "overlaps %v-%v of endpoint %q", a.First, a.Last, a.owner.Name)
		}
		if b.Last.Compare(a.Last) < 0 && b.First.BitLen() == a.First.BitLen() {
			all[i] = a // keep the range that reaches furthest
		}
	}
	fallback := slices.ContainsFunc(p.Endpoints, func(e Endpoint) bool { return len(e.Subnets) == 0 })
	if len(p.Endpoints) > 0 && !fallback && !p.NoMatchNoData {
		c.add(p, nil, "endpoints", "", "clients outside every range would get no answer; leave one endpoint without subnets, or set noMatch: nodata to allow this")
	}
}

// ranges returns the valid ranges of a profile and refuses the others.
func (c *checker) ranges(p *Profile) []ownedRange {
	var all []ownedRange
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		for _, r := range e.Subnets {
			if !r.First.IsValid() || r.First.BitLen() != r.Last.BitLen() || r.Last.Less(r.First) {
				c.add(p, e, "subnets", fmt.Sprintf("%v-%v", r.First, r.Last), "first and last must be in the same address family, and first must not be greater than last")
				continue
			}
			all = append(all, ownedRange{r, e})
		}
	}
	return all
}
