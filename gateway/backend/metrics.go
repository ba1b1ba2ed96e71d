package backend

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/backend/breaker"
)

// outcome is the result of an attempt, as used in metric labels.
type outcome int

const (
	outcome1xx outcome = iota
	outcome2xx
	outcome3xx
	outcome4xx
	outcome5xx
	outcomeConnectFailed
	outcomeTimeout
	outcomeInterrupted
	outcomeCancelled
	outcomeLocalError
	outcomeConnected // Target.Dial opened a working connection
	numOutcomes
)

// String returns the metric label value.
func (o outcome) String() string {
	return [numOutcomes]string{"1xx", "2xx", "3xx", "4xx", "5xx", "connect", "timeout", "broken", "cancelled", "local", "connected"}[o]
}

func (o outcome) isError() bool {
	return o == outcome5xx || o == outcomeConnectFailed || o == outcomeTimeout || o == outcomeInterrupted
}

func outcomeOf(o breaker.Outcome, err error) outcome {
	switch {
	case o.Status > 0:
		return outcome(min(max(o.Status/100, 1), 5) - 1)
	case o.Ignored && isLocalError(err):
		return outcomeLocalError
	case o.Ignored:
		return outcomeCancelled
	case o.Reason == breaker.BackendConnectionFailure:
		return outcomeConnectFailed
	case o.Reason == breaker.Timeout:
		return outcomeTimeout
	}
	return outcomeInterrupted
}

// counters holds the metrics of one backend or pool name. They survive changes to its
// configuration.
type counters struct {
	attempts  [numOutcomes]atomic.Uint64
	requests  atomic.Uint64
	refused   atomic.Uint64 // calls that were rejected without an attempt
	retries   atomic.Uint64
	denied    atomic.Uint64 // retries that the retry budget denied
	abandoned atomic.Uint64
	ejections atomic.Uint64
	inFlight  atomic.Int64

	mu          sync.Mutex
	transitions map[stateChange]uint64
	history     [historyLength]AttemptCounts // earlier totals, oldest first
}

// stateChange identifies a kind of circuit breaker transition.
type stateChange struct{ from, to breaker.State }

// collector exports the counters of the live Set. To bound cardinality, label values
// are limited to names from the plan, states and outcomes. All URLs that match no
// configured backend share the name "@url".
type collector struct {
	owner       *Backends
	requests    *prometheus.Desc
	refused     *prometheus.Desc
	attempts    *prometheus.Desc
	retries     *prometheus.Desc
	denied      *prometheus.Desc
	inFlight    *prometheus.Desc
	state       *prometheus.Desc
	transitions *prometheus.Desc
	ejections   *prometheus.Desc
	ejected     *prometheus.Desc
	addresses   *prometheus.Desc
	probes      *prometheus.Desc
	abandoned   *prometheus.Desc
	outlier     *prometheus.Desc
	pinned      *prometheus.Desc
}

const adhocLabel = "@url"

func newCollector(b *Backends) *collector {
	name := []string{"backend"}
	return &collector{
		owner:       b,
		requests:    prometheus.NewDesc("meridian_backend_requests_total", "Number of requests to a backend or pool. Requests to other URLs have the label @url.", name, nil),
		refused:     prometheus.NewDesc("meridian_backend_refused_requests_total", "Number of requests rejected without an attempt because the circuit breaker was open or the backend was disabled.", name, nil),
		attempts:    prometheus.NewDesc("meridian_backend_attempts_total", "Number of attempts to reach a backend, by outcome.", []string{"backend", "outcome"}, nil),
		retries:     prometheus.NewDesc("meridian_backend_retries_total", "Number of built-in retries, excluding retries made by policies.", name, nil),
		denied:      prometheus.NewDesc("meridian_backend_denied_retries_total", "Number of retries denied by the retry budget.", name, nil),
		inFlight:    prometheus.NewDesc("meridian_backend_in_flight_requests", "Number of in-flight attempts. An attempt ends when its response has been read.", name, nil),
		state:       prometheus.NewDesc("meridian_backend_breaker_state", "State of the circuit breaker: 1 for the current state. Of the others, only closed is exported, as 0.", []string{"backend", "state"}, nil),
		transitions: prometheus.NewDesc("meridian_backend_breaker_transitions_total", "Number of circuit breaker state transitions.", []string{"backend", "from", "to"}, nil),
		ejections:   prometheus.NewDesc("meridian_backend_ejections_total", "Number of times that an address was ejected after a connection failure.", name, nil),
		ejected:     prometheus.NewDesc("meridian_backend_ejected_addresses", "Number of addresses that are currently ejected.", name, nil),
		addresses:   prometheus.NewDesc("meridian_backend_addresses", "Number of known addresses of the backend.", name, nil),
		abandoned:   prometheus.NewDesc("meridian_backend_abandoned_attempts_total", "Number of attempts whose client left after waiting for at least a second.", name, nil),
		outlier:     prometheus.NewDesc("meridian_backend_outlier", "Whether a pool member is clearly worse than the equally preferred members (1) or not (0).", []string{"backend", "pool"}, nil),
		pinned:      prometheus.NewDesc("meridian_backend_pinned_connections", "Number of backend connections that are reserved for one client because of NTLM or Negotiate authentication.", nil, nil),
		probes:      prometheus.NewDesc("meridian_backend_probe_success", "Whether this gateway's probes of the backend succeed (1) or fail (0). Absent if the backend is not probed.", name, nil),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		c.requests, c.refused, c.attempts, c.retries, c.denied, c.inFlight,
		c.state, c.transitions, c.ejections, c.ejected, c.addresses, c.probes, c.pinned, c.abandoned, c.outlier,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	s := c.owner.current.Load()
	for _, t := range s.targets {
		c.collectTarget(out, t.name, t.counts)
		if t.single != nil {
			c.collectBackend(out, t.single)
		} else {
			c.collectOutliers(out, t)
		}
	}
	out <- prometheus.MustNewConstMetric(c.pinned, prometheus.GaugeValue, float64(c.owner.pins.len()))
	c.collectTarget(out, adhocLabel, c.owner.adhoc.counts)
	c.collectAttempts(out, adhocLabel, c.owner.adhoc.counts)
}

func counter(out chan<- prometheus.Metric, d *prometheus.Desc, n uint64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
}

func gauge(out chan<- prometheus.Metric, d *prometheus.Desc, n float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, n, labels...)
}

