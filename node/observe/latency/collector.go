package latency

import (
	"math"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/sampling"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// Collector gathers the measurements of one node until the learner takes them. It
// keeps networks, never full addresses. Its methods may be called concurrently.
//
// It implements sampling.Sink and prometheus.Collector.
type Collector struct {
	location routing.LocationName
	enabled  atomic.Bool

	taken     atomic.Uint64
	skipped   [sampling.Reasons]atomic.Uint64
	resolvers atomic.Uint64
	dropped   atomic.Uint64

	mu       sync.Mutex
	batch    *rtt.Batch
	networks recentNetworks

	recentMu     sync.Mutex
	measured     recentCount
	unmeasurable recentCount
}

// NewCollector returns a collector for a node at a location. The gateway takes no
// samples before SetEnabled is called.
func NewCollector(location routing.LocationName) *Collector {
	return &Collector{location: location, batch: &rtt.Batch{}}
}

// SetEnabled sets whether this node has a gateway that should measure its clients.
func (c *Collector) SetEnabled(enabled bool) { c.enabled.Store(enabled) }

// Enabled reports whether the gateway should take samples.
func (c *Collector) Enabled() bool { return c.enabled.Load() }

// Record notes the round-trip time of a client's connection to this node.
func (c *Collector) Record(client netip.Addr, roundTrip time.Duration) {
	scope, ms := rtt.Scope{Network: rtt.Network(client)}, float64(roundTrip)/float64(time.Millisecond)
	c.taken.Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.networks.add(scope.Network)
	if !c.batch.Add(scope, c.location, ms) {
		c.dropped.Add(1)
	}
}

// Skip counts a connection that could not be sampled.
func (c *Collector) Skip(reason sampling.Reason) { c.skipped[reason].Add(1) }

// RecordResolver notes that a client uses a resolver that sends no client subnet.
func (c *Collector) RecordResolver(client, resolver netip.Addr) {
	c.resolvers.Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.batch.AddResolver(rtt.Network(client), rtt.Network(resolver)) {
		c.dropped.Add(1)
	}
}

// Take returns what was collected since the last call.
func (c *Collector) Take() *rtt.Batch {
	c.mu.Lock()
	defer c.mu.Unlock()
	batch := c.batch
	c.batch = &rtt.Batch{}
	return batch
}

// A gateway stops counting as measuring when it has had at least minUnmeasurable
// recent client connections that it could not measure, and has measured no more than
// minMeasuredShare of all. Any client can cause such connections by sending a proxy's
// header, so they are ignored while the gateway measures manyNetworks different
// networks within manyNetworksPeriod.
const (
	minUnmeasurable  = 4
	minMeasuredShare = 0.05
	recentHalfLife   = 5 * time.Minute

	manyNetworks       = 16
	manyNetworksPeriod = 10 * time.Minute
)

// Measuring reports whether this node measures the clients that are sent to it.
// It does not if it has no gateway, or if its connections come from proxies.
func (c *Collector) Measuring() bool {
	c.mu.Lock()
	many := c.networks.many()
	c.mu.Unlock()

	c.recentMu.Lock()
	defer c.recentMu.Unlock()
	now := time.Now()
	measured := c.measured.update(now, c.taken.Load())
	unmeasurable := c.unmeasurable.update(now, c.skipped[sampling.Proxy].Load()+c.skipped[sampling.Unmeasured].Load())
	return c.Enabled() && (many || unmeasurable < minUnmeasurable || measured > minMeasuredShare*(measured+unmeasurable))
}

// recentNetworks holds the last few networks that were measured, the latest last.
type recentNetworks []measuredNetwork

type measuredNetwork struct {
	network netip.Prefix
	at      time.Time
}

func (r *recentNetworks) add(network netip.Prefix) {
	i := slices.IndexFunc(*r, func(m measuredNetwork) bool { return m.network == network })
	if i >= 0 || len(*r) == manyNetworks {
		*r = slices.Delete(*r, max(i, 0), max(i, 0)+1)
	}
	*r = append(*r, measuredNetwork{network, time.Now()})
}

func (r *recentNetworks) many() bool {
	return len(*r) == manyNetworks && time.Since((*r)[0].at) < manyNetworksPeriod
}

// recentCount follows a counter, and lets its earlier growth fade.
type recentCount struct {
	updated time.Time
	total   uint64
	recent  float64
}

func (r *recentCount) update(now time.Time, total uint64) float64 {
	r.recent = r.recent*math.Exp2(-float64(now.Sub(r.updated))/float64(recentHalfLife)) + float64(total-r.total)
	r.updated, r.total = now, total
	return r.recent
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, out) }

// Collect implements prometheus.Collector.
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	counter := func(name, help string, labels prometheus.Labels, n *atomic.Uint64) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, labels), prometheus.CounterValue, float64(n.Load()))
	}
	counter("meridian_latency_samples_taken_total", "Round-trip times that this node's gateway has measured.", nil, &c.taken)
	counter("meridian_latency_resolver_samples_total", "Beacon lookups that showed which resolver a client network uses.", nil, &c.resolvers)
	counter("meridian_latency_samples_dropped_total", "Samples dropped because the node's buffer was full.", nil, &c.dropped)
	for reason := range sampling.Reasons {
		counter("meridian_latency_samples_skipped_total", "Samples not taken, by reason.", prometheus.Labels{"reason": reason.String()}, &c.skipped[reason])
	}
}
