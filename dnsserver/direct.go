package dnsserver

import (
	"bytes"

	"meridian/dnsserver/dnsconfig"
)

// directNames answers the direct names of a zone, as if each location had a wildcard that matches only its own.
type directNames struct {
	*dnsconfig.DirectNames
	parent    []byte           // wire form
	enclosers map[string]*node // by location ID
}

func (b *zoneBuild) addDirectNames() {
	if len(b.in.Direct.Locations) == 0 {
		return
	}
	d := &directNames{&b.in.Direct, b.in.Direct.Parent.AppendWire(nil), map[string]*node{}}
	wildcard := append([]byte{1, '*'}, d.parent...)
	for location, id := range d.Locations {
		data := &node{zone: b.zone, name: wildcard, dynamic: true, profile: id}
		d.enclosers[location] = &node{zone: b.zone, name: d.parent, parent: true, wildcard: data}
	}
	b.zone.direct = d
}

// encloserOf returns the node that answers for a name that has none of its own. closest is the nearest node
// above it. d may be nil.
func (d *directNames) encloserOf(name []byte, closest *node) *node {
	if d == nil || !bytes.Equal(parentName(name), d.parent) {
		return closest
	}
	if _, location, ok := d.Find(string(name[1 : 1+name[0]])); ok {
		return d.enclosers[location]
	}
	return closest
}
