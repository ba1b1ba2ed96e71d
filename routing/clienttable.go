package routing

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"net/netip"
	"slices"
)

// ClassID identifies a client class, which is a group of clients with the same geographic code and
// latency ranking. It is the index of the class's ClassInfo in a ClientTable.
type ClassID uint16

// Limits of a ClientTable.
const (
	MaxClasses = 65535
	// MaxTies limits the number of distinct sets of locations that are equally near to some client.
	// Each set can add a lookup table to every Performance profile.
	MaxTies = 64
)

// ClassInfo holds the geographic and latency data of a group of clients, called a class. All client
// networks with the same data share one class.
type ClassInfo struct {
	// Geo is the most specific geographic code known for the clients, or World if none is known.
	Geo GeoCode
	// Rank lists locations by round-trip time, fastest first. It omits those with unknown latency.
	Rank []LocationID
	// Ties lists, in ascending order, each index i for which Rank[i] is as near as Rank[i-1].
	Ties []uint16

	// Explore is a location that receives a small share of these clients' queries, so that its
	// latency can be measured. It is valid only if Explores is true.
	Explore  LocationID
	Explores bool

	// Unroutable marks the private and reserved networks that have not been given a position. A
	// table has at most one such class.
	Unroutable bool
}

// Groups iterates over Rank, nearest first. Locations that are equally near are yielded together.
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

// Block assigns all addresses in a CIDR prefix to one class of clients (see ClassInfo).
type Block struct {
	Prefix netip.Prefix // its host bits must be zero
	Class  ClassID
}

// BlockID is the index of a CIDR block in a ClientTable. IPv4 blocks come first.
type BlockID uint32

// ClientTable maps every IP address to the geographic and latency data in a ClassInfo. It consists
// of disjoint CIDR blocks that cover all of IPv4 and IPv6, and is immutable.
type ClientTable struct {
	start4 []uint32
	start6 uint128List
	// index4 and index6 map the first 16 bits of an address to the position in start4 or start6 at
	// which the binary search begins. See indexOf.
	index4 []uint32
	index6 []uint32
	// bits holds the prefix length of each CIDR block, indexed by BlockID.
	bits []uint8
	// class holds, for each BlockID, the index in info of the block's client data.
	class []ClassID

	info []ClassInfo
	// inUse records, for each ClassID, whether some block has it.
	inUse []bool
	// ties lists each distinct set of locations that are equally near to some client.
	ties [][]LocationID
	// unroutable is the ID of the class with ClassInfo.Unroutable, or -1 if there is none.
	unroutable int
}

// NewClientTable builds a table from blocks, which must be disjoint and sorted by address, IPv4
// first. Addresses outside all blocks get class 0. The table retains the classes slice.
func NewClientTable(blocks iter.Seq[Block], classes []ClassInfo) (*ClientTable, error) {
	all := slices.Collect(blocks)
	long := slices.ContainsFunc(all, func(b Block) bool { return b.Prefix.Bits() > 64 })
	t, err := emptyClientTable(classes, 0, 0, long)
	if err != nil {
		return nil, err
	}
	ipv4 := 0
	for ipv4 < len(all) && all[ipv4].Prefix.Addr().Is4() {
		ipv4++
	}
	if err := cmp.Or(t.appendBlocks(all[:ipv4], 32), t.appendBlocks(all[ipv4:], 128)); err != nil {
		return nil, err
	}
	t.index()
	return t, nil
}

// appendBlocks appends the blocks of one address family, and covers the gaps between them with
// blocks of class 0. width is the address length in bits.
func (t *ClientTable) appendBlocks(blocks []Block, width int) error {
	var next, end uint128 // next is the first address not yet covered; it wraps to 0 at the end
	for i, b := range blocks {
		p := b.Prefix
		if !p.IsValid() || p != p.Masked() || p.Addr().BitLen() != width || int(b.Class) >= len(t.info) {
			return fmt.Errorf("client table: block %v of class %d: "+
				"must be a masked prefix of %d bits and have a class below %d", p, b.Class, width, len(t.info))
		}
		first := addrToUint128(p.Addr())
		if width == 32 {
			first = uint128{hi: first.lo << 32} // as in a Run
		}
		if i > 0 && (next == end || first.less(next)) {
			return fmt.Errorf("client table: block %v overlaps an earlier one or is out of order", p)
		}
		if next != first {
			t.appendRange(next, first, 0, width)
		}
		next = first.add(pow2(128 - p.Bits()))
		t.appendRange(first, next, b.Class, width)
	}
	if len(blocks) == 0 || next != end {
		t.appendRange(next, end, 0, width)
	}
	return nil
}

// index builds the search indexes. Call it after appending all blocks.
func (t *ClientTable) index() {
	t.inUse = make([]bool, len(t.info))
	for _, class := range t.class {
		t.inUse[class] = true
	}
	t.index4 = indexOf(len(t.start4), func(i int) uint64 { return uint64(t.start4[i] >> 16) })
	t.index6 = indexOf(len(t.start6.hi), func(i int) uint64 { return t.start6.hi[i] >> 48 })
}

// tiesOf returns each distinct set of locations that are equally near to some class of clients.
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

// emptyClientTable allocates a table with capacity for the given numbers of blocks. long must be
// true if any IPv6 prefix is longer than /64.
func emptyClientTable(classes []ClassInfo, ipv4, ipv6 int, long bool) (*ClientTable, error) {
	if n := len(classes); n == 0 || n > MaxClasses {
		return nil, fmt.Errorf("the client table has %d classes, but must have between 1 and %d", n, MaxClasses)
	}
	ties := tiesOf(classes)
	if len(ties) > MaxTies {
		return nil, fmt.Errorf("the client table has %d groups of equally near locations, but may have at most %d", len(ties), MaxTies)
	}
	return &ClientTable{
		info: classes, ties: ties, unroutable: slices.IndexFunc(classes, func(c ClassInfo) bool { return c.Unroutable }),
		start4: make([]uint32, 0, ipv4), start6: newUint128List(ipv6, long),
		bits: make([]uint8, 0, ipv4+ipv6), class: make([]ClassID, 0, ipv4+ipv6),
	}, nil
}

// indexOf builds a search index over n sorted blocks. Entry v is the position of the first block
// whose leading 16 address bits are at least v. top(i) must return those bits for block i.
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

// Find returns the CIDR block that contains a. For the zero Addr, it returns the first block of
// class 0, which is the class of unknown clients. If there is no such block, it returns block 0.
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
	v := addrToUint128(a)
	after := t.start6.after(v, t.index6[v.hi>>48], t.index6[v.hi>>48+1])
	return BlockID(len(t.start4)) + BlockID(after-1)
}

// Len returns the number of CIDR blocks in the table.
func (t *ClientTable) Len() int { return len(t.bits) }

// Classes returns the number of ClassInfo entries in the table.
func (t *ClientTable) Classes() int { return len(t.info) }

// InUse reports whether some address has a class.
func (t *ClientTable) InUse(c ClassID) bool { return t.inUse[c] }

// Class returns the ID of the ClassInfo that describes the clients in CIDR block b.
func (t *ClientTable) Class(b BlockID) ClassID { return t.class[b] }

// Info returns the geographic and latency data of the clients in class c.
func (t *ClientTable) Info(c ClassID) ClassInfo { return t.info[c] }

// Prefix returns the CIDR prefix of block b.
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
