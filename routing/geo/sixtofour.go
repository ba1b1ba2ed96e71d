package geo

import (
	"encoding/binary"
	"net/netip"
)

// The prefixes of RFC 3056 and RFC 4380.
const (
	sixToFour = 0x2002     // 2002:V4ADDR::/48
	teredo    = 0x20010000 // 2001:0:SERVER:FLAGS:PORT:V4ADDR, the last inverted
)

// tunnel returns ipv6 with 2002::/16 replaced by the data that ipv4 has for the
// addresses embedded there. A network of n bits becomes one of 16+n, so that
// the ECS scope of an answer is right.
func tunnel(ipv6, ipv4 walk) walk {
	return patch(ipv6, embed(ipv4), func(known, embedded uint32) uint32 {
		if embedded == 0 {
			return known
		}
		return embedded - 1
	})
}

// embed returns the data of ipv4 as steps of 2002::/16. Their values are one
// higher, because 0 stands for everything outside.
func embed(ipv4 walk) steps {
	var w stepWriter
	w.push(key{hi: sixToFour << 48}, 1)
	for s := range ipv4.each() {
		w.push(key{hi: sixToFour<<48 | s.start.hi>>16}, s.value+1)
	}
	w.push(key{hi: (sixToFour + 1) << 48}, 0)
	return w.close()
}

// majority returns the step function in which every block of 16 bits has the
// value of most of its keys in s. 6to4 is hardly used any more (RFC 7526): this
// keeps it from doubling the client table.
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

// tally counts the keys of one block of 16 bits by their value.
type tally struct {
	out    stepWriter
	block  uint64
	counts []uint64 // by value
	values []uint32 // those that were counted in this block
}

const blockShift = 64 - 16

// add counts the keys from first to last, by their upper halves; it must be
// called in order.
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

// close ends the block: most keys win, the smaller value if there are as many.
func (t *tally) close() {
	if len(t.values) > 0 {
		t.out.push(key{hi: t.block << blockShift}, t.winner())
		for _, value := range t.values {
			t.counts[value] = 0
		}
		t.values = t.values[:0]
	}
}

// winner returns the most frequent value, the least of them if there are
// several.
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

// Unwrap returns the IPv4 address inside an IPv4-mapped, 6to4 or Teredo
// address, and any other address unchanged, without zone. It is for whole
// addresses, such as a resolver's: a client subnet never contains a whole
// Teredo client and must be looked up as it was sent, so that its scope is
// right.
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
