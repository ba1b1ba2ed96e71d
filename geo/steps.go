package geo

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"net/netip"
	"slices"
	"sort"
)

// key is an address as a number of 128 bits. IPv4 addresses use the upper 32,
// so that a prefix of either family is the key's leading bits. Each family has
// its own step functions.
type key struct{ hi, lo uint64 }

// lastKey returns the last key there is.
func lastKey() key { return key{^uint64(0), ^uint64(0)} }

// keyOf returns a's key.
func keyOf(a netip.Addr) key {
	if a.Is4() {
		b := a.As4()
		return key{hi: uint64(binary.BigEndian.Uint32(b[:])) << 32}
	}
	b := a.As16()
	return key{binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint64(b[8:])}
}

// keysOf returns the first and the last key of a masked prefix.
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
	switch {
	case k == l:
		return 0
	case k.less(l):
		return -1
	}
	return 1
}

func (k key) less(l key) bool { return k.hi < l.hi || k.hi == l.hi && k.lo < l.lo }

// next returns the key after k; false after the last.
func (k key) next() (key, bool) {
	lo, carry := bits.Add64(k.lo, 1, 0)
	return key{k.hi + carry, lo}, k != lastKey()
}

// previous returns the key before k, which must not be the first.
func (k key) previous() key {
	lo, borrow := bits.Sub64(k.lo, 1, 0)
	return key{k.hi - borrow, lo}
}

// bytes returns the octets of k, as in its address.
func (k key) bytes() (b [16]byte) {
	binary.BigEndian.PutUint64(b[:8], k.hi)
	binary.BigEndian.PutUint64(b[8:], k.lo)
	return b
}

// sameBytes returns how many leading bytes k and a later key l share.
func (k key) sameBytes(l key) int {
	if k.hi != l.hi {
		return bits.LeadingZeros64(k.hi^l.hi) / 8
	}
	return 8 + bits.LeadingZeros64(k.lo^l.lo)/8
}

// without returns k with its n lowest bits 0.
func (k key) without(n int) key {
	host := hostBits(n)
	return key{k.hi &^ host.hi, k.lo &^ host.lo}
}

// with returns k with an octet set at a place, counted from the lowest, where
// it must be 0.
func (k key) with(octet byte, place int) key {
	if place < 8 {
		return key{k.hi, k.lo | uint64(octet)<<(8*place)}
	}
	return key{k.hi | uint64(octet)<<(8*(place-8)), k.lo}
}

// trailingZeros returns how many of k's lowest bits are 0.
func (k key) trailingZeros() int {
	if k.lo != 0 {
		return bits.TrailingZeros64(k.lo)
	}
	return 64 + bits.TrailingZeros64(k.hi)
}

// prefix returns the prefix of n bits that begins at k.
func (k key) prefix(n int, ipv4 bool) netip.Prefix {
	if ipv4 {
		var b [4]byte
		binary.BigEndian.PutUint32(b[:], uint32(k.hi>>32))
		return netip.PrefixFrom(netip.AddrFrom4(b), n)
	}
	return netip.PrefixFrom(netip.AddrFrom16(k.bytes()), n)
}

// step begins a run of keys that share a value; it ends where the next begins.
type step struct {
	start key
	value uint32
}

// walk returns the steps of a step function one after the other, and false when
// there are no more.
type walk func() (step, bool)

// steps is a step function over the keys of one address family: sorted by
// start, neighbours with different values. Before the first step the value is
// 0, which means no data. It is made by stepWriter and immutable.
//
// Tables of the whole Internet have hundreds of thousands of steps and are kept
// as long as the node runs, so a step takes some 4 bytes here instead of 24:
// the bytes that its start shares with the one before are left out, and so are
// the zeros at its end.
type steps struct {
	data  []byte
	marks []mark
}

// mark is a place at which reading can begin: at every markEvery-th step.
type mark struct {
	start  key
	offset int // in data
}

const markEvery = 64

// all returns the steps from the first on.
func (s steps) all() walk { return s.from(0) }

