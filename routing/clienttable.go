package routing

import (
	"encoding/binary"
	"fmt"
	"iter"
	"net/netip"
	"slices"
)

// ClassID is the position of a ClassInfo in a ClientTable.
type ClassID uint16

// Limits of a ClientTable.
const (
	MaxClasses = 65535
	MaxTies    = 64 // different groups of locations that are equally near to some clients: each costs every Performance profile a table
)

// ClassInfo is everything that routing knows about a group of clients. Blocks
// with equal info share one class.
type ClassInfo struct {
	Geo  GeoCode      // the most specific known code; World if there is none
	Rank []LocationID // nearest first, by expected round-trip time; may leave locations out (unknown distance)
	Ties []uint16     // ascending places in Rank: as near as the one before; never 0

	Explore  LocationID // gets the share Plan.Exploration of the answers, if Explores is set
	Explores bool
}

// Groups returns the locations of Rank nearest first, equally near ones together.
func (c *ClassInfo) Groups() iter.Seq[[]LocationID] {
	return func(yield func([]LocationID) bool) {
		from, ties := 0, c.Ties
		for i := 1; i <= len(c.Rank); i++ {
			if len(ties) > 0 && int(ties[0]) == i {
				ties = ties[1:]
				continue
			}
			if !yield(c.Rank[from:i]) {
				return
			}
			from = i
		}
	}
}

// Block assigns a class to the addresses of a prefix.
type Block struct {
	Prefix netip.Prefix // masked
	Class  ClassID
}

// BlockID is the position of a block in a ClientTable: IPv4 blocks first.
type BlockID uint32

// ClientTable assigns a class to every address: CIDR-aligned, disjoint blocks
// that cover both families. It is immutable.
type ClientTable struct {
	start4 []uint32
	start6 wordList
	index4 []uint32 // by the first 16 bits: the first block that starts there or later
	index6 []uint32
	bits   []uint8   // by BlockID
	class  []ClassID // by BlockID
	info   []ClassInfo
	ties   [][]LocationID // the different groups that are equally near to some class
}

// NewClientTable makes a table of blocks, which must be sorted by address, IPv4
// first, and disjoint. Addresses no block covers get class 0. It walks the
// blocks twice, so that nothing grows while it is filled, and keeps classes.
func NewClientTable(blocks iter.Seq[Block], classes []ClassInfo) (*ClientTable, error) {
	if err := checkClassCount(len(classes)); err != nil {
		return nil, err
	}
	var size tableSize
	if err := cover(blocks, len(classes), size.add); err != nil {
		return nil, err
	}
	t, err := size.table(classes)
	if err != nil {
		return nil, err
	}
	if err := cover(blocks, len(classes), t.append); err != nil {
		return nil, err
	}
	t.index()
	return t, nil
}

func checkClassCount(n int) error {
	if n == 0 || n > MaxClasses {
		return fmt.Errorf("the client table has %d classes, but must have between 1 and %d", n, MaxClasses)
	}
	return nil
}

// index completes a table after its blocks were appended.
func (t *ClientTable) index() {
	t.index4 = indexOf(len(t.start4), func(i int) uint64 { return uint64(t.start4[i] >> 16) })
	t.index6 = indexOf(len(t.start6.hi), func(i int) uint64 { return t.start6.hi[i] >> 48 })
}

// tiesOf returns the different groups of locations that are equally near to
// some class.
func tiesOf(classes []ClassInfo) (ties [][]LocationID) {
	for i := range classes {
		if len(classes[i].Ties) == 0 {
			continue
		}
		for near := range classes[i].Groups() {
			if len(near) > 1 {
				ties = append(ties, near)
			}
		}
	}
	slices.SortFunc(ties, slices.Compare)
	return slices.CompactFunc(ties, slices.Equal)
}

// tableSize is the size of a table that is to be made.
type tableSize struct {
	ipv4, ipv6 int
	long       bool // an IPv6 block has more than 64 bits
}

func (s *tableSize) add(_ word128, prefixBits int, _ ClassID, width int) {
	if width == 32 {
		s.ipv4++
		return
	}
	s.ipv6++
	s.long = s.long || prefixBits > 64
}

// table returns a table without blocks that has room for all of them.
func (s *tableSize) table(classes []ClassInfo) (*ClientTable, error) {
	ties := tiesOf(classes)
	if len(ties) > MaxTies {
		return nil, fmt.Errorf("the client table has %d groups of equally near locations, but may have at most %d", len(ties), MaxTies)
	}
	return &ClientTable{
		info: classes, ties: ties,
		start4: make([]uint32, 0, s.ipv4), start6: newWordList(s.ipv6, s.long),
		bits: make([]uint8, 0, s.ipv4+s.ipv6), class: make([]ClassID, 0, s.ipv4+s.ipv6),
	}, nil
}

func (t *ClientTable) append(first word128, prefixBits int, class ClassID, width int) {
	if width == 32 {
		t.start4 = append(t.start4, uint32(first.lo))
	} else {
		t.start6.append(first)
	}
	t.bits = append(t.bits, uint8(prefixBits))
	t.class = append(t.class, class)
}

// indexOf returns, for every value of a block's first 16 bits, the first of n
// blocks that starts there or later.
func indexOf(n int, top func(i int) uint64) []uint32 {
	index := make([]uint32, 1<<16+1)
	block := 0
	for v := range index {
		for block < n && top(block) < uint64(v) {
			block++
		}
		index[v] = uint32(block)
	}
	return index
}

// Find returns the block a lies in. The zero Addr is in the first block of
// class 0 or, where there is none, in block 0.
func (t *ClientTable) Find(a netip.Addr) BlockID {
	if a.Is4() {
		b := a.As4()
		v := binary.BigEndian.Uint32(b[:])
		lo, hi := t.index4[v>>16], t.index4[v>>16+1]
		for lo < hi {
			mid := (lo + hi) >> 1
			if t.start4[mid] <= v {
				lo = mid + 1
			} else {
				hi = mid
			}
		}
		return BlockID(lo - 1)
	}
	if !a.IsValid() {
		return BlockID(max(0, slices.Index(t.class, 0)))
	}
	v := number(a)
	after := t.start6.after(v, t.index6[v.hi>>48], t.index6[v.hi>>48+1])
	return BlockID(len(t.start4)) + BlockID(after-1)
}

// Len returns the number of blocks.
func (t *ClientTable) Len() int { return len(t.bits) }

// Classes returns the number of classes.
func (t *ClientTable) Classes() int { return len(t.info) }

// Class returns the class of a block.
func (t *ClientTable) Class(b BlockID) ClassID { return t.class[b] }

// Info returns the data of a class.
func (t *ClientTable) Info(c ClassID) ClassInfo { return t.info[c] }

// Prefix returns the addresses of a block.
func (t *ClientTable) Prefix(b BlockID) netip.Prefix {
	var a netip.Addr
	if i := int(b) - len(t.start4); i >= 0 {
		var raw [16]byte
		first := t.start6.at(i)
		binary.BigEndian.PutUint64(raw[:8], first.hi)
		binary.BigEndian.PutUint64(raw[8:], first.lo)
		a = netip.AddrFrom16(raw)
	} else {
		var raw [4]byte
		binary.BigEndian.PutUint32(raw[:], t.start4[b])
		a = netip.AddrFrom4(raw)
	}
	return netip.PrefixFrom(a, int(t.bits[b]))
}
