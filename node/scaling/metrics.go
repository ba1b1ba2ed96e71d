package scaling

import "github.com/prometheus/client_golang/prometheus"

// Results of actions.
const resultDone, resultFailed = "done", "failed"

// gauges are the numbers of units of all locations, read when metrics are.
type gauges struct {
	*Scaling
	present, wanted *prometheus.Desc
}

func newGauges(s *Scaling) gauges {
	return gauges{
		s,
		prometheus.NewDesc("meridian_autoscale_units", "Units that a location is meant to have now.", []string{"location"}, nil),
		prometheus.NewDesc("meridian_autoscale_units_wanted", "Units that were ordered for a location, or else that it has.", []string{"location"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (g gauges) Describe(ch chan<- *prometheus.Desc) {
	ch <- g.present
	ch <- g.wanted
}

// Collect implements prometheus.Collector.
func (g gauges) Collect(ch chan<- prometheus.Metric) {
	l := g.current.Load()
	if l == nil {
		return
	}
	for _, a := range g.Overview(l) {
		ch <- prometheus.MustNewConstMetric(g.present, prometheus.GaugeValue, float64(a.Units), a.Location)
		ch <- prometheus.MustNewConstMetric(g.wanted, prometheus.GaugeValue, float64(a.Wanted), a.Location)
	}
}
