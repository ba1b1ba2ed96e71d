package geo

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// Place is a location that clients can be sent to.
type Place struct {
	Name        routing.LocationName
	Coordinates *Coordinates // nil if unknown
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

// maxPlaces is the number of places that a routing.LocationID can distinguish.
const maxPlaces = 1 << 16

// Table builds the client table, which maps each address to a class of clients with the same
// geographic code and ranking of locations. Clients about which nothing is known get class 0, or
// class 1 in special-purpose ranges.
//
// places must be in the order of Plan.Locations.
//
// latency holds the round-trip times configured by the operator, and learned holds the measured
// ones. Both may be nil. If learned would create too many classes, fewer of its location
// preferences are applied. It never causes an error or makes client coordinates less precise.
func (s *Source) Table(places []Place, latency *LatencyTable, learned *rtt.Table) (*routing.ClientTable, error) {
	if err := checkPlaces(places); err != nil {
		return nil, err
	}
	table, group, err := s.current.Load().clientTable(places, indexLatency(latency, places), learned, limits{maxPoints, routing.MaxClasses})
	if err != nil {
		return nil, err
	}
	s.metrics.setTable(table.Len(), len(group.info), group.degrees)
	return table, nil
}

func checkPlaces(places []Place) error {
	if len(places) > maxPlaces {
		return fmt.Errorf("geo: there are %d places, but the limit is %d", len(places), maxPlaces)
	}
	var errs []error
	for _, p := range places {
		errs = append(errs, p.validate())
	}
	return errors.Join(errs...)
}

// classification maps every address to a class of clients that are routed alike.
type classification struct {
	// ipv4 and ipv6 map each address to an index into grouping.class.
	ipv4, ipv6 steps
	// groups[i] identifies the clients whose class is grouping.class[i]. The slice is nil after
	// learned latency has been applied.
	groups []clientGroup
	*grouping
}

// clientTable implements Source.Table. It also returns the client classes in the table.
func (f *mergedLayers) clientTable(places []Place, latency *latencyIndex, learned *rtt.Table, most limits) (*routing.ClientTable, *grouping, error) {
	c, err := f.classify(places, latency, most)
	if err != nil {
		return nil, nil, err
	}
	if learned.Len() > 0 {
		c = f.withLearned(c, places, latency, learned)
	}
	ipv4 := classRuns(c.ipv4, c.class, unnamedSpecial(specialIPv4, f.ipv4, latency.ipv4))
	ipv6 := classRuns(c.ipv6, c.class, unnamedSpecial(specialIPv6, f.ipv6, latency.ipv6))
	table, err := routing.NewClientTableFromRuns(ipv4, ipv6, c.info)
	if err != nil {
		return nil, nil, fmt.Errorf("making the client table: %w", err)
	}
	return table, c.grouping, nil
}

// classify assigns a client class to every address, ignoring learned latency.
func (f *mergedLayers) classify(places []Place, latency *latencyIndex, most limits) (*classification, error) {
	c := f.join(latency)
	var err error
	c.grouping, err = classify(f.facts, c.groups, places, latency, most)
	return c, err
}

// join maps every address to a clientGroup, which pairs a geolocation record with latency
// measurements.
//
// The first len(f.facts) groups have no measurements and use the same indexes as f.facts. This
// avoids copying the address maps when no network is measured.
func (f *mergedLayers) join(latency *latencyIndex) *classification {
	withTimes := newInterned[clientGroup]()
	position := func(fact, times uint32) uint32 {
		if times == 0 {
			return fact
		}
		return uint32(len(f.facts)) + withTimes.id(clientGroup{fact, times})
	}
	family := func(facts, times steps) steps {
		if times.empty() {
			return facts
		}
		return stepsOf(overlay(facts.all(), times.all(), position))
	}
	c := &classification{ipv4: family(f.ipv4, latency.ipv4), ipv6: family(f.ipv6, latency.ipv6)}
	c.groups = append(make([]clientGroup, len(f.facts), len(f.facts)+len(withTimes.list)), withTimes.list...)
	for _, s := range []steps{c.ipv4, c.ipv6} {
		for at := range s.all().each() {
			if int(at.value) < len(f.facts) {
				c.groups[at.value].fact = at.value
			}
		}
	}
	return c
}

// classRuns converts address ranges to batches of routing.Run. A range with value v gets class[v].
// Unknown clients get unroutableClass instead where special has a value.
func classRuns(s steps, class []routing.ClassID, special steps) iter.Seq[[]routing.Run] {
	unroutable := uint32(len(class))
	class = append(slices.Clip(class), unroutableClass)
	mark := func(v, isSpecial uint32) uint32 {
		if isSpecial != 0 && class[v] == unknownClass {
			return unroutable
		}
		return v
	}
	return func(yield func([]routing.Run) bool) {
		var runs [chunkSteps]routing.Run
		next := patch(s.all(), special, mark)
		for batch := next(); len(batch) > 0; batch = next() {
			for i, at := range batch {
				runs[i] = routing.Run{Hi: at.start.hi, Lo: at.start.lo, Class: class[at.value]}
			}
			if !yield(runs[:len(batch)]) {
				return
			}
		}
	}
}
