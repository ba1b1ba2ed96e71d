package geo

import (
	"cmp"
	"net/netip"
	"slices"
)

// overlay returns the step function that has merge(under, over) everywhere.
// merge(0, 0) must be 0. Steps are computed on demand and not stored.
func overlay(under, over walk, merge func(under, over uint32) uint32) walk {
	o := &overlayWalk{under: front{rest: under}, over: front{rest: over}, merge: merge}
	return o.next
}

// patch is overlay for a merge that returns under wherever over is 0. Steps of
// under in those places are passed on without calling merge.
func patch(under walk, over steps, merge func(under, over uint32) uint32) walk {
	if over.empty() {
		return under
	}
	o := &overlayWalk{under: front{rest: under}, over: front{rest: over.all()}, merge: merge, keepsUnder: true}
	return o.next
}

// overlayWalk is the state of the walk that overlay returns.
type overlayWalk struct {
	under, over front
	merge       func(under, over uint32) uint32
	keepsUnder  bool   // merge(under, 0) is under
	last        uint32 // the value of the last step returned
	buffer      [chunkSteps]step
}

// front is the position of a walk.
type front struct {
	value uint32 // at this position
	ahead []step // the next steps
	rest  walk   // nil after its end
}

// fill reports whether there are steps ahead, fetching more if necessary.
func (f *front) fill() bool {
	if len(f.ahead) == 0 && f.rest != nil {
		if f.ahead = f.rest(); len(f.ahead) == 0 {
			f.rest = nil
		}
	}
	return len(f.ahead) > 0
}

func (o *overlayWalk) next() []step {
	for {
		moreUnder, moreOver := o.under.fill(), o.over.fill()
		if !moreUnder && !moreOver {
			return nil
		}
		if batch := o.under.ahead; o.keepsUnder && moreUnder && o.over.value == 0 {
			if end := batch[len(batch)-1]; !moreOver || end.start.less(o.over.ahead[0].start) {
				o.under.ahead, o.under.value, o.last = nil, end.value, end.value
				return batch
			}
		}
		if batch := o.mergeAhead(); len(batch) > 0 {
			return batch
		}
	}
}

// mergeAhead merges steps until the buffer is full or a front must fetch more.
func (o *overlayWalk) mergeAhead() []step {
	under, over := o.under.ahead, o.over.ahead
	underValue, overValue, last := o.under.value, o.over.value, o.last
	i, j, n := 0, 0, 0
	for n < len(o.buffer) {
		var at key
		switch {
		case i < len(under) && (len(over) == 0 || under[i].start.less(over[j].start)):
			at, underValue = under[i].start, under[i].value
			i++
		case len(under) > 0 && under[i].start == over[j].start:
			underValue = under[i].value
			i++
			fallthrough
		default:
			at, overValue = over[j].start, over[j].value
			j++
		}
		if v := o.merge(underValue, overValue); v != last {
			o.buffer[n], last = step{at, v}, v
			n++
		}
		if i == len(under) && i > 0 || j == len(over) && j > 0 {
			break
		}
	}
	o.under.ahead, o.over.ahead = under[i:], over[j:]
	o.under.value, o.over.value, o.last = underValue, overValue, last
	return o.buffer[:n]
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
