package dnsserver

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"meridian/routing"
)

// Asked is how many queries for a profile came from a network, as far as a sample
// shows.
type Asked struct {
	Profile routing.ProfileName
	Client  routing.Client // a /24 or /48, or shorter; Bits is 0 for the network of a resolver that sent no client subnet
	Queries float64
}

// A sample has a random part of the queries of one period and of the one before:
// each query of a period has the same chance to be in it, however many there are
// (Vitter's algorithm R). It holds networks, never whole addresses.
type sample struct {
	seen atomic.Uint64 // queries of this period

	mu     sync.Mutex
	now    period
	before period
}

// period is a part of a sample. Queries without a profile are not there yet.
type period struct {
	since time.Time
	seen  uint64 // in the period before
	kept  []Asked
}

const (
	// sampled is how many queries of a period one socket keeps.
	sampled = 2048
	// A period ends after shortPeriod or, with fewer queries than that, after
	// longPeriod.
	shortPeriod = time.Hour
	longPeriod  = 12 * time.Hour
)

func newSample() *sample {
	return &sample{now: period{kept: make([]Asked, sampled)}, before: period{kept: make([]Asked, sampled)}}
}

// note counts a query, and seldom keeps it: the more there have been, the less.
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

// network returns the network of a client in which routing treats all alike.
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

// read appends what is known of both periods.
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

// Asked returns who has sent queries for profiles in the last hours, and how many
// there were since when.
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
