package main

import (
	"cmp"
	"maps"
	"slices"

	"meridian/routing/geo/internal/compact"
)

// merger joins adjacent networks in the same geographic area into address ranges. Gaps between
// networks become ranges with area 0 (unknown).
type merger struct {
	ranges []compact.Range
	// end is the first address after the most recently added network. It wraps to 0 at the end of
	// the address space.
	end uint64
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

// push appends a range, or extends the last range if it has the same area.
func push(ranges []compact.Range, start uint64, area uint16) []compact.Range {
	last := len(ranges) - 1
	if last < 0 && area == 0 || last >= 0 && ranges[last].Area == area {
		return ranges
	}
	return append(ranges, compact.Range{Start: start, Area: area})
}

// blockMerger joins networks into address ranges that consist of whole blocks, such as /24
// networks. A block that spans several geographic areas is assigned to the area with the most
// addresses in it.
type blockMerger struct {
	bits  int // the prefix length of a block
	whole merger
	block uint64 // first address of the current block
	// shares holds the amount of address space that each area has in the current block.
	shares map[uint16]uint64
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

// flush assigns the pending block, if any, to the area that has the most addresses in it.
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
