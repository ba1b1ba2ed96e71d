package dnsserver

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// collector exports the counters of all workers, added up at each scrape.
type collector struct{ server *Server }

// descs are the metrics that the collector exports, by name without
// meridian_dns_.
func descs() map[string]*prometheus.Desc {
	out := map[string]*prometheus.Desc{}
	for _, m := range [...]struct {
		name, help string
		labels     []string
	}{
		{"queries_total", "Queries answered.", []string{"transport", "type", "rcode"}},
		{"reply_bytes_total", "Total size of replies, in bytes.", []string{"transport"}},
		{"ecs_scope_bits", "Scope prefix lengths of replies with a client subnet.", []string{"family"}},
		{"decisions_total", "Routing decisions, by method and reason.", []string{"method", "reason"}},
		{"explored_decisions_total", "Routing decisions that sent a client to an alternative location to measure its latency.", nil},
		{"dropped_total", "Queries dropped without a reply.", []string{"reason"}},
		{"rate_limited_total", "Replies that exceeded the rate limit for the client's network.", []string{"action"}},
		{"signatures_total", "DNSSEC signatures computed.", nil},
		{"signing_limited_total", "Queries that exceeded the signing budget and were told to retry with a cookie or over TCP.", nil},
		{"truncated_total", "Truncated replies, which tell the client to retry over TCP.", nil},
		{"receive_overflows_total", "Packets dropped because the socket's receive buffer was full (Linux only).", nil},
		{"panics_total", "Queries that caused a panic and were answered with SERVFAIL.", nil},
		{"connections_closed_total", "TCP connections closed, by reason.", []string{"reason"}},
		{"connections", "Open TCP connections.", nil},
		{"endpoint_answers_total", "Answers that included an endpoint, by profile and endpoint.", []string{"profile", "endpoint"}},
		{"location_answers_total", "Answers that included a location's gateways, by location.", []string{"location"}},
		{"zone_serial", "SOA serial of each zone, which is the version of the active plan.", []string{"zone"}},
	} {
		out[m.name] = prometheus.NewDesc("meridian_dns_"+m.name, m.help, m.labels, nil)
	}
	return out
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, desc := range descs() {
		ch <- desc
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	s := &scrape{descs: descs(), all: c.server.allCounters(), ch: ch}
	s.queries()
	s.scopes()
	s.simple()
	lost, unsent := uint64(0), uint64(0) // counted by the sockets, not by the workers
	for _, l := range c.server.bound() {
		for _, u := range l.udp {
			lost, unsent = lost+u.Lost(), unsent+u.Unsent()
		}
	}
	s.count("receive_overflows_total", lost)
	s.count("dropped_total", unsent, "unsent")
	s.gauge("connections", float64(c.server.conns.len()))
	if v := c.server.view.Load(); v != nil {
		s.view(v)
	}
}

// scrape is one reading of the counters.
type scrape struct {
	descs map[string]*prometheus.Desc
	all   []*counters
	ch    chan<- prometheus.Metric
}

// sum adds up one counter over all workers.
func (s *scrape) sum(of func(*counters) *atomic.Uint64) (total uint64) {
	for _, c := range s.all {
		total += of(c).Load()
	}
	return total
}

func (s *scrape) count(name string, v uint64, labels ...string) {
	s.ch <- prometheus.MustNewConstMetric(s.descs[name], prometheus.CounterValue, float64(v), labels...)
}

func (s *scrape) gauge(name string, v float64, labels ...string) {
	s.ch <- prometheus.MustNewConstMetric(s.descs[name], prometheus.GaugeValue, v, labels...)
}

// queries exports the combinations that occurred.
func (s *scrape) queries() {
	rcodes := countedRcodes()
	for _, transport := range [...]Transport{UDP, TCP} {
		for t, rrtype := range countedTypes() {
			name := "other"
			if t > 0 {
				name = dnswire.TypeName(rrtype)
			}
			for r, code := range rcodes {
				if n := s.sum(func(c *counters) *atomic.Uint64 { return &c.queries[transport][t][r] }); n > 0 {
					s.count("queries_total", n, transport.String(), name, code)
				}
			}
		}
		s.count("reply_bytes_total", s.sum(func(c *counters) *atomic.Uint64 { return &c.octets[transport] }), transport.String())
	}
}

// scopes exports the histogram of scopes in answers: how finely resolvers have
// to cache them (RFC 7871 §7.3.1).
func (s *scrape) scopes() {
	for family, name := range [...]string{"ipv4", "ipv6"} {
		buckets := make(map[float64]uint64)
		var total, bits uint64
		for scope := range scopeSlots {
			n := s.sum(func(c *counters) *atomic.Uint64 { return &c.scopes[family][scope] })
			total, bits = total+n, bits+n*uint64(scope)
			if scope%8 == 0 || scope == 20 || scope == 28 {
				buckets[float64(scope)] = total
			}
		}
		s.ch <- prometheus.MustNewConstHistogram(s.descs["ecs_scope_bits"], total, float64(bits), buckets, name)
	}
}

// simple exports the counters with at most one label.
func (s *scrape) simple() {
	for m := range routing.Method(methodSlots) {
		for r := range routing.Reason(reasonSlots) {
			s.count("decisions_total", s.sum(func(c *counters) *atomic.Uint64 { return &c.decisions[m][r] }), m.String(), r.String())
		}
	}
	for r := range dropReasons {
		s.count("dropped_total", s.sum(func(c *counters) *atomic.Uint64 { return &c.dropped[r] }), r.String())
	}
	for a := range limitActions {
		s.count("rate_limited_total", s.sum(func(c *counters) *atomic.Uint64 { return &c.limited[a] }), a.String())
	}
	for r := range closeReasons {
		s.count("connections_closed_total", s.sum(func(c *counters) *atomic.Uint64 { return &c.closed[r] }), r.String())
	}
	s.count("explored_decisions_total", s.sum(func(c *counters) *atomic.Uint64 { return &c.explored }))
	s.count("signatures_total", s.sum(func(c *counters) *atomic.Uint64 { return &c.signatures }))
	s.count("signing_limited_total", s.sum(func(c *counters) *atomic.Uint64 { return &c.signingLimited }))
	s.count("truncated_total", s.sum(func(c *counters) *atomic.Uint64 { return &c.truncated }))
	s.count("panics_total", s.sum(func(c *counters) *atomic.Uint64 { return &c.panics }))
}

// view exports the metrics of the current plan.
func (s *scrape) view(v *View) {
	v.counts.walk(func(key answerKey, of shardCounter) {
		switch n := v.counts.sum(of); {
		case n == 0:
		case key.location != "":
			s.count("location_answers_total", n, string(key.location))
		default:
			s.count("endpoint_answers_total", n, string(key.profile), string(key.endpoint))
		}
	})
	for i := range v.content.Zones {
		z := &v.content.Zones[i]
		s.gauge("zone_serial", float64(z.Serial), z.Origin.String())
	}
}
