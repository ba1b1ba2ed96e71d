package routing

import (
	"math"
	"net/netip"
	"slices"
	"sort"
)

// Some resolvers pass on private client subnets, which say nothing about where the client is. Unless
// the plan gives such a subnet a position or lists it in the Subnet profile, the resolver's address
// is used instead (RFC 7871 §11.3). The subnet still selects the hash slot, and the scope still
// describes the subnet, because each resolver has its own cache.

func (t *ClientTable) isUnroutable(c ClassID) bool { return int(c) == t.unroutable }

// locate finds the client of k in the client table, once for each key.
func (s *Structure) locate(k *queryKey) {
	if k.located {
		return
	}
	k.located, k.tableBlock = true, s.clients.Find(k.addr)
	if k.class = s.clients.class[k.tableBlock]; s.locatesByResolver(k) {
		k.class = s.clients.class[s.clients.Find(k.resolver)]
	}
}

// locatesByResolver reports whether the resolver's position replaces that of the client subnet. k
// must have been located.
func (s *Structure) locatesByResolver(k *queryKey) bool {
	return s.clients.isUnroutable(s.clients.class[k.tableBlock]) && k.hasSubnet && k.resolver.IsValid()
}

// Position returns the address whose geographic and latency data apply to a query.
func (s *Structure) Position(q *Query) netip.Addr {
	var k queryKey
	k.set(q)
	if s.locate(&k); s.locatesByResolver(&k) {
		return k.resolver
	}
	return k.addr
}

// separateUnroutable gives the unroutable class an outcome of its own, so that no scope includes
// both its clients and others. That is unnecessary if all addresses have the same outcome.
func (t *ClientTable) separateUnroutable(outcomes []uint16) []uint16 {
	differs := func(c ClassID) bool { return outcomes[c] != outcomes[t.unroutable] }
	if t.unroutable < 0 || !slices.ContainsFunc(t.class, differs) {
		return outcomes
	}
	outcomes = slices.Clone(outcomes)
	outcomes[t.unroutable] = math.MaxUint16
	return outcomes
}

// stepByRange looks up k in the address ranges of the Subnet profile n.
func (s *Structure) stepByRange(n *profileNode, table *[2]ranges, k *queryKey) (option, uint8) {
	addr, resolverScope := s.rangeAddress(n, k)
	o, scope := table[familyOf(addr)].find(addrToUint128(addr))
	if resolverScope > 0 && scope > 0 {
		scope = resolverScope
	}
	return o, scope
}

// rangeAddress returns the address that the Subnet profile n matches against its ranges. If the
// resolver can affect the result for any of its clients, scope is the length of the prefix in which
// the result is the same. Otherwise it is 0.
//
// A resolver with a private address is never matched, because it shares an internal network with
// its clients, and the ranges may leave some of them out on purpose.
func (s *Structure) rangeAddress(n *profileNode, k *queryKey) (addr netip.Addr, scope uint8) {
	if !k.hasSubnet || !k.resolver.IsValid() {
		return k.addr, 0
	}
	if _, listed := n.findSpan(k.resolver); !listed || isPrivate(k.resolver) {
		return k.addr, 0
	}
	i, listed := n.findSpan(k.addr)
	if scope = n.spanScope(k.addr, i, listed); listed {
		return k.addr, scope
	}
	s.locate(k)
	if scope = max(scope, s.clients.bits[k.tableBlock]); s.locatesByResolver(k) {
		return k.resolver, scope
	}
	return k.addr, scope
}

// isPrivate reports whether a is in a network of RFC 1918, RFC 4193 or RFC 6598.
func isPrivate(a netip.Addr) bool {
	return a.IsPrivate() || netip.PrefixFrom(netip.AddrFrom4([4]byte{100, 64}), 10).Contains(a)
}

// findSpan returns the index of the first address range of n that does not end before a, and
// whether it contains a.
func (n *profileNode) findSpan(a netip.Addr) (i int, contains bool) {
	w, spans := addrToUint128(a), n.spans[familyOf(a)]
	i = sort.Search(len(spans), func(i int) bool { return !spans[i].last.less(w) })
	return i, i < len(spans) && !w.less(spans[i].first)
}

// spanScope returns the length of the shortest prefix of a that lies within one address range of n,
// or between two of them. i and contains are the results of findSpan.
func (n *profileNode) spanScope(a netip.Addr, i int, contains bool) uint8 {
	w, spans, one := addrToUint128(a), n.spans[familyOf(a)], uint128{0, 1}
	r, common := ranges{width: uint8(a.BitLen())}, 0
	if contains {
		common = max(r.commonPrefixLen(w, spans[i].first.sub(one)), r.commonPrefixLen(w, spans[i].last.add(one)))
		return uint8(min(max(common, 0)+1, a.BitLen()))
	}
	if i > 0 {
		common = r.commonPrefixLen(w, spans[i-1].last)
	}
	if i < len(spans) {
		common = max(common, r.commonPrefixLen(w, spans[i].first))
	}
	return uint8(common + 1)
}
