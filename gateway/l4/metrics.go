package l4

import "github.com/prometheus/client_golang/prometheus"

// collector exports the counters of the listeners in the active plan as metrics.
type collector struct {
	p                                            *Proxy
	open, ended, broken, received, sent, unbound *prometheus.Desc
}

func newCollector(p *Proxy) *collector {
	describe := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("meridian_listener_"+name, help, append([]string{"listener"}, labels...), nil)
	}
	return &collector{
		p:        p,
		open:     describe("connections", "Number of open TCP connections and UDP sessions."),
		ended:    describe("connections_total", "Number of finished TCP connections and UDP sessions, by outcome.", "outcome"),
		broken:   describe("broken_connections_total", "Number of TCP connections and UDP sessions that were refused or aborted, by reason.", "reason"),
		received: describe("received_bytes_total", "Bytes received from clients."),
		sent:     describe("sent_bytes_total", "Bytes sent to clients."),
		unbound:  describe("unbound_addresses", "Number of the listener's addresses that are not bound."),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.open, c.ended, c.broken, c.received, c.sent, c.unbound} {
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
		put(c.unbound, prometheus.GaugeValue, float64(l.unbound()))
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
