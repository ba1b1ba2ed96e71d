package geo

import (
	"net/netip"
	"slices"

	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// RoundTrip is the round-trip time between a client and a place.
type RoundTrip struct {
	// Ms is the expected round-trip time in milliseconds, ignoring learned latency. It is 0 if
	// unknown.
	Ms float64
	// Configured is true if Ms comes from the operator's latency table, and false if it was
	// estimated from distance.
	Configured bool

	// Measured is the round-trip time learned from samples, or nil if there is none. If several
	// entries of the rtt.Table have a time for this client and location, the most specific is used.
	Measured *rtt.Estimate
	// Kind says whether Measured was measured directly or aggregated from several networks.
	Kind rtt.Kind
	// Scope is the network or geographic area that Measured applies to.
	Scope rtt.Scope
}

// RoundTrips describes the round-trip times of one client.
type RoundTrips struct {
	// To holds the round-trip time to each location, indexed by routing.LocationID.
	To []RoundTrip
	// Fixed is true if the operator's latency table or an override covers the client. Routing then
	// ignores learned times.
	Fixed bool
	// Route holds the client's preferred locations, as learned from measurements.
	Route rtt.Route
}

// rttCalculator computes the round-trip times from clients to locations. It caches the results that
// do not depend on learned latency.
type rttCalculator struct {
	folded  *mergedLayers
	latency *latencyIndex
	learned *rtt.Table
	ids     map[routing.LocationName]routing.LocationID
	ranker  *ranker
	cache   map[clientGroup][]float64
}

func (s *Source) newRTTCalculator(places []Place, latency *LatencyTable, learned *rtt.Table) *rttCalculator {
	return &rttCalculator{s.current.Load(), indexLatency(latency, places), learned, placeIDs(places), newRanker(places), map[clientGroup][]float64{}}
}

// Times returns a function that gives the round-trip times in milliseconds from a client to all
// places, by LocationID. In order of precedence, a time comes from the operator's latency table,
// the learned table or the distance. It is 0 if unknown. Both tables may be nil.
//
// The function is not safe for concurrent use, and its results must not be modified.
func (s *Source) Times(places []Place, latency *LatencyTable, learned *rtt.Table) func(client netip.Addr) []float64 {
	return s.newRTTCalculator(places, latency, learned).times
}

// RoundTrips returns the round-trip time from a client to each place, and where each time came
// from. latency and learned may be nil.
func (s *Source) RoundTrips(places []Place, latency *LatencyTable, learned *rtt.Table, client netip.Addr) RoundTrips {
	e := s.newRTTCalculator(places, latency, learned)
	client = client.Unmap().WithZone("")
	j := e.groupOf(client)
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
	out.Route = learned.Route(rtt.Network(Unwrap(client)), e.folded.facts[j.fact].area())
	return out
}

func (e *rttCalculator) times(client netip.Addr) []float64 {
	client = client.Unmap().WithZone("")
	j := e.groupOf(client)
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
	return e.expect(e.folded.facts[j.fact].viewpoint(0, 0), learned)
}

// groupOf looks up the geolocation record and the configured round-trip times of an address, which
// must not be IPv4-mapped. It returns the zero clientGroup for an invalid address.
func (e *rttCalculator) groupOf(client netip.Addr) clientGroup {
	if !client.IsValid() {
		return clientGroup{}
	}
	facts, latency := e.folded.ipv6, e.latency.ipv6
	if client.Is4() {
		facts, latency = e.folded.ipv4, e.latency.ipv4
	}
	return clientGroup{facts.find(keyOf(client)), latency.find(keyOf(client))}
}

// unlearned returns the round-trip times in milliseconds from the clients in j to each location. It
// uses only the operator's latency table and the distances.
func (e *rttCalculator) unlearned(j clientGroup) []float64 {
	out, done := e.cache[j]
	if !done {
		v := e.folded.facts[j.fact].viewpoint(j.latency, 0)
		out = e.expect(v, e.latency.times(v.geo, v.latency))
		e.cache[j] = out
	}
	return out
}

func (e *rttCalculator) expect(v viewpoint, times []measurement) []float64 {
	out := make([]float64, len(e.ranker.places))
	for _, s := range e.ranker.expect(v.at, v.located, times) {
		out[s.id] = s.ms
	}
	return out
}

// eachEstimate calls visit once for each location that has a learned round-trip time for the
// client. If there are several times, such as for the client's network and for its geographic area,
// the most specific is used.
func (e *rttCalculator) eachEstimate(client netip.Addr, j clientGroup, visit func(routing.LocationID, *rtt.Entry, rtt.Estimate)) {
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
