package l4

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
)

// newCollector exports the counters of the listeners in the active plan as metrics.
func newCollector(p *Proxy) *scrape.Collector {
	c := &scrape.Collector{}
	open := c.Gauge("meridian_listener_connections", "Number of open TCP connections and UDP sessions.", "listener")
	ended := c.Counter("meridian_listener_connections_total",
		"Number of finished TCP connections and UDP sessions, by outcome.", "listener", "outcome")
	broken := c.Counter("meridian_listener_broken_connections_total",
		"Number of TCP connections and UDP sessions that were refused or aborted, by reason.", "listener", "reason")
	received := c.Counter("meridian_listener_received_bytes_total", "Bytes received from clients.", "listener")
	sent := c.Counter("meridian_listener_sent_bytes_total", "Bytes sent to clients.", "listener")
	unbound := c.Gauge("meridian_listener_unbound_addresses",
		"Number of the listener's addresses that are not bound.", "listener")
	c.Read = func(out chan<- prometheus.Metric) {
		for _, l := range p.Status() {
			out <- open(float64(l.Open), l.Name)
			for outcome, n := range l.Outcomes {
				out <- ended(float64(n), l.Name, string(outcome))
			}
			for reason, n := range l.Reasons {
				out <- broken(float64(n), l.Name, string(reason))
			}
			out <- received(float64(l.Received), l.Name)
			out <- sent(float64(l.Sent), l.Name)
			failed := slices.DeleteFunc(l.Addresses, func(a AddressStatus) bool { return a.Err == nil })
			out <- unbound(float64(len(failed)), l.Name)
		}
	}
	return c
}
