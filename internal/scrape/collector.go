package scrape

import "github.com/prometheus/client_golang/prometheus"

// Collector is a prometheus.Collector. Declare its metrics and set Read before registering it.
type Collector struct {
	// Read sends the current samples of the metrics that Gauge, Counter and Desc have declared.
	// It may be nil if there are none.
	Read func(out chan<- prometheus.Metric)

	descs  []*prometheus.Desc
	stored []prometheus.Collector // metrics that keep their own values
}

// Metric returns a sample of one metric.
type Metric func(value float64, labelValues ...string) prometheus.Metric

// Desc declares a metric whose samples Read builds itself, such as a histogram.
func (c *Collector) Desc(name, help string, labels ...string) *prometheus.Desc {
	desc := prometheus.NewDesc(name, help, labels, nil)
	c.descs = append(c.descs, desc)
	return desc
}

// Gauge declares a gauge that Read computes.
func (c *Collector) Gauge(name, help string, labels ...string) Metric {
	return newMetric(c.Desc(name, help, labels...), prometheus.GaugeValue)
}

// Counter declares a counter that Read computes.
func (c *Collector) Counter(name, help string, labels ...string) Metric {
	return newMetric(c.Desc(name, help, labels...), prometheus.CounterValue)
}

func newMetric(desc *prometheus.Desc, kind prometheus.ValueType) Metric {
	return func(value float64, labelValues ...string) prometheus.Metric {
		return prometheus.MustNewConstMetric(desc, kind, value, labelValues...)
	}
}

// CounterVec declares counters that the component increments.
func (c *Collector) CounterVec(name, help string, labels ...string) *prometheus.CounterVec {
	return store(c, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels))
}

// GaugeVec declares gauges that the component sets.
func (c *Collector) GaugeVec(name, help string, labels ...string) *prometheus.GaugeVec {
	return store(c, prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels))
}

// Histogram declares a histogram that the component adds to.
func (c *Collector) Histogram(name, help string, buckets ...float64) prometheus.Histogram {
	return store(c, prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}))
}

func store[M prometheus.Collector](c *Collector, metric M) M {
	c.stored = append(c.stored, metric)
	return metric
}

// Register registers c, unless r is nil.
func (c *Collector) Register(r prometheus.Registerer) error {
	if r == nil {
		return nil
	}
	return r.Register(c)
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		out <- d
	}
	for _, m := range c.stored {
		m.Describe(out)
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	for _, m := range c.stored {
		m.Collect(out)
	}
	if c.Read != nil {
		c.Read(out)
	}
}
