package gateway

import (
	"cmp"
	"hash/maphash"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// lateness counts late requests: those that arrive at a location or node while
// it is disabled.
type lateness struct {
	total atomic.Uint64
	mu    sync.Mutex // held to begin a period
	now   atomic.Pointer[period]
}

// period is the time from one disabling of the location or node to the next.
type period struct {
	since                      time.Time
	requests, relayed, refused atomic.Uint64
	last                       atomic.Int64 // ns since `since`; 0: none
	ages                       histogram
	seconds                    [EvenBuckets]atomic.Uint64 // the same, for an even Histogram
	networks                   networks
}

// begin starts a new period at since, unless the newest one began then or
// later. It returns the newest period.
func (l *lateness) begin(since time.Time) *period {
	if p := l.now.Load(); p != nil && !since.After(p.since) {
		return p
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.now.Load(); p != nil && !since.After(p.since) {
		return p
	}
	p := &period{since: since, networks: newNetworks()}
	l.now.Store(p)
	return p
}

// arrived counts a late request and returns its period. If since is zero, that
// is the newest one.
func (l *lateness) arrived(since time.Time, client netip.Addr, at time.Time) *period {
	l.total.Add(1)
	p := l.now.Load()
	if !since.IsZero() || p == nil {
		p = l.begin(cmp.Or(since, at))
	}
	age := max(0, at.Sub(cmp.Or(since, p.since)))
	p.requests.Add(1)
	p.ages.observe(age)
	p.seconds[min(int(age/time.Second), EvenBuckets-1)].Add(1)
	raise(&p.last, int64(max(1, at.Sub(p.since))))
	p.networks.add(network(client), at)
	return p
}

// ArrivedLate counts a connection of a listener that arrives at a disabled
// location or node, as a request is counted.
func (g *Gateway) ArrivedLate(r Route, client netip.Addr) {
	outcome := OutcomeRelayed
	if r.Refuse {
		outcome = OutcomeRefused
	}
	g.account.late.arrived(r.OffSince, client, time.Now()).ended(outcome)
}

// raise sets v to n if that is greater.
func raise(v *atomic.Int64, n int64) {
	for old := v.Load(); n > old && !v.CompareAndSwap(old, n); {
		old = v.Load()
	}
}

// ended counts the outcome of a late request; a nil period means that the
// request was not late.
func (p *period) ended(o Outcome) {
	switch {
	case p == nil:
	case o == OutcomeRelayed:
		p.relayed.Add(1)
	case o == OutcomeRefused:
		p.refused.Add(1)
	}
}

func (l *lateness) snapshot() Late {
	p := l.now.Load()
	if p == nil {
		return Late{}
	}
	out := Late{
		Since: p.since, Requests: p.requests.Load(), Relayed: p.relayed.Load(), Refused: p.refused.Load(),
		Ages: p.ages.snapshot(), Seconds: Histogram{Buckets: numbers(p.seconds[:]), Even: true}, Networks: p.networks.snapshot(),
	}
	if last := p.last.Load(); last > 0 {
		out.Last = p.since.Add(time.Duration(last))
	}
	return out
}

// network is the network that a client is counted in: its /24 or /48.
func network(client netip.Addr) netip.Prefix {
	n := 48
	if client.Is4() {
		n = 24
	}
	p, err := client.Prefix(n)
	if err != nil {
		return netip.Prefix{}
	}
	return p
}

// Networks are kept in shards, so that goroutines seldom wait for each other.
const (
	networkShards   = 16
	networksInShard = maxNetworks / networkShards
	maxNetworks     = 4096
)

// networks holds the client networks with the most late requests, in limited
// memory (the Space-Saving algorithm of Metwally et al.).
type networks struct {
	seed   maphash.Seed
	shards []networkShard
}

type networkShard struct {
	mu sync.Mutex
	m  map[netip.Prefix]*Network
}

func newNetworks() networks {
	n := networks{seed: maphash.MakeSeed(), shards: make([]networkShard, networkShards)}
	for i := range n.shards {
		n.shards[i].m = map[netip.Prefix]*Network{}
	}
	return n
}

func (n *networks) add(p netip.Prefix, at time.Time) {
	s := &n.shards[maphash.Comparable(n.seed, p)%networkShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := s.m[p]
	if seen == nil {
		seen = s.enter(p)
	}
	seen.Requests++
	if at.After(seen.Last) {
		seen.Last = at
	}
}

// enter adds a network. If there is no room, it replaces the one with the
// fewest requests and takes over its count as the possible error. Callers hold
// mu.
func (s *networkShard) enter(p netip.Prefix) *Network {
	seen := &Network{Prefix: p}
	if len(s.m) >= networksInShard {
		var rarest *Network
		for _, one := range s.m {
			if rarest == nil || one.Requests < rarest.Requests {
				rarest = one
			}
		}
		delete(s.m, rarest.Prefix)
		seen.Requests, seen.Over = rarest.Requests, rarest.Requests
	}
	s.m[p] = seen
	return seen
}

// snapshot returns the networks, the most frequent first.
func (n *networks) snapshot() []Network {
	var out []Network
	for i := range n.shards {
		s := &n.shards[i]
		s.mu.Lock()
		for _, seen := range s.m {
			out = append(out, *seen)
		}
		s.mu.Unlock()
	}
	slices.SortFunc(out, func(a, b Network) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), a.Prefix.Compare(b.Prefix))
	})
	return out
}
