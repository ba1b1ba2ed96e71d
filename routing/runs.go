package routing

import (
	"fmt"
	"iter"
	"math/bits"
)

// Run is a range of IP addresses whose clients share one ClassInfo. The range ends where the next
// Run starts.
type Run struct {
	// Hi and Lo are the upper and lower 64 bits of the range's first address. An IPv4 address is
	// stored in the upper 32 bits of Hi.
	Hi, Lo uint64

	Class ClassID
}

// NewClientTableFromRuns builds a table from address ranges, using as few CIDR blocks as possible.
// The iterators yield the ranges in batches, and must be sorted by address. Addresses before the
// first range get class 0, the class of unknown clients.
//
// A city-level geolocation database has millions of blocks, so it iterates over the ranges twice
// to allocate the exact size. The table retains the classes slice.
func NewClientTableFromRuns(ipv4, ipv6 iter.Seq[[]Run], classes []ClassInfo) (*ClientTable, error) {
	count4, _, err := countBlocks(ipv4, 32, len(classes))
	if err != nil {
		return nil, err
	}
	count6, long, err := countBlocks(ipv6, 128, len(classes))
	if err != nil {
		return nil, err
	}
	t, err := emptyClientTable(classes, count4, count6, long)
	if err != nil {
		return nil, err
	}
	t.appendRuns(ipv4, 32)
	t.appendRuns(ipv6, 128)
	t.index()
	return t, nil
}

// countBlocks validates address ranges and returns the number of CIDR blocks needed to cover them.
// width is the address length in bits. long is true if any prefix is longer than /64.
func countBlocks(runs iter.Seq[[]Run], width, classes int) (count int, long bool, err error) {
	// start is the first address of the range being counted. least is the address of the previous
	// Run, and is used to check that the input is sorted.
	var start, least uint128
	var class ClassID
	for batch := range runs {
		for _, r := range batch {
			at := uint128{r.Hi, r.Lo}
			if at.less(least) || int(r.Class) >= classes || width == 32 && r.Hi<<32|r.Lo != 0 {
				return 0, false, fmt.Errorf("client table: run at %016x%016x of class %d: must be in order, start at an address of %d bits and have a class below %d",
					r.Hi, r.Lo, r.Class, width, classes)
			}
			least = at
			if r.Class == class {
				continue
			}
			if at != start {
				count += blocksBetween(start, at)
			}
			start, class, long = at, r.Class, long || r.Lo != 0
		}
	}
	return count + max(1, uint128{}.sub(start).onesCount()), long, nil
}

// blocksBetween returns the number of CIDR blocks needed to cover the non-empty range [from, to).
// It splits the range at a power-of-two boundary. Each part then needs one block per set bit in its
// length.
func blocksBetween(from, to uint128) int {
	below := pow2(uint128{from.hi ^ to.hi, from.lo ^ to.lo}.bitLen() - 1).sub(uint128{0, 1})
	aligned := uint128{to.hi &^ below.hi, to.lo &^ below.lo}
	return aligned.sub(from).onesCount() + to.sub(aligned).onesCount()
}

func (w uint128) onesCount() int { return bits.OnesCount64(w.hi) + bits.OnesCount64(w.lo) }

func (t *ClientTable) appendRuns(runs iter.Seq[[]Run], width int) {
	var start uint128
	var class ClassID
	for batch := range runs {
		for _, r := range batch {
			if r.Class == class {
				continue
			}
			at := uint128{r.Hi, r.Lo}
			if at != start {
				t.appendRange(start, at, class, width)
			}
			start, class = at, r.Class
		}
	}
	t.appendRange(start, uint128{}, class, width)
}

// appendRange appends CIDR blocks that cover [from, to). If to is 0, the range extends to the end
// of the address space.
func (t *ClientTable) appendRange(from, to uint128, class ClassID, width int) {
	for {
		size := from.trailingZeros()
		if left := to.sub(from); left != (uint128{}) {
			size = min(size, left.bitLen()-1)
		}
		if width == 32 {
			t.start4 = append(t.start4, uint32(from.hi>>32))
		} else {
			t.start6.append(from)
		}
		t.bits, t.class = append(t.bits, uint8(128-size)), append(t.class, class)
		if from = from.add(pow2(size)); from == to {
			return
		}
	}
}
