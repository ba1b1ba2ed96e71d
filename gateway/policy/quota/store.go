package quota

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// MaxShares is the capacity of a Store. A full one can be encoded in less than 16 MiB.
	MaxShares = 200_000
	// MaxValue is the highest limit, and the value at which counters stop growing.
	MaxValue = 1 << 60

	numShards      = 64
	sharesPerShard = MaxShares / numShards

	// protectedLimit replaces the limit of a protected counter.
	protectedLimit = 0
)

// share is what one node has added to a counter.
//
// After a crash, a node may remember less than it has told its peers. It therefore keeps
// the usage of its current run apart from that of earlier runs, so that a peer can correct
// the latter without overwriting the former.
type share struct {
	node    uint64
	run     int64
	earlier int64 // added before run
	current int64 // added during run
}

func (s share) total() int64 { return min(s.earlier+s.current, MaxValue) }

// merge combines two versions of the same node's share.
func (s share) merge(other share) share {
	if other.run > s.run {
		s, other = other, s
	}
	if other.run < s.run {
		other.earlier, other.current = other.total(), 0
	}
	s.earlier, s.current = max(s.earlier, other.earlier), max(s.current, other.current)
	return s
}

type counter struct {
	shares  []share
	limit   int64  // only used to choose which counter to evict
	version uint64 // of the Store at the last change
}

func (c *counter) used() (sum int64) {
	if c == nil {
		return 0
	}
	for _, s := range c.shares {
		sum = min(sum+s.total(), MaxValue)
	}
	return sum
}

// fullness orders counters for eviction. It is the used fraction of the limit, except that
// protected counters rank above all others.
func (c *counter) fullness() float64 {
	const ceiling = 1 << 20
	if c.limit == protectedLimit {
		return ceiling + float64(c.used())
	}
	return min(float64(c.used())/float64(c.limit), ceiling)
}

func (c *counter) indexOf(node uint64) int {
	return slices.IndexFunc(c.shares, func(s share) bool { return s.node == node })
}

// shard holds a subset of the counters under one lock.
type shard struct {
	mu       sync.Mutex
	counters map[ID]*counter
	recent   map[ID]*counter // those that this node has added to since Store.Recent
	shares   int
}

// shareOf returns a counter and a node's share of it, and creates them if necessary.
func (h *shard) shareOf(id ID, node uint64, limit int64) (*counter, *share) {
	c := h.counters[id]
	if c == nil {
		c = &counter{limit: limit}
		h.counters[id] = c
	}
	if limit == protectedLimit {
		c.limit = limit
	}
	i := c.indexOf(node)
	if i < 0 {
		i, c.shares = len(c.shares), append(c.shares, share{node: node})
		h.shares++
	}
	return c, &c.shares[i]
}

func (h *shard) remove(id ID) {
	h.shares -= len(h.counters[id].shares)
	delete(h.counters, id)
	delete(h.recent, id)
}

// leastUsed returns the counter that is furthest from its limit among a few random ones.
// A flood of new keys therefore displaces its own keys rather than those near their quota.
func (h *shard) leastUsed() (victim ID, fullness float64) {
	seen, unprotected := 0, 0
	for id, c := range h.counters {
		if f := c.fullness(); seen == 0 || f < fullness {
			victim, fullness = id, f
		}
		if c.limit != protectedLimit {
			unprotected++
		}
		if seen++; unprotected == 16 || seen == 256 {
			break
		}
	}
	return victim, fullness
}

// Store holds one node's copy of all counters. It is safe for concurrent use, and
// implements prometheus.Collector.
type Store struct {
	node    uint64
	run     int64
	version atomic.Uint64
	evicted atomic.Uint64
	shards  [numShards]shard
}

// New returns an empty Store for a node, whose name must be unique in its cluster.
func New(node string, now time.Time) *Store {
	sum := sha256.Sum256([]byte(node))
	s := &Store{node: binary.BigEndian.Uint64(sum[:]), run: runAt(now)}
	for i := range s.shards {
		s.shards[i].counters, s.shards[i].recent = map[ID]*counter{}, map[ID]*counter{}
	}
	return s
}

