package pipeline

import (
	"errors"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/membudget"
	"meridian/gateway/policy"
	"meridian/gateway/record"
)

// metrics of a Pipeline.
type metrics struct {
	refusals *prometheus.CounterVec
	requests *prometheus.CounterVec
	exceeded *prometheus.CounterVec
	healthy  prometheus.Gauge

	consumers *consumerCounts
}

func newMetrics(r prometheus.Registerer, memory *membudget.Budget) (*metrics, error) {
	m := &metrics{
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_api_refusals_total", Help: "Requests that got no response from a backend, by reason.",
		}, []string{"reason"}),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_api_requests_total", Help: "Requests that matched an API, by response status class.",
		}, []string{"api", "class"}),
		exceeded: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_policy_limits_exceeded_total",
			Help: "Requests whose policies hit the memory budget (memory), waited too long for the CPU (cpu), " +
				"or hit a fixed limit on sizes, steps or time (policy).",
		}, []string{"limit"}),
		healthy: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meridian_api_pools_healthy", Help: "Whether enough members of the pools with healthOf: location are healthy (1) or not (0), with hysteresis.",
		}),
		consumers: newConsumerCounts(),
	}
	m.healthy.Set(1)
	m.exceeded.WithLabelValues(policy.LimitMemory)
	m.exceeded.WithLabelValues(policy.LimitCPU)
	m.exceeded.WithLabelValues(policy.LimitPolicy)
	if r == nil {
		return m, nil
	}
	for _, c := range append(memoryMetrics(memory), m.refusals, m.requests, m.exceeded, m.healthy, m.consumers.requests) {
		if err := r.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// counts are requests by the first digit of the status; 0: no
// response.
type counts [6]prometheus.Counter

// newCounts returns the counters of a metric whose last label is the status class.
func newCounts(metric *prometheus.CounterVec, labels ...string) *counts {
	var out counts
	for i, class := range [len(out)]string{"none", "1xx", "2xx", "3xx", "4xx", "5xx"} {
		out[i] = metric.WithLabelValues(append(labels, class)...)
	}
	return &out
}

// note counts a request. A refusal counts with its status.
func (c *counts) note(resp *http.Response, err error) {
	if errors.Is(err, record.ErrRelayed) {
		return // the gateway that serves the request counts it
	}
	status := 0
	if resp != nil {
		status = resp.StatusCode
	} else if r, ok := errors.AsType[*refusal](err); ok {
		status = r.status
	}
	c[min(max(0, status/100), len(c)-1)].Inc()
}
