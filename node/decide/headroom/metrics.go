package headroom

import (
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
)

// newGauges exports Service.Losses.
func newGauges(s *Service) prometheus.Collector {
	m := &scrape.Collector{}
	result := m.Gauge("meridian_headroom_result",
		"Always 1. The result label says whether the loss of the location could be absorbed at the recent peak.",
		"location", "result")
	load := m.Gauge("meridian_headroom_load_ratio",
		"Load of the busiest remaining location after the loss of this one at the recent peak. 1 means full.",
		"location")
	m.Read = func(ch chan<- prometheus.Metric) {
		for _, h := range s.Losses(s.opts.Live()) {
			ch <- result(1, h.Location, h.Result)
			if h.Busiest != "" {
				ch <- load(h.Load/100, h.Location)
			}
		}
	}
	return m
}
