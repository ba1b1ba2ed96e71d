package geo

import (
	"encoding/binary"
	"math/bits"
)

// chunkSteps is the maximum number of address ranges that are compressed together into one chunk.
const chunkSteps = 256

// chunk is a compressed list of consecutive address ranges. Each range takes 3 to 7 bytes, instead
// of the 24 bytes of a step struct, which matters because a database can have millions of ranges.
// All ranges in a chunk take the same number of bytes, which allows binary search.
type chunk struct {
	// first is the start address of the first range. The addresses in data are XORed with it, so
	// that the leading bits they share become zero and need not be stored.
	first key
	data  []byte
	// hi and lo describe how the upper and lower 64 bits of each start address are encoded in data.
	// value does the same for each range's value.
	hi, lo, value column
	count         uint16
}

// column describes how one numeric field of an address range is compressed. The number is shifted
// right by shift bits and written with the given number of bytes. This drops the low bits and high
// bytes that are zero in all the ranges stored together.
type column struct{ shift, bytes uint8 }

// columnFor returns the most compact encoding for a set of numbers, given their bitwise OR.
func columnFor(all uint64) column {
	shift := bits.TrailingZeros64(all) & 63
	return column{uint8(shift), uint8((bits.Len64(all>>shift) + 7) / 8)}
}

// put encodes v at the start of b. It always overwrites 8 bytes, so the caller must fill the buffer
// from front to back.
func (c column) put(b []byte, v uint64) { binary.LittleEndian.PutUint64(b, v>>(c.shift&63)) }

// mask returns the bit mask that extracts the column from an 8-byte read.
func (c column) mask() uint64 { return 1<<(8*c.bytes) - 1 }

func (c column) get(b []byte, mask uint64) uint64 {
	return binary.LittleEndian.Uint64(b) & mask << (c.shift & 63)
}

// offsets returns the byte offsets of the lo and value fields within one encoded address range, and
// the size of an encoded range in bytes.
func (c *chunk) offsets() (lo, value, size int) {
	lo = int(c.hi.bytes)
	value = lo + int(c.lo.bytes)
	return lo, value, value + int(c.value.bytes)
}

// pack compresses a list of address ranges. The list must have between 1 and chunkSteps elements.
func pack(list []step) chunk {
	first := list[0].start
	var his, los, values uint64
	for i := range list {
		s := &list[i]
		his, los, values = his|(s.start.hi^first.hi), los|(s.start.lo^first.lo), values|uint64(s.value)
	}
	c := chunk{first: first, hi: columnFor(his), lo: columnFor(los), value: columnFor(values), count: uint16(len(list))}
	lo, value, size := c.offsets()
	// Add padding, because column.put and column.get always access 8 bytes.
	c.data = make([]byte, len(list)*size+8)
	for i := range list {
		s, b := &list[i], c.data[i*size:]
		c.hi.put(b, s.start.hi^first.hi)
		c.lo.put(b[lo:], s.start.lo^first.lo)
		c.value.put(b[value:], uint64(s.value))
	}
	return c
}

// read fills out with decoded address ranges, starting with the range at index from.
func (c *chunk) read(out []step, from int) {
	lo, value, size := c.offsets()
	hiMask, loMask, valueMask := c.hi.mask(), c.lo.mask(), c.value.mask()
	first, hiColumn, loColumn, valueColumn := c.first, c.hi, c.lo, c.value // local copies can stay in registers
	data := c.data[from*size:]
	for i := range out {
		s := &out[i]
		s.start = key{first.hi ^ hiColumn.get(data, hiMask), first.lo}
		if loMask != 0 { // the low 64 bits vary only for networks smaller than a /64
			s.start.lo ^= loColumn.get(data[lo:], loMask)
		}
		s.value = uint32(valueColumn.get(data[value:], valueMask))
		data = data[size:]
	}
}

// unpack decodes all address ranges of c into buffer, and returns the filled part.
func (c *chunk) unpack(buffer *[chunkSteps]step) []step {
	c.read(buffer[:c.count], 0)
	return buffer[:c.count]
}

func (c *chunk) at(i int) step {
	var one [1]step
	c.read(one[:], i)
	return one[0]
}