// from returns the steps from a mark's on.
func (s steps) from(m int) walk {
	if m >= len(s.marks) {
		return func() (step, bool) { return step{}, false }
	}
	at, data := key{}, s.data[s.marks[m].offset:]
	return func() (step, bool) {
		if len(data) == 0 {
			return step{}, false
		}
		var value uint64
		at, data = nextKey(at, data)
		value, data = nextValue(data)
		return step{at, uint32(value)}, true
	}
}

// find returns the value at k.
func (s steps) find(k key) uint32 {
	var value uint32
	next := s.from(max(0, sort.Search(len(s.marks), func(i int) bool { return k.less(s.marks[i].start) })-1))
	for s, more := next(); more && !k.less(s.start); s, more = next() {
		value = s.value
	}
	return value
}

// run is a longest stretch of keys of one value.
type run struct {
	first, last key
	value       uint32
}

// runs yields the runs of the values mapped by value, except those of value 0.
func (s steps) runs(value func(uint32) uint32) iter.Seq[run] {
	return func(yield func(run) bool) {
		var open run // without its last key
		next := s.all()
		for s, more := next(); more; s, more = next() {
			v := value(s.value)
			if v == open.value {
				continue
			}
			if open.value != 0 && !yield(run{open.first, s.start.previous(), open.value}) {
				return
			}
			open = run{first: s.start, value: v}
		}
		if open.value != 0 {
			yield(run{open.first, lastKey(), open.value})
		}
	}
}

// stepWriter makes steps. The zero value is ready.
type stepWriter struct {
	out   steps
	n     int
	held  step   // not yet written: the next one may have the same start
	last  key    // start of the step written last
	value uint32 // its value
}

// push adds a step at start, which must not lie before the last one's. It
// replaces a last step with the same start.
func (w *stepWriter) push(start key, value uint32) {
	if start != w.held.start {
		w.flush()
		w.held.start = start
	}
	w.held.value = value
}

func (w *stepWriter) flush() {
	if w.held.value == w.value {
		return
	}
	same := w.last.sameBytes(w.held.start)
	if w.n%markEvery == 0 {
		w.out.marks = append(w.out.marks, mark{w.held.start, len(w.out.data)})
		same = 0 // it can be read without the ones before
	}
	w.out.data = appendKey(w.out.data, same, w.held.start)
	w.out.data = binary.AppendUvarint(w.out.data, uint64(w.held.value))
	w.last, w.value = w.held.start, w.held.value
	w.n++
}

// close returns the steps. The writer must not be used any more.
func (w *stepWriter) close() steps {
	w.flush()
	return steps{slices.Clone(w.out.data), slices.Clone(w.out.marks)} // copied, to free the spare capacity
}

// stepsOf returns the steps of a walk.
func stepsOf(next walk) steps {
	var w stepWriter
	for s, more := next(); more; s, more = next() {
		w.push(s.start, s.value)
	}
	return w.close()
}

// appendKey writes a key after one that shares its first same bytes, fewer than
// all: in one byte how many these are and how many follow, up to the last that
// is not 0; then those.
func appendKey(b []byte, same int, k key) []byte {
	octets := k.bytes()
	end := len(octets)
	for end > same+1 && octets[end-1] == 0 {
		end--
	}
	b = append(b, byte(same<<4|(end-same-1)))
	return append(b, octets[same:end]...)
}

// nextKey reads what appendKey wrote and returns the rest.
func nextKey(before key, b []byte) (key, []byte) {
	same, n := int(b[0]>>4), int(b[0]&15)+1
	k := before.without(128 - 8*same)
	for i, octet := range b[1 : 1+n] {
		k = k.with(octet, 15-same-i)
	}
	return k, b[1+n:]
}

func nextValue(b []byte) (uint64, []byte) {
	if b[0] < 0x80 {
		return uint64(b[0]), b[1:]
	}
	v, n := binary.Uvarint(b)
	return v, b[n:]
}
