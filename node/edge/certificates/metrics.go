package certificates

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"
)

// validityCollector exports the validity periods of certificates at scrape time.
type validityCollector struct {
	*Certificates
	expires, notBefore *prometheus.Desc
}

func newValidityCollector(c *Certificates) validityCollector {
	labels := []string{"host", "source"}
	return validityCollector{
		Certificates: c,
		expires: prometheus.NewDesc("meridian_certificate_expiry_timestamp_seconds",
			"Expiry time of a certificate that this node presents, in seconds since the Unix epoch.", labels, nil),
		notBefore: prometheus.NewDesc("meridian_certificate_not_before_timestamp_seconds",
			"Start of the validity period of a certificate that this node presents, in seconds since the Unix epoch.", labels, nil),
	}
}

// Describe implements prometheus.Collector.
func (g validityCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- g.expires
	ch <- g.notBefore
}

// Collect implements prometheus.Collector.
func (g validityCollector) Collect(ch chan<- prometheus.Metric) {
	all, _ := g.Certificates.Certificates(context.Background())
	seen := map[[2]string]bool{}
	for i := range all {
		a := &all[i]
		if id := [2]string{a.Host, a.Source}; a.NotAfter != nil && !seen[id] {
			seen[id] = true
			ch <- prometheus.MustNewConstMetric(g.expires, prometheus.GaugeValue, float64(a.NotAfter.Unix()), a.Host, a.Source)
			if a.NotBefore != nil {
				ch <- prometheus.MustNewConstMetric(g.notBefore, prometheus.GaugeValue, float64(a.NotBefore.Unix()), a.Host, a.Source)
			}
		}
	}
}
