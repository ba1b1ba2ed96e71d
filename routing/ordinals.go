package routing

import "encoding/binary"

// ordinals is a set of a profile's endpoints, by their place in the profile.
type ordinals [4]uint64

func (o *ordinals) has(e uint8) bool { return o[e>>6]>>(e&63)&1 != 0 }
func (o *ordinals) add(e uint8)      { o[e>>6] |= 1 << (e & 63) }

// maskOf returns members as a set.
func maskOf(members []uint8) ordinals {
	var o ordinals
	for _, e := range members {
		o.add(e)
	}
	return o
}

func maskKey(o *ordinals) []byte {
	var b []byte
	for _, word := range o {
		b = binary.BigEndian.AppendUint64(b, word)
	}
	return b
}
