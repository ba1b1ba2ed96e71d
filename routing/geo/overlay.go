package geo

import (
	"cmp"
	"net/netip"
	"slices"
)

// overlay lazily combines two mappings from address to value. The result at each address is
// merge(under, over). merge(0, 0) must return 0.
func overlay(under, over stepIterator, merge func(under, over uint32) uint32) stepIterator {
	o := &overlayIterator{under: cursor{rest: under}, over: cursor{rest: over}, merge: merge}
	return o.next
}

// patch combines two mappings from address to value, like overlay, but requires merge(x, 0) == x.
// It is faster, because it can skip merge for long stretches of addresses where over has no data.
func patch(under stepIterator, over steps, merge func(under, over uint32) uint32) stepIterator {
	if over.empty() {
		return under
	}
	o := &overlayIterator{under: cursor{rest: under}, over: cursor{rest: over.all()}, merge: merge, keepsUnder: true}
	return o.next
}

// overlayIterator holds the state of the iterator that overlay returns.
type overlayIterator struct {
	under, over cursor
	merge       func(under, over uint32) uint32
	keepsUnder  bool // true if merge(x, 0) always returns x
	// last is the value of the most recently returned address range.
	last   uint32
	buffer [chunkSteps]step
}

// cursor is a read position in a sorted sequence of address ranges.
type cursor struct {
	value uint32 // the value at the current position
	// ahead holds the ranges that have been fetched but not yet read.
	ahead []step
	// rest fetches the next batch of ranges. It is nil once there are no more.
	rest stepIterator
}

// fill reports whether any address ranges remain, fetching the next batch if necessary.
func (f *cursor) fill() bool {
	if len(f.ahead) == 0 && f.rest != nil {
		if f.ahead = f.rest(); len(f.ahead) == 0 {
			f.rest = nil
		}
	}
	return len(f.ahead) > 0
}

func (o *overlayIterator) next() []step {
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

// mergeAhead merges the address ranges already fetched from the two inputs, and returns the result.
// It stops when the output buffer is full or an input needs a new batch.
func (o *overlayIterator) mergeAhead() []step {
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

// interval assigns a value to the addresses in [first, last]. Like CIDR prefixes, two intervals in
// a list must be either disjoint or nested.
type interval struct {
	first, last key
	value       uint32
}

// familyIntervals holds a list of intervals for each address family.
type familyIntervals struct{ ipv4, ipv6 []interval }

func (f *familyIntervals) add(p netip.Prefix, value uint32) {
	first, last := keysOf(p)
	if p.Addr().Is4() {
		f.ipv4 = append(f.ipv4, interval{first, last, value})
	} else {
		f.ipv6 = append(f.ipv6, interval{first, last, value})
	}
}

// flatten converts possibly nested intervals to sorted address ranges that do not overlap. Where
// one interval lies inside another, the value is merge(outer, inner).
func flatten(intervals []interval, merge func(outer, inner uint32) uint32) steps {
	intervals = slices.Clone(intervals)
	slices.SortFunc(intervals, func(a, b interval) int {
		return cmp.Or(a.first.compare(b.first), b.last.compare(a.last))
	})
	var p sweeper
	for _, a := range intervals {
		p.closeBefore(a.first)
		a.value = merge(p.value(), a.value)
		p.open = append(p.open, a)
		p.out.push(a.first, a.value)
	}
	p.closeAll()
	return p.out.close()
}

// sweeper scans sorted intervals. open is the stack of intervals that contain the current position.
type sweeper struct {
	out  stepWriter
	open []interval
}

func (p *sweeper) value() uint32 {
	if len(p.open) == 0 {
		return 0
	}
	return p.open[len(p.open)-1].value
}

func (p *sweeper) closeBefore(k key) {
	for len(p.open) > 0 && p.open[len(p.open)-1].last.less(k) {
		p.closeOne()
	}
}

func (p *sweeper) closeAll() {
	for len(p.open) > 0 {
		p.closeOne()
	}
}

func (p *sweeper) closeOne() {
	inner := p.open[len(p.open)-1]
	p.open = p.open[:len(p.open)-1]
	if after, more := inner.last.next(); more {
		p.out.push(after, p.value())
	}
}
