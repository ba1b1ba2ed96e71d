package geo

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics holds the Prometheus metrics of a Source.
type metrics struct {
	loads   *prometheus.CounterVec
	blocks  prometheus.Gauge
	classes prometheus.Gauge
	grid    prometheus.Gauge
}

// newMetrics creates the metrics, and registers them if r is not nil.
func newMetrics(s *Source, r prometheus.Registerer) (*metrics, error) {
	m := &metrics{
		loads: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_geo_db_loads_total", Help: "Number of geo database reads, by result (loaded, unchanged or error).",
		}, []string{"result"}),
		blocks:  gauge("meridian_geo_table_blocks", "Number of address blocks in the most recently built client table."),
		classes: gauge("meridian_geo_table_classes", "Number of client classes in the most recently built client table."),
		grid: gauge("meridian_geo_table_grid_degrees",
			"Width of the grid cells to which client coordinates were rounded in the most recently built client table. "+
				"0 means no rounding, and -1 means that only countries and states are used."),
	}
	if r == nil {
		return m, nil
	}
	return m, errors.Join(r.Register(m.loads), r.Register(m.blocks), r.Register(m.classes), r.Register(m.grid),
		r.Register(newAgeCollector(s)))
}

func gauge(name, help string) prometheus.Gauge {
	return prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
}

func (m *metrics) countLoad(result string) { m.loads.WithLabelValues(result).Inc() }

func (m *metrics) setTable(blocks, classes int, degrees float64) {
	m.blocks.Set(float64(blocks))
	m.classes.Set(float64(classes))
	m.grid.Set(degrees)
}

// ageCollector calculates the age of each database when metrics are read.
type ageCollector struct {
	source *Source
	desc   *prometheus.Desc
}

func newAgeCollector(s *Source) *ageCollector {
	return &ageCollector{s, prometheus.NewDesc("meridian_geo_db_age_seconds",
		"Time since the loaded database was built.", []string{"database"}, nil)}
}

// Describe implements prometheus.Collector.
func (a *ageCollector) Describe(ch chan<- *prometheus.Desc) { ch <- a.desc }

// Collect implements prometheus.Collector.
func (a *ageCollector) Collect(ch chan<- prometheus.Metric) {
	observe := func(name string, built time.Time) {
		if !built.IsZero() {
			ch <- prometheus.MustNewConstMetric(a.desc, prometheus.GaugeValue, time.Since(built).Seconds(), name)
		}
	}
	if origin, err := BuiltInOrigin(); err == nil {
		observe(sourceEmbedded, origin.Built)
	}
	for _, d := range a.source.Databases() {
		observe(d.Path, d.Built)
	}
}
