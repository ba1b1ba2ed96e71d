package latency

import (
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
)

// newGauges exports the state of this node's table.
func newGauges(s *Service) prometheus.Collector {
	m := &scrape.Collector{}
	version := m.Gauge("meridian_latency_table_version",
		"Version of the learned latency table on this node, or 0 if there is none.")
	networks := m.Gauge("meridian_latency_table_networks", "Client networks that have samples in the learned latency table.")
	size := m.Gauge("meridian_latency_table_bytes", "Size of the learned latency table on disk and between nodes.")
	age := m.Gauge("meridian_latency_table_age_seconds",
		"Time since this version of the learned latency table was published, or 0 if there is none.")
	learner := m.Gauge("meridian_latency_learner", "1 if this node learns the latency table for the cluster, otherwise 0.")
	m.Read = func(ch chan<- prometheus.Metric) {
		c, seconds, learning := s.current.Load(), 0.0, 0.0
		if !c.Published.IsZero() {
			seconds = max(s.o.Now().Sub(c.Published).Seconds(), 0)
		}
		if s.learning.Load() {
			learning = 1
		}
		ch <- version(float64(c.Version.Number))
		ch <- networks(float64(c.networks()))
		ch <- size(float64(c.Version.Size))
		ch <- age(seconds)
		ch <- learner(learning)
	}
	return m
}
