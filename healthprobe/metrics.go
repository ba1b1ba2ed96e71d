package healthprobe

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
	"meridian/routing"
)

// metrics are the metrics of a Monitor. Reasons come from this package only, so
// the labels are few; targets come from the plan.
type metrics struct {
	scrape.Collector
	up       *prometheus.GaugeVec   // by target: 1 up, 0 down; absent without a verdict
	probes   *prometheus.CounterVec // by reason
	duration prometheus.Histogram   // of whole probes
	lateness prometheus.Histogram   // start after the slot
	dropped  *prometheus.CounterVec // results that did not count, by cause
	isolated prometheus.Gauge       // 1 while the prober abstains
	changes  *prometheus.CounterVec // verdicts, by what they became
	asked    *prometheus.CounterVec // rounds of references, by outcome
}

func newMetrics() *metrics {
	m := &metrics{}
	m.up = m.GaugeVec("meridian_probe_target_up",
		"Health of a target as seen by this node: 1 if up, 0 if down. Absent until the health is known.", "target")
	m.probes = m.CounterVec("meridian_probes_total", "Probes finished, by reason.", "reason")
	m.duration = m.Histogram("meridian_probe_duration_seconds", "Duration of probes.",
		.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10)
	m.lateness = m.Histogram("meridian_probe_lateness_seconds", "Delay between a probe's scheduled and actual start.",
		.001, .005, .01, .05, .1, .25, .5, 1, 5)
	m.dropped = m.CounterVec("meridian_probe_results_dropped_total",
		"Probe results discarded, by cause: frozen, isolated, unknown.", "cause")
	m.isolated = m.GaugeVec("meridian_prober_isolated",
		"1 while this prober considers itself isolated and abstains from votes.").WithLabelValues()
	m.changes = m.CounterVec("meridian_probe_verdicts_total", "Health status changes on this node, by new status.", "health")
	m.asked = m.CounterVec("meridian_probe_references_total",
		"Connectivity checks against the reference hosts, by result: answered, silent, unasked, none.", "anchor")
	return m
}

func (m *metrics) probed(r Result) {
	m.probes.WithLabelValues(string(r.Reason)).Inc()
	m.duration.Observe(r.Phases.Total.Seconds())
}

func (m *metrics) late(d time.Duration) { m.lateness.Observe(max(d, 0).Seconds()) }

func (m *metrics) drop(cause string) { m.dropped.WithLabelValues(cause).Inc() }

// health shows a target's verdict.
func (m *metrics) health(id TargetID, h routing.Health) {
	switch h {
	case routing.Up:
		m.up.WithLabelValues(string(id)).Set(1)
	case routing.Down:
		m.up.WithLabelValues(string(id)).Set(0)
	case routing.Unchecked, routing.Failing:
		m.up.DeleteLabelValues(string(id))
	}
}

func (m *metrics) isolation(on bool) {
	if on {
		m.isolated.Set(1)
		return
	}
	m.isolated.Set(0)
}
