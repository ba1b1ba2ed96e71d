package scrape

import "github.com/prometheus/client_golang/prometheus"

// Collector is a prometheus.Collector. Declare its gauges and set Read before registering it.
type Collector struct {
	Read  func(out chan<- prometheus.Metric) // sends the current samples
	descs []*prometheus.Desc
}

// Gauge returns a sample of one metric.
type Gauge func(value float64, labelValues ...string) prometheus.Metric

// Gauge declares a gauge.
func (c *Collector) Gauge(name, help string, labels ...string) Gauge {
	desc := prometheus.NewDesc(name, help, labels, nil)
	c.descs = append(c.descs, desc)
	return func(value float64, labelValues ...string) prometheus.Metric {
		return prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labelValues...)
	}
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(out chan<- prometheus.Metric) { c.Read(out) }
