package geo

import (
	"encoding/binary"
	"math/bits"
)

// chunkSteps is the maximum number of address ranges (steps) in a chunk.
const chunkSteps = 256

// chunk stores consecutive address ranges (steps) in 3 to 7 bytes each instead of 24. This matters
// because a table can keep millions of steps in memory. All steps of a chunk have the same size,
// which allows fast reads and binary search.
type chunk struct {
	first         key // the first address in the chunk
	data          []byte
	hi, lo, value column // encodings of the two address halves and the value; addresses are XORed with first
	count         uint16
}

// column describes how one numeric field is stored for all entries of a chunk. The number is
// shifted right by shift bits and written with the given number of bytes. This drops the low bits
// and high bytes that are zero in every entry.
type column struct{ shift, bytes uint8 }

// columnFor returns the smallest column that fits a set of numbers, given their bitwise OR.
func columnFor(all uint64) column {
	shift := bits.TrailingZeros64(all) & 63
	return column{uint8(shift), uint8((bits.Len64(all>>shift) + 7) / 8)}
}

// put writes a number. It overwrites 8 bytes, so numbers must be written in order.
func (c column) put(b []byte, v uint64) { binary.LittleEndian.PutUint64(b, v>>(c.shift&63)) }

// mask returns the bit mask that extracts the column from an 8-byte read.
func (c column) mask() uint64 { return 1<<(8*c.bytes) - 1 }

func (c column) get(b []byte, mask uint64) uint64 {
	return binary.LittleEndian.Uint64(b) & mask << (c.shift & 63)
}

// offsets returns where lo and value are within a step, and the size of a step.
func (c *chunk) offsets() (lo, value, size int) {
	lo = int(c.hi.bytes)
	value = lo + int(c.lo.bytes)
	return lo, value, value + int(c.value.bytes)
}

// pack stores between 1 and chunkSteps steps.
func pack(list []step) chunk {
	first := list[0].start
	var his, los, values uint64
	for i := range list {
		s := &list[i]
		his, los, values = his|(s.start.hi^first.hi), los|(s.start.lo^first.lo), values|uint64(s.value)
	}
	c := chunk{first: first, hi: columnFor(his), lo: columnFor(los), value: columnFor(values), count: uint16(len(list))}
	lo, value, size := c.offsets()
	c.data = make([]byte, len(list)*size+8) // put and get access 8 bytes
	for i := range list {
		s, b := &list[i], c.data[i*size:]
		c.hi.put(b, s.start.hi^first.hi)
		c.lo.put(b[lo:], s.start.lo^first.lo)
		c.value.put(b[value:], uint64(s.value))
	}
	return c
}

// read decodes steps into out, starting at index from.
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

// unpack decodes all steps into buffer and returns them.
func (c *chunk) unpack(buffer *[chunkSteps]step) []step {
	c.read(buffer[:c.count], 0)
	return buffer[:c.count]
}

func (c *chunk) at(i int) step {
	var one [1]step
	c.read(one[:], i)
	return one[0]
}
