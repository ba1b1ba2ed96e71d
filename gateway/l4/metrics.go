package l4

import "github.com/prometheus/client_golang/prometheus"

// collector exports the counters as metrics. The names of listeners are those of
// the plan.
type collector struct {
	p                                         *Proxy
	open, ended, broken, received, sent, lost *prometheus.Desc
}

func newCollector(p *Proxy) *collector {
	describe := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("meridian_listener_"+name, help, append([]string{"listener"}, labels...), nil)
	}
	return &collector{
		p:        p,
		open:     describe("connections", "TCP connections and UDP sessions open now."),
		ended:    describe("connections_total", "TCP connections and UDP sessions that have ended, by outcome.", "outcome"),
		broken:   describe("broken_connections_total", "Those that were refused or cut off, by reason.", "reason"),
		received: describe("received_bytes_total", "Bytes from clients."),
		sent:     describe("sent_bytes_total", "Bytes to clients."),
		lost:     describe("unbound_addresses", "Addresses that the listener does not have now."),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.open, c.ended, c.broken, c.received, c.sent, c.lost} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	for _, l := range c.p.Status() {
		put := func(d *prometheus.Desc, kind prometheus.ValueType, n float64, labels ...string) {
			out <- prometheus.MustNewConstMetric(d, kind, n, append([]string{l.Name}, labels...)...)
		}
		put(c.open, prometheus.GaugeValue, float64(l.Open))
		for outcome, n := range l.Outcomes {
			put(c.ended, prometheus.CounterValue, float64(n), string(outcome))
		}
		for reason, n := range l.Reasons {
			put(c.broken, prometheus.CounterValue, float64(n), string(reason))
		}
		put(c.received, prometheus.CounterValue, float64(l.Received))
		put(c.sent, prometheus.CounterValue, float64(l.Sent))
		put(c.lost, prometheus.GaugeValue, float64(l.unbound()))
	}
}

func (l ListenerStatus) unbound() int {
	n := 0
	for _, a := range l.Addresses {
		if a.Err != nil {
			n++
		}
	}
	return n
}
