package publisher

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"meridian/node/state/snapshot"
)

// publisherMetrics are the metrics of the published state.
type publisherMetrics struct {
	publishes prometheus.Counter
	duration  prometheus.Histogram
	serial    prometheus.Gauge
	rejected  prometheus.Gauge
	durable   prometheus.Gauge
	stale     prometheus.Counter
	alone     prometheus.Gauge
	frozen    prometheus.Gauge
	stopped   prometheus.Gauge
	intents   *prometheus.GaugeVec
	drills    prometheus.Gauge
}

func newPublisherMetrics(r prometheus.Registerer) (*publisherMetrics, error) {
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	}
	m := &publisherMetrics{
		publishes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_publishes_total", Help: "Number of snapshots published after a change to the plan, health or addresses.",
		}),
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "meridian_publish_duration_seconds", Help: "Time taken to build and publish the DNS answers after a change.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 4, 9),
		}),
		stale: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_stale_plans_rejected_total", Help: "Number of plans that were not applied because a newer plan was already active.",
		}),
		intents: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "meridian_intents", Help: "Number of overrides by state: effective, held (by a safety check) or disputed (in conflict).",
		}, []string{"state"}),
		serial: gauge("meridian_plan_serial",
			"Serial number of the active plan, which is also the SOA serial of its zones."),
		rejected: gauge("meridian_plan_rejected",
			"1 if a newer service document was rejected and the previous plan is still active."),
		durable: gauge("meridian_plan_durable",
			"1 if the active plan has been saved to this node's disk."),
		alone: gauge("meridian_isolated",
			"1 if this node has lost contact with a majority of the locations and marks its answers as stale."),
		frozen: gauge("meridian_verdicts_frozen",
			"1 if automatic failover is paused."),
		stopped: gauge("meridian_steering_stopped_profiles",
			"Number of profiles whose automatic steering an operator has stopped."),
		drills: gauge("meridian_drills_running", "Number of running drills."),
	}
	for _, c := range []prometheus.Collector{
		m.publishes, m.duration, m.serial, m.rejected, m.durable, m.stale, m.alone, m.frozen, m.intents, m.drills,
		m.stopped,
	} {
		if err := r.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// published updates the metrics after a publish.
func (m *publisherMetrics) published(l *snapshot.Live, took time.Duration) {
	m.publishes.Inc()
	m.duration.Observe(took.Seconds())
	m.serial.Set(float64(l.Serial))
	m.annotated(l)
	m.alone.Set(snapshot.Number(l.Isolated))
	m.frozen.Set(snapshot.Number(snapshot.Frozen(l.Outcome)))
	stopped := 0.0
	for _, id := range l.Service.Services {
		stopped += snapshot.Number(l.SteeringStopped(id))
	}
	m.stopped.Set(stopped)
	m.drills.Set(float64(len(snapshot.Drills(l.Outcome))))
	for state, n := range map[string]int{
		"effective": len(l.Outcome.Effective), "held": len(l.Outcome.Holds), "disputed": len(l.Outcome.Conflicts),
	} {
		m.intents.WithLabelValues(state).Set(float64(n))
	}
}

// annotated updates the metrics about the active plan's metadata.
func (m *publisherMetrics) annotated(l *snapshot.Live) {
	m.rejected.Set(snapshot.Number(l.Rejected != ""))
	m.durable.Set(snapshot.Number(l.Durable))
}

// Gatherer combines a node's own metrics with those of the active geo source.
func (p *Publisher) Gatherer(own prometheus.Gatherer) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		all := prometheus.Gatherers{own}
		if l := p.Load(); l != nil {
			all = append(all, l.Geo.Registry)
		}
		return all.Gather()
	})
}
