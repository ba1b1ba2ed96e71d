package load

import (
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/autoscale"
	"meridian/internal/scrape"
)

// newCollector exports the load metrics of this node's gateway that the gateway does not
// export itself.
func newCollector(measure func() map[string]float64) prometheus.Collector {
	m := &scrape.Collector{}
	used := m.Gauge("meridian_gateway_load_ratio",
		"Utilization of a resource, from 0 to 1. The resource \"capacity\" is the highest of the others.", "resource")
	wait := m.Gauge("meridian_gateway_queue_length", "Number of requests that are waiting for a CPU.")
	m.Read = func(out chan<- prometheus.Metric) {
		own := measure()
		for resource, metric := range map[string]string{
			"capacity": autoscale.Capacity, "cpu": autoscale.CPUPercent, "memory": autoscale.MemoryPercent,
			"connections": autoscale.ConnectionsPercent,
		} {
			if percent, known := own[metric]; known {
				out <- used(percent/100, resource)
			}
		}
		if n, known := own[autoscale.QueueLength]; known {
			out <- wait(n)
		}
	}
	return m
}
