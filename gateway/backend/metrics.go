package backend

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/breaker"
)

// outcome is the result of an attempt, as metrics show it.
type outcome int

const (
	informational outcome = iota
	success
	redirection
	clientError
	serverError
	unconnected
	timedOut
	brokenOff
	cancelled
	local
	opened   // a connection that works, of Target.Dial
	outcomes // how many there are
)

// String returns the label of the outcome.
func (o outcome) String() string {
	return [outcomes]string{"1xx", "2xx", "3xx", "4xx", "5xx", "connect", "timeout", "broken", "cancelled", "local", "connected"}[o]
}

func outcomeOf(o breaker.Outcome, err error) outcome {
	switch {
	case o.Status > 0:
		return outcome(min(max(o.Status/100, 1), 5) - 1)
	case o.Ignored && asLocal(err):
		return local
	case o.Ignored:
		return cancelled
	case o.Reason == breaker.BackendConnectionFailure:
		return unconnected
	case o.Reason == breaker.Timeout:
		return timedOut
	}
	return brokenOff
}

// counts are the counters of one name; they are kept when its backend changes.
type counts struct {
	attempts  [outcomes]atomic.Uint64
	requests  atomic.Uint64
	refused   atomic.Uint64 // calls without an attempt
	retries   atomic.Uint64
	denied    atomic.Uint64 // retries that the budget did not allow
	ejections atomic.Uint64
	inFlight  atomic.Int64

	mu          sync.Mutex
	transitions map[turn]uint64
}

// turn is a kind of transition.
type turn struct{ from, to breaker.State }

// collector exports the counters of the current Set. Label values are names of
// the plan, states and outcomes; all URLs without a configured backend share
// one: "@url".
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
}

const adhocLabel = "@url"

func newCollector(b *Backends) *collector {
	name := []string{"backend"}
	return &collector{
		owner:       b,
		requests:    prometheus.NewDesc("meridian_backend_requests_total", "Requests to a backend, pool or URL by name.", name, nil),
		refused:     prometheus.NewDesc("meridian_backend_refused_requests_total", "Requests refused without an attempt: open breakers, disabled backends.", name, nil),
		attempts:    prometheus.NewDesc("meridian_backend_attempts_total", "Attempts, by outcome.", []string{"backend", "outcome"}, nil),
		retries:     prometheus.NewDesc("meridian_backend_retries_total", "Retries of failed requests, without those of policies.", name, nil),
		denied:      prometheus.NewDesc("meridian_backend_denied_retries_total", "Retries denied by the retry budget.", name, nil),
		inFlight:    prometheus.NewDesc("meridian_backend_in_flight_requests", "Attempts under way, to the end of the answer.", name, nil),
		state:       prometheus.NewDesc("meridian_backend_breaker_state", "1 for the state that the breaker is in.", []string{"backend", "state"}, nil),
		transitions: prometheus.NewDesc("meridian_backend_breaker_transitions_total", "Breaker state transitions.", []string{"backend", "from", "to"}, nil),
		ejections:   prometheus.NewDesc("meridian_backend_ejections_total", "Addresses ejected for failures.", name, nil),
		ejected:     prometheus.NewDesc("meridian_backend_ejected_addresses", "Addresses ejected now.", name, nil),
		addresses:   prometheus.NewDesc("meridian_backend_addresses", "Addresses known.", name, nil),
		probes:      prometheus.NewDesc("meridian_backend_probe_success", "1 while this gateway's probes of a backend succeed, 0 while they fail; absent without probes.", name, nil),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		c.requests, c.refused, c.attempts, c.retries, c.denied, c.inFlight,
		c.state, c.transitions, c.ejections, c.ejected, c.addresses, c.probes,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	s := c.owner.current.Load()
	for _, t := range s.targets {
		c.target(out, t.name, t.counts)
		if t.only != nil {
			c.backend(out, t.only)
		}
	}
	c.target(out, adhocLabel, c.owner.adhoc.counts)
	c.asked(out, adhocLabel, c.owner.adhoc.counts)
}

func counter(out chan<- prometheus.Metric, d *prometheus.Desc, n uint64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
}

func gauge(out chan<- prometheus.Metric, d *prometheus.Desc, n float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, n, labels...)
}

// target exports the metrics of backends, pools and URLs.
func (c *collector) target(out chan<- prometheus.Metric, name string, n *counts) {
	name = strings.ToLower(name)
	counter(out, c.requests, n.requests.Load(), name)
	counter(out, c.refused, n.refused.Load(), name)
	counter(out, c.retries, n.retries.Load(), name)
	counter(out, c.denied, n.denied.Load(), name)
}

// asked exports the metrics of backends and URLs only.
func (c *collector) asked(out chan<- prometheus.Metric, name string, n *counts) {
	for o := range outcomes {
		counter(out, c.attempts, n.attempts[o].Load(), name, o.String())
	}
	gauge(out, c.inFlight, float64(n.inFlight.Load()), name)
	counter(out, c.ejections, n.ejections.Load(), name)
}

func (c *collector) backend(out chan<- prometheus.Metric, e *endpoint) {
	name := strings.ToLower(e.name)
	c.asked(out, name, e.counts)
	s := e.status(time.Now())
	for _, state := range []breaker.State{breaker.Closed, breaker.Open, breaker.HalfOpen, breaker.ForcedOpen, breaker.ForcedClosed} {
		here := 0.0
		if state == s.Breaker.State {
			here = 1
		}
		gauge(out, c.state, here, name, state.String())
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
	if e.probes.made.Load() {
		success := 1.0
		if e.probes.failing.Load() {
			success = 0
		}
		gauge(out, c.probes, success, name)
	}
}
