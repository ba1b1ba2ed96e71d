package routing

// Intersection is a pair of overlapping CIDR blocks, one from each of two ClientTables.
type Intersection struct {
	A, B BlockID // A is a block of the first table, and B of the second
	Bits uint8   // prefix length of the smaller block
	IPv6 bool
}

// Intersect calls visit for every pair of overlapping blocks of two tables, in
// address order.
func Intersect(a, b *ClientTable, visit func(Intersection)) {
	var at Intersection
	// Halve the address space recursively until each part lies within one block of both tables.
	// Only prefix lengths are needed, because the blocks are sorted and have no gaps.
	var descend func(bits uint8)
	descend = func(bits uint8) {
		bitsA, bitsB := a.bits[at.A], b.bits[at.B]
		if bitsA > bits || bitsB > bits {
			descend(bits + 1)
			descend(bits + 1)
		} else {
			at.Bits = bits
			visit(at)
		}
		if bitsA == bits {
			at.A++
		}
		if bitsB == bits {
			at.B++
		}
	}
	descend(0)
	at.IPv6 = true
	descend(0)
}
