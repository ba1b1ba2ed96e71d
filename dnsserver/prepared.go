package dnsserver

import (
	"reflect"
	"slices"
	"sync/atomic"

	"meridian/routing"
)

// Prepared holds the names of all zones until the first View takes them.
type Prepared struct {
	plan  *routing.Plan
	zones []Zone
	tree  atomic.Pointer[tree]
}

// Prepare checks that Build accepts c, and keeps the names for that call.
func Prepare(c Content) (*Prepared, error) {
	v, err := Build(c, nil)
	if err != nil {
		return nil, err
	}
	p := &Prepared{plan: v.plan(), zones: c.Zones}
	p.tree.Store(v.tree)
	return p, nil
}

// take returns the names with the serials of zones, or nil if there are none.
func (p *Prepared) take(plan *routing.Plan, zones []Zone) *tree {
	sameZone := func(a, b Zone) bool {
		a.Serial = b.Serial
		return reflect.DeepEqual(a, b) // fast, because they share their records
	}
	if p == nil || p.plan != plan || !slices.EqualFunc(p.zones, zones, sameZone) {
		return nil
	}
	t := p.tree.Swap(nil)
	for i := 0; t != nil && i < len(zones); i++ {
		t.names[string(zones[i].Origin.AppendWire(nil))].zone.setSerial(zones[i].Serial)
	}
	return t
}
