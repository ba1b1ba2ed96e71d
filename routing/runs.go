package routing

import (
	"fmt"
	"iter"
	"math/bits"
)

// Run assigns a class to the addresses from its start up to the next Run.
type Run struct {
	Hi, Lo uint64 // its first address; an IPv4 address is in the upper half of Hi
	Class  ClassID
}

// NewClientTableFromRuns makes a table with the fewest blocks that represent the
// runs of each family. The runs come in batches and must be sorted by start; addresses
// before the first one get class 0. It is several times faster than NewClientTable
// for the millions of blocks of a city database. It reads the runs twice, and keeps
// classes.
func NewClientTableFromRuns(ipv4, ipv6 iter.Seq[[]Run], classes []ClassInfo) (*ClientTable, error) {
	if err := checkClassCount(len(classes)); err != nil {
		return nil, err
	}
	count4, _, err := countBlocks(ipv4, 32, len(classes))
	if err != nil {
		return nil, err
	}
	count6, long, err := countBlocks(ipv6, 128, len(classes))
	if err != nil {
		return nil, err
	}
	t, err := (&tableSize{count4, count6, long}).table(classes)
	if err != nil {
		return nil, err
	}
	t.appendRuns(ipv4, 32)
	t.appendRuns(ipv6, 128)
	t.index()
	return t, nil
}

// countBlocks validates the runs of a family whose addresses have width bits. It
// returns the number of their blocks, and whether one is longer than 64 bits.
func countBlocks(runs iter.Seq[[]Run], width, classes int) (count int, long bool, err error) {
	var start, least word128 // of the open range, and of the next run
	var class ClassID
	for batch := range runs {
		for _, r := range batch {
			at := word128{r.Hi, r.Lo}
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
	return count + max(1, word128{}.sub(start).onesCount()), long, nil
}

// blocksBetween returns the number of blocks that appendRange makes for from < to.
// The blocks grow up to the most aligned address in the range, and then shrink.
func blocksBetween(from, to word128) int {
	below := pow2(word128{from.hi ^ to.hi, from.lo ^ to.lo}.bitLen() - 1).sub(word128{0, 1})
	aligned := word128{to.hi &^ below.hi, to.lo &^ below.lo}
	return aligned.sub(from).onesCount() + to.sub(aligned).onesCount()
}

func (w word128) onesCount() int { return bits.OnesCount64(w.hi) + bits.OnesCount64(w.lo) }

func (t *ClientTable) appendRuns(runs iter.Seq[[]Run], width int) {
	var start word128
	var class ClassID
	for batch := range runs {
		for _, r := range batch {
			if r.Class == class {
				continue
			}
			at := word128{r.Hi, r.Lo}
			if at != start {
				t.appendRange(start, at, class, width)
			}
			start, class = at, r.Class
		}
	}
	t.appendRange(start, word128{}, class, width)
}

// appendRange covers the addresses from one up to another with aligned blocks. If
// to is 0, the range extends to the end of the family.
func (t *ClientTable) appendRange(from, to word128, class ClassID, width int) {
	for {
		size := from.trailingZeros()
		if left := to.sub(from); left != (word128{}) {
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
