package geo

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"net/netip"
)

// key is an IP address as a 128-bit integer. An IPv4 address uses the upper 32 bits, so that
// prefixes work the same way in both families. Keys of different families must be stored
// separately.
type key struct{ hi, lo uint64 }

// lastKey returns the highest key.
func lastKey() key { return key{^uint64(0), ^uint64(0)} }

func keyOf(a netip.Addr) key {
	if a.Is4() {
		b := a.As4()
		return key{hi: uint64(binary.BigEndian.Uint32(b[:])) << 32}
	}
	b := a.As16()
	return key{binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint64(b[8:])}
}

// keysOf returns the first and the last address of p. The host bits of p must be zero.
func keysOf(p netip.Prefix) (first, last key) {
	first = keyOf(p.Addr())
	host := hostBits(128 - p.Bits())
	return first, key{first.hi | host.hi, first.lo | host.lo}
}

// hostBits returns a key whose n lowest bits are set.
func hostBits(n int) key {
	if n >= 64 {
		return key{1<<(n-64) - 1, ^uint64(0)}
	}
	return key{0, 1<<n - 1}
}

func (k key) compare(l key) int {
	return cmp.Or(cmp.Compare(k.hi, l.hi), cmp.Compare(k.lo, l.lo))
}

func (k key) less(l key) bool { return k.hi < l.hi || k.hi == l.hi && k.lo < l.lo }

// next returns k+1, or false if that overflows.
func (k key) next() (key, bool) {
	lo, carry := bits.Add64(k.lo, 1, 0)
	return key{k.hi + carry, lo}, k != lastKey()
}

// previous returns k-1. k must not be zero.
func (k key) previous() key {
	lo, borrow := bits.Sub64(k.lo, 1, 0)
	return key{k.hi - borrow, lo}
}
