package limit

import (
	"cmp"
	"crypto/sha256"
	"hash/maphash"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	numShards   = 64
	defaultKeys = 1 << 16
	maxKeys     = 1 << 20
	maxPeriod   = 24 * time.Hour
	maxCalls    = 1 << 30
	maxSkipped  = 256
)

// Options configures a Limiter.
type Options struct {
	Keys int // maximum number of keys, between 64 and 1<<20; default 65536
}

// Result is the result of checking a call against its limit.
type Result struct {
	Allowed    bool
	Remaining  int           // calls that the location has left in the window, as far as this node knows; 0 if refused
	RetryAfter time.Duration // time until a call may be allowed; 0 if allowed
}

// Limiter holds the counters of one node. It is safe for concurrent use, and implements
// prometheus.Collector.
type Limiter struct {
	seed     maphash.Seed
	random   func() float64
	epoch    time.Time
	perShard int
	shards   [numShards]shard
	peers    atomic.Pointer[[]*peer] // copied on write
	peersMu  sync.Mutex              // held while replacing peers
	evicted  atomic.Uint64
	watcher  atomic.Pointer[watcher] // nil outside Watch
}

// New returns an empty Limiter.
func New(o Options) *Limiter {
	if o.Keys <= 0 {
		o.Keys = defaultKeys
	}
	l := &Limiter{seed: maphash.MakeSeed(), random: rand.Float64, epoch: time.Now()}
	l.perShard = min(max(o.Keys, numShards), maxKeys) / numShards
	for i := range l.shards {
		l.shards[i].counters = make(map[counterID]*counter)
	}
	l.peers.Store(new([]*peer))
	return l
}

// Take counts n calls for key if they all fit within the limit of calls per period, and
// none otherwise. A counter is identified by key and period, so the limit may differ
// between calls. If n is less than 1, Take behaves like Peek.
func (l *Limiter) Take(key string, calls int, period time.Duration, n int, now time.Time) Result {
	return l.count(key, request{calls: calls, n: n}, period, now)
}

// Add counts n calls for key even if they exceed the limit. It is for counts that are
// known only after the response. The result says whether the next call would be
// allowed.
func (l *Limiter) Add(key string, calls int, period time.Duration, n int, now time.Time) Result {
	return l.count(key, request{calls: calls, n: n, force: true}, period, now)
}

// Peek returns what Take would return for one call, without counting it.
func (l *Limiter) Peek(key string, calls int, period time.Duration, now time.Time) Result {
	return l.count(key, request{calls: calls}, period, now)
}

// Protect keeps an existing counter from being evicted, unless nearly all are protected. It is
// for keys that clients cannot make up.
func (l *Limiter) Protect(key string, period time.Duration) {
	id := newCounterID(key, period)
	c := l.shardFor(id)
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := c.counters[id]; k != nil {
		k.protected = true
	}
}

func (l *Limiter) count(key string, a request, period time.Duration, now time.Time) Result {
	a.calls, a.n = min(a.calls, maxCalls), min(a.n, maxCalls)
	id := newCounterID(key, period)
	if w := l.watcher.Load(); w != nil && a.n > 0 {
		w.add(watchedKey{id, a.calls}, now)
	}
	c, at := l.shardFor(id), l.sinceEpoch(now)
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.counters[id]
	switch {
	case k == nil && a.n < 1:
		k = &counter{id: id}
	case k == nil:
		k = l.add(c, id, at)
	}
	if a.n < 1 {
		k.log.slide(at, id.period)
		return k.check(request{calls: a.calls, n: 1}, l.peerTotals(k, at), at)
	}
	return k.take(a, l.peerTotals(k, at), at)
}

// sinceEpoch returns the time from the limiter's creation to now. It is monotonic if
// now has a monotonic clock reading.
func (l *Limiter) sinceEpoch(now time.Time) time.Duration { return now.Sub(l.epoch) }

func (l *Limiter) shardFor(id counterID) *shard {
	return &l.shards[maphash.Comparable(l.seed, id)%numShards]
}

// add creates a counter, evicting another if the shard is full. The caller holds the
// shard's lock.
func (l *Limiter) add(c *shard, id counterID, at time.Duration) *counter {
	c.dropIdle(at)
	if len(c.counters) >= l.perShard {
		c.evict(at)
		l.evicted.Add(1)
	}
	k := &counter{id: counterID{strings.Clone(id.key), id.period}} // the key may be a slice of a larger string, which must not stay alive
	c.counters[k.id] = k
	return k
}

// shard holds a subset of the counters under one lock.
type shard struct {
	mu       sync.Mutex
	counters map[counterID]*counter
	_        [40]byte // padding, so that each shard has a separate cache line
}

// dropIdle inspects two counters and deletes them if they are idle. It runs for each
// new counter, so idle ones cannot accumulate.
func (c *shard) dropIdle(at time.Duration) {
	seen := 0
	for id, k := range c.counters {
		if k.log.slide(at, id.period); k.idle() {
			delete(c.counters, id)
		}
		if seen++; seen == 2 {
			return
		}
	}
}

// evict deletes the counter that is furthest from its limit among a few random ones. A
// flood of new keys therefore displaces its own keys rather than those that are being
// limited. Protected counters that are in use are skipped, up to maxSkipped of them.
func (c *shard) evict(at time.Duration) {
	var victim, fallback *counter
	seen, skipped := 0, 0
	for id, k := range c.counters {
		if k.log.slide(at, id.period); k.protected && k.log.used > 0 {
			fallback, skipped = emptier(fallback, k), skipped+1
		} else {
			victim, seen = emptier(victim, k), seen+1
		}
		if seen == 8 || skipped == maxSkipped {
			break
		}
	}
	delete(c.counters, cmp.Or(victim, fallback).id)
}

// emptier returns the counter that is further from its limit. a may be nil.
func emptier(a, b *counter) *counter {
	if a == nil || b.fullness() < a.fullness() {
		return b
	}
	return a
}

// maxKey is the length of the longest key that is stored verbatim. Longer keys are
// stored as a hash.
const maxKey = 128

// counterID identifies a counter.
type counterID struct {
	key    string
	period time.Duration
}

// newCounterID returns the ID of the counter for key and period.
func newCounterID(key string, period time.Duration) counterID {
	if len(key) > maxKey {
		sum := sha256.Sum256([]byte(key))
		key = string(sum[:])
	}
	return counterID{key, min(max(period, time.Millisecond), maxPeriod)}
}

// Describe implements prometheus.Collector.
func (l *Limiter) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(l, out) }

// Collect implements prometheus.Collector.
func (l *Limiter) Collect(out chan<- prometheus.Metric) {
	show := func(name, help string, kind prometheus.ValueType, n float64) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, nil), kind, n)
	}
	peers, at := 0, l.sinceEpoch(time.Now())
	for _, p := range *l.peers.Load() {
		if p.live(at) {
			peers++
		}
	}
	show("meridian_limit_keys", "Number of rate limit keys that are currently tracked.", prometheus.GaugeValue, float64(l.keys()))
	show("meridian_limit_evicted_keys_total", "Number of rate limit keys evicted before their window was empty because the table was full.", prometheus.CounterValue, float64(l.evicted.Load()))
	show("meridian_limit_peers", "Number of other nodes in this location whose usage counts towards rate limits.", prometheus.GaugeValue, float64(peers))
}

func (l *Limiter) keys() (n int) {
	for i := range l.shards {
		c := &l.shards[i]
		c.mu.Lock()
		n += len(c.counters)
		c.mu.Unlock()
	}
	return n
}
