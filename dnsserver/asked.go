package dnsserver

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"meridian/routing"
)

// Asked is the estimated number of queries that a network sent for a profile, based on
// a sample.
type Asked struct {
	Profile routing.ProfileName
	Client  routing.Client // a /24 or /48, or shorter; Bits is 0 for the network of a resolver that sent no client subnet
	Queries float64
}

// sample is a uniform random sample of the queries in the current and the previous
// period (reservoir sampling, Vitter's algorithm R). It stores networks, never full
// addresses.
type sample struct {
	seen atomic.Uint64 // queries of this period

	mu     sync.Mutex
	now    period
	before period
}

// period holds the sampled queries of one period. Entries without a profile are unused
// slots.
type period struct {
	since time.Time
	seen  uint64 // in the period before
	kept  []Asked
}

const (
	// sampled is the number of queries that one socket stores per period.
	sampled = 2048
	// A period ends after shortPeriod or, with fewer queries than that, after
	// longPeriod.
	shortPeriod = time.Hour
	longPeriod  = 12 * time.Hour
)

func newSample() *sample {
	return &sample{now: period{kept: make([]Asked, sampled)}, before: period{kept: make([]Asked, sampled)}}
}

// note counts a query and adds it to the sample with a probability that falls as the
// count grows.
func (s *sample) note(x *exchange) {
	n := s.seen.Add(1)
	at := n - 1
	if n > sampled {
		if at, _ = bits.Mul64(x.question.Draw, n); at >= sampled {
			return
		}
	}
	s.keep(at, x)
}

func (s *sample) keep(at uint64, x *exchange) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.now.since.IsZero() {
		s.now.since = x.now
	}
	if age := x.now.Sub(s.now.since); age >= longPeriod || age >= shortPeriod && s.seen.Load() >= sampled {
		s.now, s.before = s.before, s.now
		s.before.seen = s.seen.Swap(1) - 1
		clear(s.now.kept)
		s.now.since, at = x.now, 0
	}
	s.now.kept[at] = Asked{Profile: x.view.plan().Profiles[x.question.Profile].Name, Client: network(x.question.Client)}
}

// network returns the client's network, within which routing treats all clients alike.
func network(c routing.Client) routing.Client {
	length := 48
	if c.Addr.Is4() {
		length = 24
	}
	p, err := c.Addr.Prefix(length)
	if err != nil { // not an address
		return routing.Client{}
	}
	return routing.Client{Addr: p.Addr(), Bits: min(c.Bits, uint8(length))}
}

// read appends the sampled queries of both periods.
func (s *sample) read(all []Asked) (out []Asked, since time.Time, queries uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now.seen = s.seen.Load()
	for _, p := range []*period{&s.before, &s.now} {
		from := len(all)
		for _, a := range p.kept {
			if a.Client.Addr.IsValid() {
				all = append(all, a)
			}
		}
		for i := from; i < len(all); i++ {
			all[i].Queries = float64(p.seen) / float64(len(all)-from)
		}
		if len(all) > from {
			queries += p.seen
			if since.IsZero() {
				since = p.since
			}
		}
	}
	return all, since, queries
}

// Asked returns the networks that queried profiles in the last few hours, the total
// number of queries, and the start of that time span.
func (s *Server) Asked() (all []Asked, since time.Time, queries uint64) {
	for _, c := range s.allCounters() {
		var from time.Time
		var n uint64
		if all, from, n = c.asked.read(all); n > 0 && (since.IsZero() || from.Before(since)) {
			since = from
		}
		queries += n
	}
	return all, since, queries
}
