package geo

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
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
	c := &scrape.Collector{}
	gauge := func(name, help string) prometheus.Gauge { return c.GaugeVec(name, help).WithLabelValues() }
	m := &metrics{
		loads: c.CounterVec("meridian_geo_db_loads_total",
			"Number of geo database reads, by result (loaded, unchanged or error).", "result"),
		blocks:  gauge("meridian_geo_table_blocks", "Number of address blocks in the most recently built client table."),
		classes: gauge("meridian_geo_table_classes", "Number of client classes in the most recently built client table."),
		grid: gauge("meridian_geo_table_grid_degrees",
			"Width of the grid cells to which client coordinates were rounded in the most recently built client table. "+
				"0 means no rounding, and -1 means that only countries and states are used."),
	}
	age := c.Gauge("meridian_geo_db_age_seconds", "Time since the loaded database was built.", "database")
	c.Read = func(out chan<- prometheus.Metric) {
		if origin, err := BuiltInOrigin(); err == nil && !origin.Built.IsZero() {
			out <- age(time.Since(origin.Built).Seconds(), sourceEmbedded)
		}
		for _, d := range s.Databases() {
			if !d.Built.IsZero() {
				out <- age(time.Since(d.Built).Seconds(), d.Path)
			}
		}
	}
	return m, c.Register(r)
}

func (m *metrics) countLoad(result string) { m.loads.WithLabelValues(result).Inc() }

func (m *metrics) setTable(blocks, classes int, degrees float64) {
	m.blocks.Set(float64(blocks))
	m.classes.Set(float64(classes))
	m.grid.Set(degrees)
}
