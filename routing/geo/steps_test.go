package geo

import (
	"encoding/binary"
	"iter"
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// drawPrefix returns a random prefix from a small set, so that prefixes are often nested or
// adjacent.
func drawPrefix(t *rapid.T, ipv4 bool) netip.Prefix {
	raw := make([]byte, 16)
	for i := range raw {
		raw[i] = rapid.SampledFrom([]byte{0, 0, 1, 255, 128}).Draw(t, "byte")
	}
	if ipv4 {
		return netip.PrefixFrom(netip.AddrFrom4([4]byte(raw)), rapid.IntRange(0, 32).Draw(t, "bits")).Masked()
	}
	return netip.PrefixFrom(netip.AddrFrom16([16]byte(raw)), rapid.IntRange(0, 128).Draw(t, "bits")).Masked()
}

// drawKey returns an address near the edges of prefixes, or any.
func drawKey(t *rapid.T, prefixes []netip.Prefix, ipv4 bool) key {
	if len(prefixes) == 0 || rapid.Bool().Draw(t, "any") {
		return keyOf(drawPrefix(t, ipv4).Addr())
	}
	first, last := keysOf(rapid.SampledFrom(prefixes).Draw(t, "prefix"))
	k := rapid.SampledFrom([]key{first, last, first.previous()}).Draw(t, "edge")
	if next, more := last.next(); more && rapid.Bool().Draw(t, "after") {
		k = next
	}
	if ipv4 {
		k.lo, k.hi = 0, k.hi>>32<<32
	}
	return k
}

// longest is the reference implementation for flatten. It returns the value of the longest prefix
// that contains k.
func longest(prefixes []netip.Prefix, k key) uint32 {
	var value uint32
	bits := -1
	for i, p := range prefixes {
		first, last := keysOf(p)
		if !k.less(first) && !last.less(k) && p.Bits() > bits {
			value, bits = uint32(i+1), p.Bits()
		}
	}
	return value
}

func prefixSteps(prefixes []netip.Prefix) steps {
	var areas []interval
	for i, p := range prefixes {
		first, last := keysOf(p)
		areas = append(areas, interval{first, last, uint32(i + 1)})
	}
	return flatten(areas, func(_, inner uint32) uint32 { return inner })
}

func drawPrefixes(t *rapid.T, ipv4 bool) []netip.Prefix {
	var out []netip.Prefix
	for range rapid.IntRange(0, 12).Draw(t, "prefixes") {
		if p := drawPrefix(t, ipv4); !slices.Contains(out, p) {
			out = append(out, p)
		}
	}
	return out
}

func TestFlattenIsLongestPrefixMatch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ipv4 := rapid.Bool().Draw(t, "ipv4")
		prefixes := drawPrefixes(t, ipv4)
		s := prefixSteps(prefixes)
		checkSteps(t, s)
		for range 20 {
			k := drawKey(t, prefixes, ipv4)
			if got := s.find(k); got != longest(prefixes, k) {
				t.Fatalf("at %x: got %d, want %d of %v", k, got, longest(prefixes, k), prefixes)
			}
		}
	})
}

// checkSteps checks the invariants of a step function.
func checkSteps(t *rapid.T, all steps) {
	s := listed(all)
	if len(s) > 0 && s[0].value == 0 {
		t.Fatalf("the first step is of value 0: %v", s)
	}
	for i := 1; i < len(s); i++ {
		if !s[i-1].start.less(s[i].start) || s[i-1].value == s[i].value {
			t.Fatalf("steps %d and %d: %v, %v", i-1, i, s[i-1], s[i])
		}
	}
}

func TestOverlayMergesEverywhere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b := drawPrefixes(t, false), drawPrefixes(t, false)
		under, over := prefixSteps(a), prefixSteps(b)
		out := stepsOf(overlay(under.all(), over.all(), func(u, o uint32) uint32 { return u*100 + o }))
		checkSteps(t, out)
		for range 20 {
			k := drawKey(t, append(slices.Clone(a), b...), false)
			if got, want := out.find(k), longest(a, k)*100+longest(b, k); got != want {
				t.Fatalf("at %x: got %d, want %d", k, got, want)
			}
		}
	})
}

// listed returns the steps in a list.
func listed(s steps) []step {
	return slices.Collect(s.all().each())
}

// TestStepsRoundTrip checks that steps can be read back from any position.
func TestStepsRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var want []step
		var w stepWriter
		at, value := key{}, uint32(0)
		for range rapid.IntRange(0, 3*chunkSteps).Draw(t, "steps") {
			bits := rapid.IntRange(0, 127).Draw(t, "bits")
			size := hostBits(bits)
			next := key{at.hi + size.hi, at.lo + size.lo}.clearLowBits(bits)
			if !at.less(next) {
				continue
			}
			at, value = next, value+rapid.SampledFrom([]uint32{1, 1, 200, 1 << 20}).Draw(t, "value")
			want = append(want, step{at, value})
			w.push(at, value)
		}
		s := w.close()
		if got := listed(s); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		for i, step := range want {
			if got := s.find(step.start); got != step.value {
				t.Fatalf("at step %d, %x: got %d, want %d", i, step.start, got, step.value)
			}
			if got := s.find(step.start.previous()); i > 0 && got != want[i-1].value {
				t.Fatalf("before step %d, %x: got %d, want %d", i, step.start, got, want[i-1].value)
			}
		}
	})
}

