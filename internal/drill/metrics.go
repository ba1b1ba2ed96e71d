package drill

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	watched  prometheus.Gauge
	readings *prometheus.CounterVec
	aborts   prometheus.Counter
}

// newMetrics registers the metrics.
func newMetrics(r prometheus.Registerer) (*metrics, error) {
	m := &metrics{
		watched: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meridian_drill_watched", Help: "Number of running drills whose abort signals this node checks.",
		}),
		readings: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_drill_signal_readings_total", Help: "Number of abort signal checks, by result (green or red).",
		}, []string{"colour"}),
		aborts: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_drill_signal_aborts_total", Help: "Number of drills that this node saw aborted by a signal.",
		}),
	}
	for _, c := range []prometheus.Collector{m.watched, m.readings, m.aborts} {
		if err := r.Register(c); err != nil {
			return nil, fmt.Errorf("registering drill metrics: %w", err)
		}
	}
	return m, nil
}

func (m *metrics) read(green bool) {
	colour := "red"
	if green {
		colour = "green"
	}
	m.readings.WithLabelValues(colour).Inc()
}
