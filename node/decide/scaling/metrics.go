package scaling

import (
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
)

// Values of the result label.
const resultDone, resultFailed = "done", "failed"

// newGauges exports the unit counts of all locations. They are computed on each scrape.
func newGauges(s *Scaler) prometheus.Collector {
	m := &scrape.Collector{}
	present := m.Gauge("meridian_autoscale_units",
		"Number of units that a location is currently meant to have.", "location")
	wanted := m.Gauge("meridian_autoscale_units_wanted",
		"Number of units in the pending scaling request of a location, "+
			"or its current number if no request is pending.",
		"location")
	m.Read = func(ch chan<- prometheus.Metric) {
		l := s.opts.Snapshots.Load()
		if l == nil {
			return
		}
		for _, a := range s.Overview(l) {
			ch <- present(float64(a.Units), a.Location)
			ch <- wanted(float64(a.Wanted), a.Location)
		}
	}
	return m
}
