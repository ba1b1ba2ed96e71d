package geo

import (
	"net/netip"
	"slices"

	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// RoundTrip is the round-trip time between a client and a place.
type RoundTrip struct {
	Ms         float64 // without learning; 0 if it is unknown
	Configured bool    // Ms is from the operator's latency table, not from the distance

	// Measured is the estimate of the most specific learned entry that has one for
	// the place. It is nil if there is none.
	Measured *rtt.Estimate
	Kind     rtt.Kind  // of that entry
	Scope    rtt.Scope // of that entry
}

// RoundTrips describes the round-trip times of one client.
type RoundTrips struct {
	To    []RoundTrip // by routing.LocationID
	Fixed bool        // the operator's latency table or overrides decide, so measured times are not used
}

// expectation computes round-trip times, and caches those that do not depend on the
// learned table.
type expectation struct {
	folded  *folded
	latency *measured
	learned *rtt.Table
	ids     map[routing.LocationName]routing.LocationID
	ranker  *ranker
	known   map[joint][]float64
}

func (s *Source) expectation(places []Place, latency *LatencyTable, learned *rtt.Table) *expectation {
	return &expectation{s.current.Load(), measure(latency, places), learned, placeIDs(places), newRanker(places), map[joint][]float64{}}
}

// Times returns a function with the round-trip times, in ms, from a client to all
// places, by LocationID. A time comes from the operator's latency table, or else
// from the learned table, or else from the distance. It is 0 if none of them has
// one. Both tables may be nil. One goroutine at a time may call the function, and
// none may change what it returns.
func (s *Source) Times(places []Place, latency *LatencyTable, learned *rtt.Table) func(client netip.Addr) []float64 {
	return s.expectation(places, latency, learned).times
}

// RoundTrips returns the round-trip times of a client with their sources. Both
// tables may be nil.
func (s *Source) RoundTrips(places []Place, latency *LatencyTable, learned *rtt.Table, client netip.Addr) RoundTrips {
	e := s.expectation(places, latency, learned)
	client = client.Unmap().WithZone("")
	j := e.jointOf(client)
	out := RoundTrips{To: make([]RoundTrip, len(places)), Fixed: e.folded.fixed(j, e.latency)}
	for id, ms := range e.unlearned(j) {
		out.To[id].Ms = ms
	}
	for _, m := range e.latency.times(e.folded.facts[j.fact].code(), j.latency) {
		out.To[m.place].Configured = true
	}
	e.eachEstimate(client, j, func(id routing.LocationID, entry *rtt.Entry, estimate rtt.Estimate) {
		to := &out.To[id]
		to.Measured, to.Kind, to.Scope = &estimate, entry.Kind, entry.Scope
	})
	return out
}

func (e *expectation) times(client netip.Addr) []float64 {
	client = client.Unmap().WithZone("")
	j := e.jointOf(client)
	if e.learned.Len() == 0 || e.folded.fixed(j, e.latency) {
		return e.unlearned(j)
	}
	var learned []measurement
	e.eachEstimate(client, j, func(id routing.LocationID, _ *rtt.Entry, estimate rtt.Estimate) {
		learned = append(learned, measurement{id, estimate.Ms})
	})
	if len(learned) == 0 {
		return e.unlearned(j)
	}
	return e.expect(e.folded.facts[j.fact].where(0, 0), learned)
}

// jointOf returns the joint of an unmapped address. Nothing is known about an
// invalid address.
func (e *expectation) jointOf(client netip.Addr) joint {
	if !client.IsValid() {
		return joint{}
	}
	facts, latency := e.folded.ipv6, e.latency.ipv6
	if client.Is4() {
		facts, latency = e.folded.ipv4, e.latency.ipv4
	}
	return joint{facts.find(keyOf(client)), latency.find(keyOf(client))}
}

// unlearned returns the times of a joint without the learned table.
func (e *expectation) unlearned(j joint) []float64 {
	out, done := e.known[j]
	if !done {
		v := e.folded.facts[j.fact].where(j.latency, 0)
		out = e.expect(v, e.latency.times(v.geo, v.latency))
		e.known[j] = out
	}
	return out
}

func (e *expectation) expect(v viewpoint, times []measurement) []float64 {
	out := make([]float64, len(e.ranker.places))
	for _, s := range e.ranker.expect(v.at, v.located, times) {
		out[s.id] = s.ms
	}
	return out
}

// eachEstimate calls visit with the most specific estimate for each place that has
// one.
func (e *expectation) eachEstimate(client netip.Addr, j joint, visit func(routing.LocationID, *rtt.Entry, rtt.Estimate)) {
	area := e.folded.facts[j.fact].area()
	entries := e.learned.Lookup(rtt.Network(client), area)
	if keyOf(client).hi>>(64-sixToFourBits) == sixToFour && client.Is6() && (len(entries) == 0 || entries[0].Scope.Network.Bits() <= sixToFourBits) {
		entries = e.learned.Lookup(rtt.Network(Unwrap(client)), area)
	}
	var seen []routing.LocationID
	for i := range entries {
		for _, estimate := range entries[i].Times {
			if id, known := e.ids[estimate.Location]; known && !slices.Contains(seen, id) {
				seen = append(seen, id)
				visit(id, &entries[i], estimate)
			}
		}
	}
}