func boolGauge(out chan<- prometheus.Metric, d *prometheus.Desc, set bool, labels ...string) {
	n := 0.0
	if set {
		n = 1
	}
	gauge(out, d, n, labels...)
}

// collectTarget exports the metrics that backends, pools and URLs all have, once they have been used. The
// series of adhocLabel always exist, so that queries and dashboards can find each metric.
func (c *collector) collectTarget(out chan<- prometheus.Metric, name string, n *counters) {
	if name = strings.ToLower(name); n.requests.Load() == 0 && name != adhocLabel {
		return
	}
	counter(out, c.requests, n.requests.Load(), name)
	counter(out, c.refused, n.refused.Load(), name)
	counter(out, c.retries, n.retries.Load(), name)
	counter(out, c.denied, n.denied.Load(), name)
}

// collectAttempts exports the metrics that backends and URLs have, but pools do not.
func (c *collector) collectAttempts(out chan<- prometheus.Metric, name string, n *counters) {
	inFlight := n.inFlight.Load()
	if inFlight == 0 && n.totalAttempts() == 0 && name != adhocLabel {
		return
	}
	for o := range numOutcomes {
		// increase() would miss the first errors if their series began with them.
		if count := n.attempts[o].Load(); count > 0 || o.isError() || name == adhocLabel {
			counter(out, c.attempts, count, name, o.String())
		}
	}
	counter(out, c.abandoned, n.abandoned.Load(), name)
	gauge(out, c.inFlight, float64(inFlight), name)
	counter(out, c.ejections, n.ejections.Load(), name)
}

func (c *collector) collectBackend(out chan<- prometheus.Metric, e *endpoint) {
	name := strings.ToLower(e.name)
	c.collectAttempts(out, name, e.counts)
	s := e.status(time.Now())
	boolGauge(out, c.state, s.Breaker.State == breaker.Closed, name, breaker.Closed.String())
	if s.Breaker.State != breaker.Closed {
		gauge(out, c.state, 1, name, s.Breaker.State.String())
	}
	e.counts.mu.Lock()
	transitions := maps.Clone(e.counts.transitions)
	e.counts.mu.Unlock()
	for t, n := range transitions {
		counter(out, c.transitions, n, name, t.from.String(), t.to.String())
	}
	ejected := 0
	for _, a := range s.Addresses {
		if !a.Ejected.IsZero() {
			ejected++
		}
	}
	gauge(out, c.ejected, float64(ejected), name)
	gauge(out, c.addresses, float64(len(s.Addresses)), name)
	if e.probes.probed.Load() {
		boolGauge(out, c.probes, !e.probes.failing.Load(), name)
	}
}

func (c *collector) collectOutliers(out chan<- prometheus.Metric, t *Target) {
	for _, m := range t.pool.members {
		if m.stats != nil {
			boolGauge(out, c.outlier, m.isOutlier(), strings.ToLower(m.name), strings.ToLower(t.name))
		}
	}
}
