package latency

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// registerMetrics registers gauges that are computed when they are read.
func (s *Service) registerMetrics() error {
	gauge := func(opts prometheus.GaugeOpts, value func(*snapshot) float64) error {
		return s.o.Registerer.Register(prometheus.NewGaugeFunc(opts, func() float64 { return value(s.current.Load()) }))
	}
	return errors.Join(
		gauge(prometheus.GaugeOpts{
			Name: "meridian_latency_table_version", Help: "Version of the learned latency table on this node, or 0 if there is none.",
		}, func(c *snapshot) float64 { return float64(c.Version.Number) }),
		gauge(prometheus.GaugeOpts{
			Name: "meridian_latency_table_networks", Help: "Client networks that have samples in the learned latency table.",
		}, func(c *snapshot) float64 { return float64(c.networks()) }),
		gauge(prometheus.GaugeOpts{
			Name: "meridian_latency_table_bytes", Help: "Size of the learned latency table on disk and between nodes.",
		}, func(c *snapshot) float64 { return float64(c.Version.Size) }),
		gauge(prometheus.GaugeOpts{
			Name: "meridian_latency_table_age_seconds", Help: "Time since this version of the learned latency table was published, or 0 if there is none.",
		}, func(c *snapshot) float64 {
			if c.Published.IsZero() {
				return 0
			}
			return max(s.o.Now().Sub(c.Published).Seconds(), 0)
		}),
		gauge(prometheus.GaugeOpts{
			Name: "meridian_latency_learner", Help: "1 if this node learns the latency table for the cluster, otherwise 0.",
		}, func(*snapshot) float64 {
			if s.learning.Load() {
				return 1
			}
			return 0
		}),
	)
}
