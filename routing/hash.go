package routing

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
)

// Clients are hashed by their /24 or /48 network. RFC 7871 §11.1 recommends these prefix lengths,
// and the large public resolvers send no longer ones.
const (
	blockBits4 = 24
	blockBits6 = 48
)

// Mix is a bijection that spreads every input bit over the whole word
// (the finalizer of SplitMix64).
func Mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// hashString computes FNV-1a and applies Mix. It must never change, because all name servers have
// to distribute clients in the same way.
func hashString(s string) uint64 {
	h := uint64(0xcbf29ce484222325)
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * 0x100000001b3
	}
	return Mix(h)
}

// blockOf returns a number that identifies the /24 or /48 containing a.
func blockOf(a netip.Addr) uint64 {
	if a.Is4() {
		b := a.As4()
		return uint64(binary.BigEndian.Uint32(b[:]) >> (32 - blockBits4))
	}
	b := a.As16()
	return binary.BigEndian.Uint64(b[:8])>>(64-blockBits6) | 1<<63
}

// blockBits returns the prefix length that blockOf uses for a.
func blockBits(a netip.Addr) uint8 {
	if a.Is4() {
		return blockBits4
	}
	return blockBits6
}

// reduceRange maps a uniformly distributed uint64 to the range [0, n).
func reduceRange(word uint64, n int) int {
	hi, _ := bits.Mul64(word, uint64(n))
	return int(hi)
}

// Salts derive independent hashes from the same random number or client network.
const (
	saltSlot = 0x736c6f74
	saltShed = 0x73686564
	saltRing = 0x72696e67

	// saltExplore is used to select the queries that are redirected to measure latency. It is
	// multiplied by Query.Draw rather than XORed, so that a Draw of 0 is never selected.
	saltExplore = 0x9e3779b97f4a7c15
)

// queryKey holds the properties of a query that its answer depends on.
type queryKey struct {
	class     ClassID
	addr      netip.Addr
	hasSubnet bool   // the query has an EDNS client subnet
	block     uint64 // the /24 or /48 that contains addr
	draw      uint64
	family    Family
	resolver  netip.Addr // Query.Resolver

	// tableBlock is the block of the ClientTable that contains addr. Snapshot.locate sets it, along
	// with class and located.
	tableBlock BlockID
	located    bool

	// steering restricts the result to locations that automatic steering may move clients to. Only
	// steeringKey sets it.
	steering bool
	// anyHealth includes the locations that are down. Only LastResorts sets it.
	anyHealth bool
	// explore is true if the query may be redirected to another location to measure latency.
	explore bool
	// explored is set once the query has actually been redirected.
	explored bool
	// diverges is true if a redirected query and a normal one would read different lookup tables,
	// and so might get different client subnet scopes.
	diverges bool
}

// set copies the properties of q into a zero key.
func (k *queryKey) set(q *Query) {
	k.addr, k.hasSubnet, k.resolver = q.Client.Addr, q.Client.Bits > 0, q.Resolver
	k.draw, k.family = q.Draw, q.Family
	if k.hasSubnet {
		k.block = blockOf(k.addr)
	}
}

// hash returns a pseudorandom number for the query. With a client subnet, it is the same for the
// whole /24 or /48. Otherwise it differs for each query.
func (k *queryKey) hash(seed, salt uint64) uint64 {
	if k.hasSubnet {
		return Mix(k.block ^ seed ^ salt<<20)
	}
	return Mix(k.draw ^ seed ^ salt<<20)
}

// slot hashes the query into one of the Slots buckets that are used to divide traffic.
func (k *queryKey) slot(seed, salt uint64) uint16 { return uint16(k.hash(seed, salt) >> 52) }
