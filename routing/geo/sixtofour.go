package geo

import (
	"encoding/binary"
	"net/netip"
)

// The IPv6 prefixes of 6to4 (RFC 3056) and Teredo (RFC 4380).
const (
	sixToFour = 0x2002     // 2002:V4ADDR::/48
	teredo    = 0x20010000 // 2001:0:SERVER:FLAGS:PORT:V4ADDR, with the bits of V4ADDR inverted
)

// withSixToFour returns ipv6 with the 6to4 range 2002::/16 replaced by the data of the embedded
// IPv4 addresses. An IPv4 prefix of length n becomes one of length 16+n, so ECS scopes remain
// correct.
func withSixToFour(ipv6, ipv4 stepIterator) stepIterator {
	return patch(ipv6, embed(ipv4), func(known, embedded uint32) uint32 {
		if embedded == 0 {
			return known
		}
		return embedded - 1
	})
}

// embed maps IPv4 address ranges to their 6to4 equivalents in 2002::/16. It adds 1 to each range's
// value, so that 0 can mark addresses outside 2002::/16.
func embed(ipv4 stepIterator) steps {
	var w stepWriter
	w.push(key{hi: sixToFour << 48}, 1)
	for s := range ipv4.each() {
		w.push(key{hi: sixToFour<<48 | s.start.hi>>16}, s.value+1)
	}
	w.push(key{hi: (sixToFour + 1) << 48}, 0)
	return w.close()
}

// majority returns a coarse copy of the IPv4 map s, in which each /16 has the value that is most
// common among its addresses. The copy is used to locate 6to4 clients. They are rare (RFC 7526),
// and an exact copy would double the size of the lookup table.
func majority(s steps) steps {
	var t tally
	var now step
	for s := range s.all().each() {
		if s.start != now.start {
			t.add(now.start.hi, s.start.previous().hi, now.value)
		}
		now = s
	}
	t.add(now.start.hi, lastKey().hi, now.value)
	t.close()
	return t.out.close()
}

// tally counts how many addresses of the current /16 have each value.
type tally struct {
	out   stepWriter
	block uint64
	// counts[v] is the number of addresses in the current /16 that have value v.
	counts []uint64
	// values lists the indexes at which counts is not zero.
	values []uint32
}

const blockShift = 64 - 16

// add records that the addresses in [first, last] have the given value. first and last hold IPv4
// addresses in their upper 32 bits. Ranges must be added in ascending order.
func (t *tally) add(first, last uint64, value uint32) {
	from, to := first>>blockShift, last>>blockShift
	if from == to {
		t.count(from, last-first+1, value)
		return
	}
	t.count(from, (from+1)<<blockShift-first, value)
	if from+1 < to {
		t.close()
		t.out.push(key{hi: (from + 1) << blockShift}, value)
	}
	t.count(to, last-to<<blockShift+1, value)
}

func (t *tally) count(block, n uint64, value uint32) {
	if block != t.block {
		t.close()
		t.block = block
	}
	if int(value) >= len(t.counts) {
		t.counts = append(t.counts, make([]uint64, int(value)+1)...)
	}
	if t.counts[value] == 0 {
		t.values = append(t.values, value)
	}
	t.counts[value] += n
}

// close writes the most frequent value of the current /16 to t.out, and resets the counts.
func (t *tally) close() {
	if len(t.values) > 0 {
		t.out.push(key{hi: t.block << blockShift}, t.winner())
		for _, value := range t.values {
			t.counts[value] = 0
		}
		t.values = t.values[:0]
	}
}

// winner returns the most frequent value. In a tie, it returns the smallest.
func (t *tally) winner() uint32 {
	var winner uint32
	var most uint64
	for _, value := range t.values {
		if n := t.counts[value]; n > most || n == most && value < winner {
			winner, most = value, n
		}
	}
	return winner
}

// Unwrap returns the IPv4 address inside an IPv4-mapped, 6to4 or Teredo address. From other
// addresses, it only removes the zone.
//
// Use it only for complete addresses, such as a resolver's. A client subnet is too short to include
// a Teredo client's address, and must be looked up unchanged to get the correct ECS scope.
func Unwrap(a netip.Addr) netip.Addr {
	a = a.Unmap().WithZone("")
	if !a.Is6() {
		return a
	}
	b := a.As16()
	switch {
	case binary.BigEndian.Uint16(b[:2]) == sixToFour:
		return netip.AddrFrom4([4]byte(b[2:6]))
	case binary.BigEndian.Uint32(b[:4]) == teredo:
		return netip.AddrFrom4([4]byte{^b[12], ^b[13], ^b[14], ^b[15]})
	}
	return a
}
