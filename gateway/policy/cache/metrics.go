package cache

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	requests    *prometheus.CounterVec
	values      *prometheus.CounterVec
	redisErrors prometheus.Counter
}

func newMetrics(r prometheus.Registerer, memory *memoryStorage) (*metrics, error) {
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_cache_requests_total", Help: "Requests that reached the response cache, by API and result.",
		}, []string{"api", "result"}),
		values: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_cache_value_lookups_total", Help: "Lookups of cached values, by result.",
		}, []string{"result"}),
		redisErrors: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_cache_redis_errors_total", Help: "Redis commands that failed, or that were skipped after a failure.",
		}),
	}
	if r == nil {
		return m, nil
	}
	for _, c := range []prometheus.Collector{
		m.requests, m.values, m.redisErrors,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "meridian_cache_used_bytes", Help: "Size of the entries in the internal cache."},
			func() float64 { return float64(memory.used()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "meridian_cache_limit_bytes", Help: "Maximum size of the internal cache."},
			func() float64 { return float64(memory.limit) }),
	} {
		if err := r.Register(c); err != nil {
			return nil, fmt.Errorf("registering cache metrics: %w", err)
		}
	}
	return m, nil
}

// DeleteMetrics removes the metrics of an API that no longer exists.
func (c *Cache) DeleteMetrics(api string) {
	c.metrics.requests.DeletePartialMatch(prometheus.Labels{"api": api})
}