// lock returns the locked shard of a counter.
func (s *Store) lock(id ID) *shard {
	h := &s.shards[id.hash[0]%numShards]
	h.mu.Lock()
	return h
}

// eachShard calls visit with each shard while it is locked.
func (s *Store) eachShard(visit func(*shard)) {
	for i := range s.shards {
		h := &s.shards[i]
		h.mu.Lock()
		visit(h)
		h.mu.Unlock()
	}
}

// Used returns the value of a counter, as far as this node knows.
func (s *Store) Used(id ID) int64 {
	h := s.lock(id)
	defer h.mu.Unlock()
	c := h.counters[id.Protected(false)]
	if c != nil && id.protected { // an older release may have saved it with a limit
		c.limit = protectedLimit
	}
	return c.used()
}

// Take adds n to a counter and returns true, unless that would exceed the limit.
func (s *Store) Take(id ID, n, limit int64) bool {
	h := s.lock(id)
	defer h.mu.Unlock()
	if n > limit-h.counters[id.Protected(false)].used() {
		return false
	}
	s.add(h, id, n, limit)
	return true
}

// Add adds n to a counter even if that exceeds the limit.
func (s *Store) Add(id ID, n, limit int64) {
	h := s.lock(id)
	defer h.mu.Unlock()
	s.add(h, id, n, limit)
}

func (s *Store) add(h *shard, id ID, n, limit int64) {
	if n <= 0 {
		return
	}
	if id.protected {
		id, limit = id.Protected(false), protectedLimit
	}
	c, own := h.shareOf(id, s.node, limit)
	*own = own.merge(share{node: s.node, run: s.run})
	own.current = min(own.current+min(n, MaxValue), MaxValue)
	if c.limit != protectedLimit {
		c.limit = min(limit, MaxValue)
	}
	c.version, h.recent[id] = s.version.Add(1), c
	s.trim(h)
}

// trim evicts counters until the shard is within its capacity.
func (s *Store) trim(h *shard) {
	for h.shares > sharesPerShard {
		victim, _ := h.leastUsed()
		h.remove(victim)
		s.evicted.Add(1)
	}
}

// merge combines a counter from another node or from disk with the local one.
func (s *Store) merge(id ID, other *counter) {
	h := s.lock(id)
	defer h.mu.Unlock()
	if h.counters[id] == nil && h.shares+len(other.shares) > sharesPerShard {
		// Without this check, full nodes would pass evicted counters back and forth forever.
		if _, fullness := h.leastUsed(); other.fullness() <= fullness {
			s.evicted.Add(1)
			return
		}
	}
	for _, theirs := range other.shares {
		c, ours := h.shareOf(id, theirs.node, other.limit)
		if merged := ours.merge(theirs); merged != *ours {
			*ours, c.version = merged, s.version.Add(1)
		}
	}
	s.trim(h)
}

// Expire deletes the counters whose windows have ended.
func (s *Store) Expire(now time.Time) {
	s.eachShard(func(h *shard) {
		for id := range h.counters {
			if id.expired(now) {
				h.remove(id)
			}
		}
	})
}

// Version returns a number that increases whenever a counter does. It starts at 0.
func (s *Store) Version() uint64 { return s.version.Load() }

// Shares returns how much of MaxShares is in use.
func (s *Store) Shares() (n int) {
	s.eachShard(func(h *shard) { n += h.shares })
	return n
}

// Describe implements prometheus.Collector.
func (s *Store) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(s, out) }

// Collect implements prometheus.Collector.
func (s *Store) Collect(out chan<- prometheus.Metric) {
	entries := prometheus.NewDesc("meridian_quota_entries", "Number of entries in the quota table: one for each key, window and gateway.", nil, nil)
	evicted := prometheus.NewDesc("meridian_quota_evicted_keys_total", "Number of quota keys discarded because the table was full.", nil, nil)
	out <- prometheus.MustNewConstMetric(entries, prometheus.GaugeValue, float64(s.Shares()))
	out <- prometheus.MustNewConstMetric(evicted, prometheus.CounterValue, float64(s.evicted.Load()))
}
