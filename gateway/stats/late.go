package stats

import (
	"cmp"
	"hash/maphash"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// LateTracker counts late requests, which arrive at a location or node while it is
// disabled.
type LateTracker struct {
	total   atomic.Uint64
	mu      sync.Mutex // held while starting a new period
	current atomic.Pointer[LatePeriod]
}

// LatePeriod holds the counters from the time that the location or node was disabled
// until the next time.
type LatePeriod struct {
	since    time.Time
	requests atomic.Uint64
	last     atomic.Int64 // time of the latest request, in nanoseconds after since; 0 if there was none
	ages     atomicHistogram
	seconds  [EvenBuckets]atomic.Uint64 // the same as ages, in one-second buckets
	networks topNetworks
}

// Begin returns the current period, after starting a new one if since is later than its
// start.
func (l *LateTracker) Begin(since time.Time) *LatePeriod {
	if p := l.current.Load(); p != nil && !since.After(p.since) {
		return p
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.current.Load(); p != nil && !since.After(p.since) {
		return p
	}
	p := &LatePeriod{since: since, networks: newTopNetworks()}
	l.current.Store(p)
	return p
}

// Arrived counts a late request. If since is zero, it uses the current period.
func (l *LateTracker) Arrived(since time.Time, client netip.Addr, at time.Time) {
	l.total.Add(1)
	p := l.current.Load()
	if !since.IsZero() || p == nil {
		p = l.Begin(cmp.Or(since, at))
	}
	p.observe(max(0, at.Sub(cmp.Or(since, p.since))), client, at)
	storeMax(&p.last, int64(max(1, at.Sub(p.since))))
}

// observe counts a request that arrived the given time after the location was disabled.
func (p *LatePeriod) observe(age time.Duration, client netip.Addr, at time.Time) {
	p.requests.Add(1)
	p.ages.observe(age)
	p.seconds[min(int(age/time.Second), EvenBuckets-1)].Add(1)
	p.networks.add(clientNetwork(client), at)
}

// storeMax atomically sets v to n if n is greater.
func storeMax(v *atomic.Int64, n int64) {
	for old := v.Load(); n > old && !v.CompareAndSwap(old, n); {
		old = v.Load()
	}
}

func (l *LateTracker) snapshot() Late {
	p := l.current.Load()
	if p == nil {
		return Late{}
	}
	out := Late{
		Since: p.since, Requests: p.requests.Load(), Ages: p.ages.snapshot(),
		Seconds: Histogram{Buckets: loadCounts(p.seconds[:]), Even: true}, Networks: p.networks.snapshot(),
	}
	if last := p.last.Load(); last > 0 {
		out.Last = p.since.Add(time.Duration(last))
	}
	return out
}

// clientNetwork returns the /24 or /48 network in which a client is counted.
func clientNetwork(client netip.Addr) netip.Prefix {
	n := 48
	if client.Is4() {
		n = 24
	}
	p, _ := client.Prefix(n) // the length is valid for the family
	return p
}

// Networks are sharded to reduce lock contention.
const (
	networkShards   = 16
	networksInShard = maxNetworks / networkShards
	maxNetworks     = 4096
)

// topNetworks tracks the client networks with the most late requests in bounded memory,
// using the Space-Saving algorithm of Metwally et al.
type topNetworks struct {
	seed   maphash.Seed
	shards []networkShard
}

type networkShard struct {
	mu sync.Mutex
	m  map[netip.Prefix]*Network
}

func newTopNetworks() topNetworks {
	n := topNetworks{seed: maphash.MakeSeed(), shards: make([]networkShard, networkShards)}
	for i := range n.shards {
		n.shards[i].m = map[netip.Prefix]*Network{}
	}
	return n
}

func (n *topNetworks) add(p netip.Prefix, at time.Time) {
	s := &n.shards[maphash.Comparable(n.seed, p)%networkShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := s.m[p]
	if seen == nil {
		seen = s.insert(p)
	}
	seen.Requests++
	if at.After(seen.Last) {
		seen.Last = at
	}
}

// insert adds a network. If the shard is full, it replaces the network with the fewest
// requests and inherits that count as its possible error. The caller holds mu.
func (s *networkShard) insert(p netip.Prefix) *Network {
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

// snapshot returns the networks, sorted by requests in descending order.
func (n *topNetworks) snapshot() []Network {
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
