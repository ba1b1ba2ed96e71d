package load

import (
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/autoscale"
)

// exported are the metrics of this node's gateway that no counter of the gateway
// has, for Prometheus.
type exported struct {
	own  func() map[string]float64
	used *prometheus.Desc
	wait *prometheus.Desc
}

func newExported(own func() map[string]float64) *exported {
	return &exported{
		own:  own,
		used: prometheus.NewDesc("meridian_gateway_load_ratio", "Used share of a resource; of capacity, of the scarcest one.", []string{"resource"}, nil),
		wait: prometheus.NewDesc("meridian_gateway_queue_length", "Requests that wait for a processor.", nil, nil),
	}
}

// Describe implements prometheus.Collector.
func (e *exported) Describe(out chan<- *prometheus.Desc) {
	out <- e.used
	out <- e.wait
}

// Collect implements prometheus.Collector.
func (e *exported) Collect(out chan<- prometheus.Metric) {
	own := e.own()
	for resource, metric := range map[string]string{
		"capacity": autoscale.Capacity, "cpu": autoscale.CPUPercent, "memory": autoscale.MemoryPercent,
		"connections": autoscale.ConnectionsPercent,
	} {
		if percent, known := own[metric]; known {
			out <- prometheus.MustNewConstMetric(e.used, prometheus.GaugeValue, percent/100, resource)
		}
	}
	if n, known := own[autoscale.QueueLength]; known {
		out <- prometheus.MustNewConstMetric(e.wait, prometheus.GaugeValue, n)
	}
}
