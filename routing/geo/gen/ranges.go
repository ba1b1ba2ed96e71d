package main

import (
	"cmp"
	"maps"
	"slices"

	"meridian/routing/geo/internal/compact"
)

// merger joins networks into ranges, with ranges without an area between them.
type merger struct {
	ranges []compact.Range
	end    uint64 // where the last network ended; 0 also after the last address
}

func (m *merger) add(start uint64, bits int, area uint16) {
	if len(m.ranges) > 0 && start != m.end {
		m.ranges = push(m.ranges, m.end, 0)
	}
	m.ranges = push(m.ranges, start, area)
	m.end = start + 1<<(64-bits)
}

func (m *merger) close() []compact.Range {
	if len(m.ranges) > 0 && m.end != 0 {
		m.ranges = push(m.ranges, m.end, 0)
	}
	return m.ranges
}

// push appends a range unless it has the same area as the last one, which
// then includes it.
func push(ranges []compact.Range, start uint64, area uint16) []compact.Range {
	last := len(ranges) - 1
	if last < 0 && area == 0 || last >= 0 && ranges[last].Area == area {
		return ranges
	}
	return append(ranges, compact.Range{Start: start, Area: area})
}

// fillGaps gives unrouted space a country, which makes the table a third
// smaller: between two ranges of one country if it is no larger than a prefix
// of between bits, and within a prefix of inside bits, which one registry
// assigned to one holder, the country of the range before it or else after it.
func fillGaps(ranges []compact.Range, between, inside int) []compact.Range {
	var out []compact.Range
	for i, r := range ranges {
		if r.Area != 0 || i == 0 || i+1 == len(ranges) {
			out = push(out, r.Start, r.Area)
			continue
		}
		before, next := ranges[i-1], ranges[i+1]
		if before.Area == next.Area && next.Start-r.Start <= 1<<(64-between) {
			continue
		}
		out = fillGap(out, r.Start, next, 1<<(64-inside))
	}
	return out
}

// fillGap covers the gap from start to next: the rest of the block in which it
// begins gets the country of the range before it, the part of the block in
// which it ends that of next, and the space between has no country.
func fillGap(out []compact.Range, start uint64, next compact.Range, block uint64) []compact.Range {
	first := (start + block - 1) &^ (block - 1)
	last := next.Start &^ (block - 1)
	if first >= next.Start {
		return out
	}
	if first < last {
		out = push(out, first, 0)
	}
	return push(out, last, next.Area)
}

// blockMerger is a merger whose ranges consist of whole blocks, such as /24
// networks. A block that is divided among areas gets the one with the most
// addresses.
type blockMerger struct {
	bits   int // the prefix length of a block
	whole  merger
	block  uint64            // the start of the divided block that is being read
	shares map[uint16]uint64 // its addresses so far, by area
}

func newBlockMerger(bits int) *blockMerger {
	return &blockMerger{bits: bits, shares: make(map[uint16]uint64)}
}

func (m *blockMerger) add(start uint64, bits int, area uint16) {
	if block := start &^ (1<<(64-m.bits) - 1); block != m.block {
		m.flush()
		m.block = block
	}
	if bits <= m.bits {
		m.whole.add(start, bits, area)
	} else {
		m.shares[area] += 1 << (64 - bits)
	}
}

// flush adds the divided block, if there is one.
func (m *blockMerger) flush() {
	if len(m.shares) == 0 {
		return
	}
	largest := slices.MaxFunc(slices.Sorted(maps.Keys(m.shares)), func(a, b uint16) int { return cmp.Compare(m.shares[a], m.shares[b]) })
	m.whole.add(m.block, m.bits, largest)
	clear(m.shares)
}

func (m *blockMerger) close() []compact.Range {
	m.flush()
	return m.whole.close()
}
