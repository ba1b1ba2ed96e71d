package resolver

import (
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
)

// registerMetrics creates the metrics of r, and registers them unless registerer is nil.
func (r *Resolver) registerMetrics(registerer prometheus.Registerer) error {
	c := &scrape.Collector{}
	r.replies = c.CounterVec("meridian_resolver_replies_total", "Queries to recursive servers, by outcome.", "result")
	names := c.Gauge("meridian_resolver_names", "Names in the cache.")
	staleNames := c.Gauge("meridian_resolver_stale_names", "Watched names whose addresses are stale or missing.")
	c.Read = func(out chan<- prometheus.Metric) {
		all, stale := r.Status(), 0.0
		for _, status := range all {
			if status.Watched && (status.Answer.Stale || len(status.Answer.Addrs) == 0) {
				stale++
			}
		}
		out <- names(float64(len(all)))
		out <- staleNames(stale)
	}
	return c.Register(registerer)
}

// countReply records the outcome of one query. Kind 0 means success.
func (r *Resolver) countReply(kind Kind) {
	result := "ok"
	if kind != 0 {
		result = kind.String()
	}
	r.replies.WithLabelValues(result).Inc()
}
