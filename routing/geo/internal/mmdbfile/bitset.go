package mmdbfile

import "math/bits"

// bitset is a set of small integers, such as offsets in the data section.
type bitset []uint64

// newBitset returns an empty set for integers below size.
func newBitset(size int) bitset { return make(bitset, size/64+1) }

func (s bitset) add(i int)      { s[i>>6] |= 1 << (i & 63) }
func (s bitset) has(i int) bool { return s[i>>6]&(1<<(i&63)) != 0 }

// firstNotIn returns the smallest member of s that is missing from other, a set
// of the same size.
func (s bitset) firstNotIn(other bitset) (int, bool) {
	for i, word := range s {
		if missing := word &^ other[i]; missing != 0 {
			return 64*i + bits.TrailingZeros64(missing), true
		}
	}
	return 0, false
}

// recordIndex numbers the records of a file from 0, in the order of their
// offsets. It is consulted for every network, and is much faster than a map.
type recordIndex struct {
	offsets bitset
	before  []uint32 // before[i] is the number of bits that are set in offsets[:i]
	count   int
}

func newRecordIndex(offsets bitset) recordIndex {
	x := recordIndex{offsets: offsets, before: make([]uint32, len(offsets))}
	for i, word := range offsets {
		x.before[i] = uint32(x.count)
		x.count += bits.OnesCount64(word)
	}
	return x
}

// number returns the number of the record at an offset.
func (x *recordIndex) number(offset int) int {
	return int(x.before[offset>>6]) + bits.OnesCount64(x.offsets[offset>>6]&(1<<(offset&63)-1))
}
