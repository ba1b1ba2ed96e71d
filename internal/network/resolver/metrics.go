package resolver

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// registerMetrics creates the metrics of r, and registers them unless registerer is nil.
func (r *Resolver) registerMetrics(registerer prometheus.Registerer) error {
	r.replies = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "meridian_resolver_replies_total",
		Help: "Queries to recursive servers, by outcome.",
	}, []string{"result"})
	if registerer == nil {
		return nil
	}
	names := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "meridian_resolver_names",
		Help: "Names in the cache.",
	}, func() float64 { return float64(len(r.Status())) })
	stale := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "meridian_resolver_stale_names",
		Help: "Watched names whose addresses are stale or missing.",
	}, func() float64 { return float64(r.staleNames()) })
	return errors.Join(registerer.Register(r.replies), registerer.Register(names), registerer.Register(stale))
}

// countReply records the outcome of one query. Kind 0 means success.
func (r *Resolver) countReply(kind Kind) {
	result := "ok"
	if kind != 0 {
		result = kind.String()
	}
	r.replies.WithLabelValues(result).Inc()
}

func (r *Resolver) staleNames() int {
	count := 0
	for _, status := range r.Status() {
		if status.Watched && (status.Answer.Stale || len(status.Answer.Addrs) == 0) {
			count++
		}
	}
	return count
}
