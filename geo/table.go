package geo

import (
	"errors"
	"fmt"
	"iter"
	"math/bits"

	"meridian/geo/rtt"
	"meridian/routing"
)

// Place is a location that clients can be sent to.
type Place struct {
	Name        routing.LocationName
	Coordinates *Coordinates // nil: not known
}

func (p Place) validate() error {
	if p.Coordinates == nil {
		return nil
	}
	if err := p.Coordinates.Validate(); err != nil {
		return fmt.Errorf("geo: place %q: %w", p.Name, err)
	}
	return nil
}

// maxPlaces is the most places there may be.
const maxPlaces = 1 << 16

// Table makes the client table for places, which are in the order of
// Plan.Locations, the operator's latency table and a learned table. Both tables
// may be nil. Class 0 is that of clients about which nothing is known.
//
// A learned table never causes an error or coarser locations. If its routes need
// more classes than there is room for, less of each route is used.
func (s *Source) Table(places []Place, latency *LatencyTable, learned *rtt.Table) (*routing.ClientTable, error) {
	if err := checkPlaces(places); err != nil {
		return nil, err
	}
	blocks, group, err := s.current.Load().table(places, measure(latency, places), learned, limits{maxPoints, routing.MaxClasses})
	if err != nil {
		return nil, err
	}
	table, err := routing.NewClientTable(blocks, group.info)
	if err != nil {
		return nil, fmt.Errorf("making the client table: %w", err)
	}
	s.metrics.setTable(table.Len(), len(group.info), group.degrees)
	return table, nil
}

func checkPlaces(places []Place) error {
	if len(places) > maxPlaces {
		return fmt.Errorf("geo: %d places: want at most %d", len(places), maxPlaces)
	}
	var errs []error
	for _, p := range places {
		errs = append(errs, p.validate())
	}
	return errors.Join(errs...)
}

// classification assigns a class to every address.
type classification struct {
	ipv4, ipv6 steps   // positions in grouping.class
	joints     []joint // by the same positions; nil with a learned table
	*grouping
}

// table returns the blocks and classes of a client table. The blocks of class 0
// are left out.
func (f *folded) table(places []Place, latency *measured, learned *rtt.Table, most limits) (iter.Seq[routing.Block], *grouping, error) {
	c, err := f.classify(places, latency, most)
	if err != nil {
		return nil, nil, err
	}
	if learned.Len() > 0 {
		c = f.withLearned(c, places, latency, learned)
	}
	class := func(value uint32) uint32 { return uint32(c.class[value]) }
	return func(yield func(routing.Block) bool) {
		_ = yieldBlocks(c.ipv4, true, class, yield) && yieldBlocks(c.ipv6, false, class, yield)
	}, c.grouping, nil
}

// classify returns the classes of all addresses without a learned table.
func (f *folded) classify(places []Place, latency *measured, most limits) (*classification, error) {
	joints := newInterned[joint]()
	ipv4, ipv6 := join(joints, f.ipv4, latency.ipv4), join(joints, f.ipv6, latency.ipv6)
	group, err := classify(f.facts, joints.list, places, latency, most)
	return &classification{ipv4, ipv6, joints.list, group}, err
}

// join returns the step function whose values are numbers in joints.
func join(joints *interned[joint], facts, latency steps) steps {
	return stepsOf(overlay(facts.all(), latency.all(), func(fact, latency uint32) uint32 { return joints.id(joint{fact, latency}) }))
}

// yieldBlocks splits the runs of a class into the fewest CIDR blocks. It
// returns false if yield did.
func yieldBlocks(s steps, ipv4 bool, class func(uint32) uint32, yield func(routing.Block) bool) bool {
	for r := range s.runs(class) {
		for first := r.first; ; {
			size := blockBits(first, r.last)
			if !yield(routing.Block{Prefix: first.prefix(128-size, ipv4), Class: routing.ClassID(r.value)}) {
				return false
			}
			host := hostBits(size)
			next, more := key{first.hi | host.hi, first.lo | host.lo}.next()
			if !more || r.last.less(next) {
				break
			}
			first = next
		}
	}
	return true
}

// blockBits returns the number of host bits of the largest block that begins at
// first and does not reach beyond last.
func blockBits(first, last key) int {
	lo, borrow := bits.Sub64(last.lo, first.lo, 0)
	size, more := key{last.hi - first.hi - borrow, lo}.next()
	if !more {
		return 128
	}
	length := bits.Len64(size.lo)
	if size.hi != 0 {
		length = 64 + bits.Len64(size.hi)
	}
	return min(first.trailingZeros(), length-1)
}
