package routing

// ordinalSet is a bit set of endpoint indexes within one profile.
type ordinalSet [4]uint64

func (o *ordinalSet) has(e uint8) bool { return o[e>>6]>>(e&63)&1 != 0 }
func (o *ordinalSet) add(e uint8)      { o[e>>6] |= 1 << (e & 63) }

// maskOf converts a list of endpoint indexes to a bit set.
func maskOf(members []uint8) ordinalSet {
	var o ordinalSet
	for _, e := range members {
		o.add(e)
	}
	return o
}
