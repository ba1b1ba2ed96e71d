package scaling

import "github.com/prometheus/client_golang/prometheus"

// Values of the result label.
const resultDone, resultFailed = "done", "failed"

// gauges exports the unit counts of all locations. They are computed on each scrape.
type gauges struct {
	scaler          *Scaler
	present, wanted *prometheus.Desc
}

func newGauges(s *Scaler) gauges {
	return gauges{
		s,
		prometheus.NewDesc("meridian_autoscale_units", "Number of units that a location is currently meant to have.", []string{"location"}, nil),
		prometheus.NewDesc("meridian_autoscale_units_wanted", "Number of units in the pending scaling request of a location, or its current number if no request is pending.", []string{"location"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (g gauges) Describe(ch chan<- *prometheus.Desc) {
	ch <- g.present
	ch <- g.wanted
}

// Collect implements prometheus.Collector.
func (g gauges) Collect(ch chan<- prometheus.Metric) {
	l := g.scaler.opts.Snapshots.Load()
	if l == nil {
		return
	}
	for _, a := range g.scaler.Overview(l) {
		ch <- prometheus.MustNewConstMetric(g.present, prometheus.GaugeValue, float64(a.Units), a.Location)
		ch <- prometheus.MustNewConstMetric(g.wanted, prometheus.GaugeValue, float64(a.Wanted), a.Location)
	}
}
