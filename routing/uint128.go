package routing

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
)

// uint128 holds an IP address as an integer.
type uint128 struct{ hi, lo uint64 }

func (w uint128) less(v uint128) bool { return w.hi < v.hi || w.hi == v.hi && w.lo < v.lo }

// sub returns w−v, modulo 2^128.
func (w uint128) sub(v uint128) uint128 {
	lo, borrow := bits.Sub64(w.lo, v.lo, 0)
	hi, _ := bits.Sub64(w.hi, v.hi, borrow)
	return uint128{hi, lo}
}

// add returns w+v, modulo 2^128.
func (w uint128) add(v uint128) uint128 {
	lo, carry := bits.Add64(w.lo, v.lo, 0)
	hi, _ := bits.Add64(w.hi, v.hi, carry)
	return uint128{hi, lo}
}

// pow2 returns 2^n, which wraps to 0 for n = 128.
func pow2(n int) uint128 {
	switch {
	case n < 64:
		return uint128{0, 1 << n}
	case n < 128:
		return uint128{1 << (n - 64), 0}
	}
	return uint128{}
}

func (w uint128) trailingZeros() int {
	if w.lo != 0 {
		return bits.TrailingZeros64(w.lo)
	}
	return 64 + bits.TrailingZeros64(w.hi)
}

func (w uint128) bitLen() int {
	if w.hi != 0 {
		return 64 + bits.Len64(w.hi)
	}
	return bits.Len64(w.lo)
}

// addrToUint128 converts an address to an integer. An IPv4 address uses the low 32 bits.
func addrToUint128(a netip.Addr) uint128 {
	if a.Is4() {
		b := a.As4()
		return uint128{0, uint64(binary.BigEndian.Uint32(b[:]))}
	}
	b := a.As16()
	return uint128{binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint64(b[8:])}
}

// uint128List is a sorted list of IPv6 addresses. Few networks are smaller than a /64, so the low
// 64 bits are stored only if needed.
type uint128List struct {
	hi []uint64
	lo []uint64 // nil if the low 64 bits of all addresses are 0
}

// newUint128List returns a list with room for n addresses. It stores their low 64 bits only if
// lower is true.
func newUint128List(n int, lower bool) uint128List {
	w := uint128List{hi: make([]uint64, 0, n)}
	if lower {
		w.lo = make([]uint64, 0, n)
	}
	return w
}

func (w *uint128List) append(v uint128) {
	w.hi = append(w.hi, v.hi)
	if w.lo != nil {
		w.lo = append(w.lo, v.lo)
	}
}

func (w *uint128List) at(i int) uint128 {
	if w.lo == nil {
		return uint128{w.hi[i], 0}
	}
	return uint128{w.hi[i], w.lo[i]}
}

// after returns the first index in [lo, hi) whose address is greater than v, or hi if there is
// none.
func (w *uint128List) after(v uint128, lo, hi uint32) uint32 {
	for lo < hi {
		mid := (lo + hi) >> 1
		if !v.less(w.at(int(mid))) {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}
