package current

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// publishing are the metrics about what is in service.
type publishing struct {
	publishes prometheus.Counter
	duration  prometheus.Histogram
	serial    prometheus.Gauge
	rejected  prometheus.Gauge
	durable   prometheus.Gauge
	stale     prometheus.Counter
	alone     prometheus.Gauge
	frozen    prometheus.Gauge
	intents   *prometheus.GaugeVec
	drills    prometheus.Gauge
}

func newPublishing(r prometheus.Registerer) (*publishing, error) {
	m := &publishing{
		publishes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_publishes_total", Help: "Snapshots published after a change of plan, health or addresses.",
		}),
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "meridian_publish_duration_seconds", Help: "Time from a change to its answers being in service.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 4, 9),
		}),
		serial: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meridian_plan_serial", Help: "Version of the served plan, the SOA serial of its zones.",
		}),
		rejected: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meridian_plan_rejected", Help: "1 while a newer service document is not served because it cannot be compiled.",
		}),
		durable: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meridian_plan_durable", Help: "1 when the served plan is safe on this node's disk.",
		}),
		stale: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_stale_plans_rejected_total", Help: "Plans not put into service because a newer one was by then.",
		}),
		alone: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meridian_isolated", Help: "1 while this node has no contact to a majority of the registered locations and its answers say so.",
		}),
		frozen: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meridian_verdicts_frozen", Help: "1 while verdicts move no answer.",
		}),
		intents: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "meridian_intents", Help: "Values of operators by state: effective, held back by a safety rule, or disputed.",
		}, []string{"state"}),
		drills: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meridian_drills_running", Help: "Drills that take a location out of service now.",
		}),
	}
	for _, c := range []prometheus.Collector{
		m.publishes, m.duration, m.serial, m.rejected, m.durable, m.stale, m.alone, m.frozen, m.intents, m.drills,
	} {
		if err := r.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// published updates them after a publish.
func (m *publishing) published(l *Live, took time.Duration) {
	m.publishes.Inc()
	m.duration.Observe(took.Seconds())
	m.serial.Set(float64(l.Serial))
	m.remarked(l)
	m.countOrders(l)
}

// countOrders updates the metrics of operators' orders and their effect.
func (m *publishing) countOrders(l *Live) {
	m.alone.Set(Number(l.Alone))
	m.frozen.Set(Number(Frozen(l.Outcome)))
	m.drills.Set(float64(len(Drills(l.Outcome))))
	for state, n := range map[string]int{
		"effective": len(l.Outcome.Effective), "held": len(l.Outcome.Holds), "disputed": len(l.Outcome.Conflicts),
	} {
		m.intents.WithLabelValues(state).Set(float64(n))
	}
}

// remarked updates the metrics of remarks on the plan in service.
func (m *publishing) remarked(l *Live) {
	m.rejected.Set(Number(l.Rejected != ""))
	m.durable.Set(Number(l.Durable))
}

func Number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// Gatherer combines a node's own metrics with those of the geo source in
// service.
func (p *Publisher) Gatherer(own prometheus.Gatherer) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		all := prometheus.Gatherers{own}
		if l := p.Load(); l != nil {
			all = append(all, l.Geo.Registry)
		}
		return all.Gather()
	})
}
