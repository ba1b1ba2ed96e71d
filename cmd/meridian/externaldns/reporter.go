package externaldns

import (
	"cmp"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"
)

// The values of the label reason.
const (
	reasonAnnotation = "invalid_annotation"
	reasonConflict   = "conflict"
	reasonContested  = "contested"
	reasonHeld       = "held"
	reasonIPv6       = "ipv6_unused"
	reasonNotOwned   = "not_owned"
	reasonRejected   = "rejected"
	reasonTTL        = "ttl_limited"
)

// problems explains, by reason, why a profile differs from what the cluster asks for.
type problems map[string]string

// blocking reports whether ExternalDNS should count the synchronization as failed.
func (found problems) blocking() bool {
	return cmp.Or(found[reasonAnnotation], found[reasonContested], found[reasonNotOwned], found[reasonRejected]) != ""
}

// reporter writes the log and the metrics.
type reporter struct {
	log      *slog.Logger
	problems map[string]problems // by host name

	registry *prometheus.Registry
	names    prometheus.Gauge
	problem  *prometheus.GaugeVec
	changes  prometheus.Counter
	requests *prometheus.CounterVec
}

func newReporter(log *slog.Logger) *reporter {
	r := &reporter{
		log: log, problems: map[string]problems{}, registry: prometheus.NewRegistry(),
		names: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meridian_externaldns_names", Help: "Host names for which this cluster has endpoints.",
		}),
		problem: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "meridian_externaldns_problem", Help: "1 while a host name is not served as this cluster asks.",
		}, []string{"host", "reason"}),
		changes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_externaldns_changes_total", Help: "Profiles created, changed or deleted.",
		}),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_externaldns_requests_total", Help: "Requests from ExternalDNS.",
		}, []string{"operation", "result"}),
	}
	r.registry.MustRegister(r.names, r.problem, r.changes, r.requests)
	return r
}

// set replaces the problems of a host name, and logs the differences.
func (r *reporter) set(host string, found problems) {
	for reason := range r.problems[host] {
		if found[reason] == "" {
			r.problem.DeleteLabelValues(host, reason)
			r.log.Info("problem resolved", "host", host, "reason", reason)
		}
	}
	for reason, detail := range found {
		if r.problems[host][reason] != detail {
			r.problem.WithLabelValues(host, reason).Set(1)
			r.log.Warn("name not served as requested", "host", host, "reason", reason, "detail", detail)
		}
	}
	r.problems[host] = found
	if len(found) == 0 {
		delete(r.problems, host)
	}
}

func (r *reporter) countChange(host string, targets []string) {
	r.changes.Inc()
	r.log.Info("profile changed", "host", host, "targets", targets)
}

func (r *reporter) countRequest(operation string, err error) {
	result := "ok"
	if err != nil {
		result = "error"
		r.log.Error("request failed", "operation", operation, "error", err)
	}
	r.requests.WithLabelValues(operation, result).Inc()
}
