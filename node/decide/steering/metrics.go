package steering

import (
	"maps"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/outlier"
)

// metrics exports the requests of this node's gateway, and the decisions that the node follows.
type metrics struct {
	gates *Gates

	requests, errors, abandoned, latency, relayShare, dnsShare, problem *prometheus.Desc

	mu     sync.Mutex
	totals map[routing.ProfileName]outlier.Totals
}

func newMetrics(gates *Gates) *metrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("meridian_steering_"+name, help, append([]string{"profile", "location"}, labels...), nil)
	}
	return &metrics{
		gates: gates, totals: map[routing.ProfileName]outlier.Totals{},
		requests:   desc("requests_total", "Requests that this gateway has served from backends, or failed to serve."),
		errors:     desc("errors_total", "Requests that failed at this gateway."),
		abandoned:  desc("abandoned_total", "Requests whose client left after a long wait."),
		latency:    desc("latency_seconds", "Time until a successful response began."),
		relayShare: desc("relay_ratio", "Share of requests that a location's gateways try to relay because of failures."),
		dnsShare:   desc("dns_shift_ratio", "Share of a location's clients that DNS sends elsewhere if routing permits."),
		problem:    desc("problem", "1 for each steering problem in the status. The profile is empty if it concerns a whole location.", "code", "severity"),
	}
}

// Metrics returns the collector of the steering metrics.
func (s *Service) Metrics() prometheus.Collector { return s.metrics }

// add counts the latest samples, and forgets the profiles that have left the plan.
func (m *metrics) add(l *snapshot.Live, latest usage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, u := range latest {
		sum := m.totals[name]
		sum.Add(&u.Served.Totals, 1)
		m.totals[name] = sum
	}
	maps.DeleteFunc(m.totals, func(name routing.ProfileName, _ outlier.Totals) bool {
		_, known := l.Structure.ProfileID(name)
		return !known
	})
}

func (m *metrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.requests, m.errors, m.abandoned, m.latency, m.relayShare, m.dnsShare, m.problem} {
		out <- d
	}
}

func (m *metrics) Collect(out chan<- prometheus.Metric) {
	l, d, here := m.gates.live(), m.gates.Decisions(), string(m.gates.location)
	if l == nil {
		return
	}
	m.mu.Lock()
	totals := maps.Clone(m.totals)
	m.mu.Unlock()
	for name, t := range totals {
		out <- prometheus.MustNewConstMetric(m.requests, prometheus.CounterValue, t.Requests, string(name), here)
		out <- prometheus.MustNewConstMetric(m.errors, prometheus.CounterValue, t.Errors, string(name), here)
		out <- prometheus.MustNewConstMetric(m.abandoned, prometheus.CounterValue, t.Abandoned, string(name), here)
		out <- prometheus.MustNewConstSummary(m.latency, uint64(t.Timed), t.Seconds, nil, string(name), here)
	}
	// The ratios are absent for a location without a finding, and 0 unless the profile has steering: apply.
	for name := range d.Profiles {
		for at, t := range decisionsOf(l, d, name) {
			out <- prometheus.MustNewConstMetric(m.relayShare, prometheus.GaugeValue, t.RelayShare, string(name), string(at))
			out <- prometheus.MustNewConstMetric(m.dnsShare, prometheus.GaugeValue, t.DNSShare, string(name), string(at))
		}
	}
	for _, f := range allFindings(l, d) {
		if f.code != "" {
			out <- prometheus.MustNewConstMetric(m.problem, prometheus.GaugeValue, 1, string(f.Profile), string(f.Location), f.code, f.severity)
		}
	}
}