// TestStepWriter checks that a step replaces one with the same start, and is dropped if it does not
// change the value.
func TestStepWriter(t *testing.T) {
	at := func(hi uint64) key { return key{hi: hi} }
	for _, tt := range []struct {
		row        string
		push, want []step
	}{
		{"nothing", nil, nil},
		{"nothing is known at first", []step{{at(0), 0}, {at(1), 0}, {at(2), 1}}, []step{{at(2), 1}}},
		{"from the first key on", []step{{at(0), 1}}, []step{{at(0), 1}}},
		{"replaced", []step{{at(1), 1}, {at(1), 2}}, []step{{at(1), 2}}},
		{"replaced by what was before", []step{{at(1), 1}, {at(2), 2}, {at(2), 1}, {at(3), 3}}, []step{{at(1), 1}, {at(3), 3}}},
		{"the same again", []step{{at(1), 1}, {at(2), 1}}, []step{{at(1), 1}}},
	} {
		var w stepWriter
		for _, s := range tt.push {
			w.push(s.start, s.value)
		}
		if got := listed(w.close()); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.row, got, tt.want)
		}
	}
}

func TestBlocksAreTheFewest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ipv4 := rapid.Bool().Draw(t, "ipv4")
		prefixes := drawPrefixes(t, ipv4)
		s := prefixSteps(prefixes)
		class := func(v uint32) uint32 { return v % 3 }
		blocks := blocksOf(s, ipv4, class)
		checkBlocks(t, blocks)
		for range 20 {
			k := drawKey(t, prefixes, ipv4)
			want := routing.ClassID(longest(prefixes, k) % 3)
			if got := blockClass(blocks, k.prefix(0, ipv4).Addr()); got != want {
				t.Fatalf("at %x: got class %d, want %d", k, got, want)
			}
		}
	})
}

// blocksOf returns the blocks of a client table in which one family has the steps
// s, whose values must be below 100.
func blocksOf(s steps, ipv4 bool, class func(uint32) uint32) []routing.Block {
	classes := make([]routing.ClassID, 100)
	for value := range classes {
		classes[value] = routing.ClassID(class(uint32(value)))
	}
	runs4, runs6 := classRuns(s, classes, steps{}), classRuns(steps{}, nil, steps{})
	if !ipv4 {
		runs4, runs6 = runs6, runs4
	}
	table, err := routing.NewClientTableFromRuns(runs4, runs6, make([]routing.ClassInfo, len(classes)))
	if err != nil {
		panic(err)
	}
	return slices.Collect(knownBlocks(table))
}

// knownBlocks yields the blocks of a table, except those of class 0.
func knownBlocks(table *routing.ClientTable) iter.Seq[routing.Block] {
	return func(yield func(routing.Block) bool) {
		for b := range routing.BlockID(table.Len()) {
			if table.Class(b) != 0 && !yield(routing.Block{Prefix: table.Prefix(b), Class: table.Class(b)}) {
				return
			}
		}
	}
}

// table is clientTable with the result as a list of blocks.
func (f *mergedLayers) table(places []Place, latency *latencyIndex, learned *rtt.Table, most limits) (iter.Seq[routing.Block], *grouping, error) {
	table, group, err := f.clientTable(places, latency, learned, most)
	return knownBlocks(table), group, err
}

// blockClass is the class of the block around an address, 0 without one.
func blockClass(blocks []routing.Block, a netip.Addr) routing.ClassID {
	for _, b := range blocks {
		if b.Prefix.Contains(a) {
			return b.Class
		}
	}
	return 0
}

// checkBlocks checks that blocks are masked, sorted and disjoint, and that no two could be merged.
func checkBlocks(t interface{ Fatalf(string, ...any) }, blocks []routing.Block) {
	for i, b := range blocks {
		if b.Prefix != b.Prefix.Masked() || b.Class == 0 {
			t.Fatalf("block %d: %v", i, b)
		}
		if i == 0 {
			continue
		}
		before := blocks[i-1]
		if before.Prefix.Overlaps(b.Prefix) || before.Prefix.Addr().Compare(b.Prefix.Addr()) >= 0 {
			t.Fatalf("blocks %d and %d: %v, %v", i-1, i, before, b)
		}
		if before.Class == b.Class && siblings(before.Prefix, b.Prefix) {
			t.Fatalf("blocks %d and %d could be one: %v, %v", i-1, i, before, b)
		}
	}
}

// siblings reports whether two prefixes are the halves of one.
func siblings(a, b netip.Prefix) bool {
	if a.Bits() != b.Bits() || a.Bits() == 0 || a.Addr().Is4() != b.Addr().Is4() {
		return false
	}
	parent := netip.PrefixFrom(a.Addr(), a.Bits()-1).Masked()
	return parent.Contains(b.Addr())
}

func TestBlockOfAWholeFamily(t *testing.T) {
	for _, p := range []string{"0.0.0.0/0", "::/0", "255.255.255.255/32", "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff/128"} {
		blocks := blocksOf(prefixSteps([]netip.Prefix{prefix(p)}), prefix(p).Addr().Is4(), func(v uint32) uint32 { return v })
		if len(blocks) != 1 || blocks[0].Prefix != prefix(p) {
			t.Errorf("%s: got %v", p, blocks)
		}
	}
}

// bytes returns k in network byte order.
func (k key) bytes() (b [16]byte) {
	binary.BigEndian.PutUint64(b[:8], k.hi)
	binary.BigEndian.PutUint64(b[8:], k.lo)
	return b
}

// clearLowBits returns k with its n lowest bits set to 0.
func (k key) clearLowBits(n int) key {
	host := hostBits(n)
	return key{k.hi &^ host.hi, k.lo &^ host.lo}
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
