package load

import (
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/autoscale"
)

// collector exports the load metrics of this node's gateway that the gateway does not
// export itself.
type collector struct {
	own  func() map[string]float64
	used *prometheus.Desc
	wait *prometheus.Desc
}

func newCollector(own func() map[string]float64) *collector {
	return &collector{
		own:  own,
		used: prometheus.NewDesc("meridian_gateway_load_ratio", "Utilization of a resource, from 0 to 1. The resource \"capacity\" is the highest of the others.", []string{"resource"}, nil),
		wait: prometheus.NewDesc("meridian_gateway_queue_length", "Number of requests that are waiting for a CPU.", nil, nil),
	}
}

// Describe implements prometheus.Collector.
func (e *collector) Describe(out chan<- *prometheus.Desc) {
	out <- e.used
	out <- e.wait
}

// Collect implements prometheus.Collector.
func (e *collector) Collect(out chan<- prometheus.Metric) {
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
