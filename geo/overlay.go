package geo

import (
	"cmp"
	"net/netip"
	"slices"
)

// overlay returns the step function that has merge(under, over) everywhere.
// merge(0, 0) must be 0. Steps are computed on demand and not stored.
func overlay(under, over walk, merge func(under, over uint32) uint32) walk {
	u, o := newFront(under), newFront(over)
	var last uint32
	return func() (step, bool) {
		for u.more || o.more {
			at := u.next.start
			if !u.more || o.more && o.next.start.less(at) {
				at = o.next.start
			}
			u.reach(at)
			o.reach(at)
			if v := merge(u.value, o.value); v != last {
				last = v
				return step{at, v}, true
			}
		}
		return step{}, false
	}
}

// front is the position of a walk.
type front struct {
	value uint32 // at this position
	next  step   // the next different one
	more  bool
	rest  walk
}

func newFront(w walk) *front {
	f := &front{rest: w}
	f.next, f.more = w()
	return f
}

// reach moves to a key that is not beyond the next step.
func (f *front) reach(at key) {
	for f.more && f.next.start == at {
		f.value = f.next.value
		f.next, f.more = f.rest()
	}
}

// area gives a value to the keys first to last. Two areas of one list either do
// not touch or one holds the other, as prefixes do.
type area struct {
	first, last key
	value       uint32
}

// familyAreas are areas of both address families.
type familyAreas struct{ ipv4, ipv6 []area }

func (f *familyAreas) add(p netip.Prefix, value uint32) {
	first, last := keysOf(p)
	if p.Addr().Is4() {
		f.ipv4 = append(f.ipv4, area{first, last, value})
	} else {
		f.ipv6 = append(f.ipv6, area{first, last, value})
	}
}

// paint returns the step function of areas: each key has the value of the
// smallest area around it, merged into that of the next larger one.
func paint(areas []area, merge func(outer, inner uint32) uint32) steps {
	areas = slices.Clone(areas)
	slices.SortFunc(areas, func(a, b area) int {
		return cmp.Or(a.first.compare(b.first), b.last.compare(a.last))
	})
	var p painter
	for _, a := range areas {
		p.closeBefore(a.first)
		a.value = merge(p.value(), a.value)
		p.open = append(p.open, a)
		p.out.push(a.first, a.value)
	}
	p.closeAll()
	return p.out.close()
}

// painter is a sweep over sorted areas; open holds those around the sweep's
// place, the innermost last.
type painter struct {
	out  stepWriter
	open []area
}

func (p *painter) value() uint32 {
	if len(p.open) == 0 {
		return 0
	}
	return p.open[len(p.open)-1].value
}

func (p *painter) closeBefore(k key) {
	for len(p.open) > 0 && p.open[len(p.open)-1].last.less(k) {
		p.closeOne()
	}
}

func (p *painter) closeAll() {
	for len(p.open) > 0 {
		p.closeOne()
	}
}

func (p *painter) closeOne() {
	inner := p.open[len(p.open)-1]
	p.open = p.open[:len(p.open)-1]
	if after, more := inner.last.next(); more {
		p.out.push(after, p.value())
	}
}
