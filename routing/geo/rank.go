package geo

import (
	"cmp"
	"math"
	"slices"

	"meridian/routing"
)

// The distance model estimates a round-trip time as modelStartMs + km/modelKmPerMs. It was fitted
// to public measurements between cloud regions. The lower bound is km/lightKmPerMs, the round-trip
// time of light in fibre.
const (
	modelStartMs = 8.5
	modelKmPerMs = 63
	lightKmPerMs = 100
)

// cityKm is the distance within which two locations count as being in the same city, and so equally
// near to every client. It corresponds to less than a millisecond of round-trip time.
const cityKm = 50

// measurement is a measured round-trip time to a location.
type measurement struct {
	place routing.LocationID
	ms    float64
}

// ranker orders locations by the round-trip time that a client can expect.
type ranker struct {
	places []rankPlace
	sites  []site // scratch space that is reused between calls
}

type rankPlace struct {
	at      vector
	located bool
}

// site holds the distance and round-trip time from one client to one location.
type site struct {
	id             routing.LocationID
	ms             float64
	known, modeled bool
	km             float64
}

// micros returns the round-trip time in whole microseconds, so that floating-point errors do not
// affect comparisons.
func (s *site) micros() int64 { return int64(math.Round(s.ms * 1000)) }

// model estimates the round-trip time in milliseconds from the distance. bias is added to the
// estimate, to correct for a client whose connection is slower or faster than usual.
func (s *site) model(bias float64) float64 {
	return max(modelStartMs+s.km/modelKmPerMs+bias, s.km/lightKmPerMs)
}

// newRanker returns a ranker for the places. It gives all places in one city the same coordinates,
// so that clients are spread over them instead of all using the one that is slightly nearer.
// To prefer one of them, an operator can give them different times in the latency table, or nest a Priority
// profile.
func newRanker(places []Place) *ranker {
	r := &ranker{places: make([]rankPlace, len(places)), sites: make([]site, len(places))}
	var cities []vector
	for i, p := range places {
		if p.Coordinates == nil {
			continue
		}
		at := p.Coordinates.vector()
		city := slices.IndexFunc(cities, func(c vector) bool { return c.distanceKm(at) < cityKm })
		if city < 0 {
			city, cities = len(cities), append(cities, at)
		}
		r.places[i] = rankPlace{cities[city], true}
	}
	return r
}

// rank sorts the places by expected round-trip time. Places with neither a measurement nor a
// distance are omitted. ties lists the indexes in ranking whose time equals the previous one, to
// the microsecond.
func (r *ranker) rank(client Coordinates, located bool, measured []measurement) (ranking []routing.LocationID, ties []uint16) {
	return order(r.expect(client, located, measured))
}

// expect returns the expected round-trip time to each place for which one can be determined. It
// prefers measurements, and otherwise uses the distance model. The model is corrected by its median
// error for this client, because a client with a slow connection is probably slow to reach every
// place.
func (r *ranker) expect(client Coordinates, located bool, measured []measurement) []site {
	at := client.vector()
	for i, p := range r.places {
		s := site{id: routing.LocationID(i), modeled: located && p.located}
		if s.modeled {
			s.km = at.distanceKm(p.at)
		}
		r.sites[i] = s
	}
	bias := r.measure(measured)
	known := make([]site, 0, len(r.sites))
	for _, s := range r.sites {
		if !s.known && s.modeled {
			s.ms, s.known = s.model(bias), true
		}
		if s.known {
			known = append(known, s)
		}
	}
	return known
}

// order sorts locations by round-trip time. ties lists the indexes in ranking whose time equals the
// previous one.
func order(known []site) (ranking []routing.LocationID, ties []uint16) {
	slices.SortFunc(known, func(a, b site) int {
		return cmp.Or(cmp.Compare(a.micros(), b.micros()), cmp.Compare(a.id, b.id))
	})
	ranking = slices.Grow(ranking, len(known))
	for i, s := range known {
		ranking = append(ranking, s.id)
		if i > 0 && s.micros() == known[i-1].micros() {
			// The index fits in a uint16, because there are at most maxPlaces locations.
			ties = append(ties, uint16(i))
		}
	}
	return ranking, ties
}

// measure stores the measured round-trip times in r.sites. It returns the median number of
// milliseconds by which they exceed the times estimated from distance.
func (r *ranker) measure(measured []measurement) float64 {
	var excess []float64
	for _, m := range measured {
		s := &r.sites[m.place]
		s.ms, s.known = m.ms, true
		if s.modeled {
			excess = append(excess, m.ms-s.model(0))
		}
	}
	if len(excess) == 0 {
		return 0
	}
	slices.Sort(excess)
	return (excess[(len(excess)-1)/2] + excess[len(excess)/2]) / 2
}
