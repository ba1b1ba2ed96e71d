package mmdbfile

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// tree is the binary search tree, stored as a list of nodes with two pointers each. A pointer less
// than the node count refers to another node. An equal one means no data, and a greater one refers
// to the data section.
type tree struct {
	bytes []byte
	nodes uint32
	// bits is the size of a pointer in bits: 24, 28 or 32.
	bits uint
}

// children returns the two pointers of a node.
func (t *tree) children(node uint32) (left, right uint32) {
	b := t.bytes[int(node)*int(t.bits/4):]
	switch t.bits {
	case 24:
		return binary.BigEndian.Uint32(b) >> 8, binary.BigEndian.Uint32(b[2:]) & 0xffffff
	case 28:
		return binary.BigEndian.Uint32(b)>>8 | uint32(b[3]>>4)<<24, binary.BigEndian.Uint32(b[3:]) & 0xfffffff
	}
	return binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:])
}

// offset returns the position in the data section that a pointer leads to.
func (t *tree) offset(pointer uint32) int { return int(pointer-t.nodes) - separatorSize }

// recordOffsets returns all positions that the tree points to in a data section
// of the given size.
func (t *tree) recordOffsets(size int) (bitset, error) {
	offsets := newBitset(size)
	for node := range t.nodes {
		left, right := t.children(node)
		for _, pointer := range [2]uint32{left, right} {
			if pointer <= t.nodes {
				continue
			}
			offset := t.offset(pointer)
			if offset < 0 || offset >= size {
				return nil, fmt.Errorf("node %d of the search tree points outside the data section", node)
			}
			offsets.add(offset)
		}
	}
	return offsets, nil
}

// ipv4 returns the pointer to the subtree for ::/96, which holds the IPv4 addresses in an IPv6
// database. If a larger network covers ::/96, it returns the pointer of that network.
func (t *tree) ipv4() uint32 {
	pointer := uint32(0)
	for depth := 0; depth < 96 && pointer < t.nodes; depth++ {
		pointer, _ = t.children(pointer)
	}
	return pointer
}

// Network is a leaf of the search tree. It ends where the next one begins.
type Network struct {
	// Hi and Lo are the upper and lower 64 bits of the network's first address. An IPv4 address
	// occupies the upper half of Hi.
	Hi, Lo uint64
	// Value is the result of Visitor.Record for the network's record, or 0 if it has no record.
	Value uint32
}

// Visitor receives the contents of a file.
type Visitor struct {
	// Record converts a data record to the number that is reported in Network.Value. It is called
	// only once per record, even if many networks share the record.
	Record func(Value) uint32

	// IPv4 and IPv6 are called for every network in address order, even if it has no record. The
	// IPv6 ranges that only mirror IPv4 (::/96, IPv4-mapped, 6to4 and Teredo) are reported as
	// having no record.
	IPv4, IPv6 func(Network)
}

// Walk visits the whole file and returns the number of networks that have a
// record. It fails if the search tree is damaged.
func (f *File) Walk(v Visitor) (networks int, err error) {
	w := walker{File: f, record: v.Record, values: make([]uint32, f.records.count), visited: newBitset(int(f.tree.nodes))}
	if f.ipv6 {
		err = w.bothFamilies(v)
	} else {
		err = w.family(0, 32, f.tree.nodes, v.IPv4)
	}
	if err == nil && w.decoded < f.records.count {
		err = errors.New("the search tree is damaged: some records belong to no network")
	}
	return w.networks, err
}

// walker is the state of a Walk.
type walker struct {
	*File
	record func(Value) uint32
	// values caches the result of Visitor.Record for each record. 1 is added to each result, so
	// that 0 can mean not yet decoded.
	values  []uint32
	decoded int
	// visited is the set of tree nodes that the walk has reached.
	visited  bitset
	networks int
}

func (w *walker) bothFamilies(v Visitor) error {
	ipv4 := w.tree.ipv4()
	// One network covers all of IPv4; the IPv6 walk visits it too, so count it only there.
	if ipv4 >= w.tree.nodes {
		v.IPv4(Network{Value: w.value(ipv4)})
		w.networks = 0
		return w.family(0, 128, w.tree.nodes, v.IPv6)
	}
	if ipv4 == 0 {
		return errors.New("the search tree is damaged: it leads back to its root")
	}
	if err := w.family(ipv4, 32, w.tree.nodes, v.IPv4); err != nil {
		return err
	}
	return w.family(0, 128, ipv4, v.IPv6)
}

// branch is a subtree that has not been visited yet.
type branch struct {
	hi, lo  uint64
	pointer uint32
	depth   uint32
}

// family calls visit for each network in the subtree at root. width is the address length in bits,
// 32 or 128. The subtree that skip points to is not entered, but reported as one network without a
// record.
func (w *walker) family(root, width, skip uint32, visit func(Network)) error {
	stack := append(make([]branch, 0, width+1), branch{pointer: root})
	for len(stack) > 0 {
		b := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		for b.pointer < w.tree.nodes && b.pointer != skip {
			// Reject shared nodes, which would let a tiny file describe 2^128 networks.
			if w.visited.has(int(b.pointer)) {
				return fmt.Errorf("node %d of the search tree is in two branches: they must not share nodes", b.pointer)
			}
			if b.depth == width {
				return fmt.Errorf("node %d of the search tree is deeper than the %d bits of an address", b.pointer, width)
			}
			w.visited.add(int(b.pointer))
			left, right := w.tree.children(b.pointer)
			// The right child's address has the bit at position b.depth set. That bit is in either
			// hi or lo. For the other half, the shift count is out of range, so the shift yields 0.
			stack = append(stack, branch{b.hi | 1<<63>>b.depth, b.lo | 1<<(127-b.depth), right, b.depth + 1})
			b.pointer = left
			b.depth++
		}
		visit(Network{b.hi, b.lo, w.value(b.pointer)})
	}
	return nil
}

// value returns the result of Visitor.Record for the record that a leaf points to, and increments
// w.networks. If the leaf has no record, it only returns 0.
func (w *walker) value(pointer uint32) uint32 {
	if pointer <= w.tree.nodes {
		return 0
	}
	w.networks++
	offset := w.tree.offset(pointer)
	known := &w.values[w.records.number(offset)]
	if *known == 0 {
		value, _ := valueAt(w.data, offset)
		*known = w.record(value) + 1
		w.decoded++
	}
	return *known - 1
}
