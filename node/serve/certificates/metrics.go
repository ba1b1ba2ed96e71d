package certificates

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
)

// newValidityCollector exports the validity periods of certificates at scrape time.
func newValidityCollector(c *Certificates) prometheus.Collector {
	m := &scrape.Collector{}
	expires := m.Gauge("meridian_certificate_expiry_timestamp_seconds",
		"Expiry time of a certificate that this node presents, in seconds since the Unix epoch.", "host", "source")
	notBefore := m.Gauge("meridian_certificate_not_before_timestamp_seconds",
		"Start of the validity period of a certificate that this node presents, in seconds since the Unix epoch.",
		"host", "source")
	m.Read = func(ch chan<- prometheus.Metric) {
		all, _ := c.Certificates(context.Background())
		seen := map[[2]string]bool{}
		for i := range all {
			a := &all[i]
			if id := [2]string{a.Host, a.Source}; a.NotAfter != nil && !seen[id] {
				seen[id] = true
				ch <- expires(float64(a.NotAfter.Unix()), a.Host, a.Source)
				if a.NotBefore != nil {
					ch <- notBefore(float64(a.NotBefore.Unix()), a.Host, a.Source)
				}
			}
		}
	}
	return m
}
