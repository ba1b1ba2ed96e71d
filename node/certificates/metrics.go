package certificates

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"
)

// gauge is the validity period of certificates, read when metrics are.
type gauge struct {
	*Certificates
	expires, notBefore *prometheus.Desc
}

func newGauge(c *Certificates) gauge {
	labels := []string{"host", "source"}
	return gauge{
		Certificates: c,
		expires: prometheus.NewDesc("meridian_certificate_expiry_timestamp_seconds",
			"When a certificate that this node presents expires, in seconds since 1970.", labels, nil),
		notBefore: prometheus.NewDesc("meridian_certificate_not_before_timestamp_seconds",
			"Start of the validity period of a certificate that this node presents, in seconds since 1970.", labels, nil),
	}
}

// Describe implements prometheus.Collector.
func (g gauge) Describe(ch chan<- *prometheus.Desc) {
	ch <- g.expires
	ch <- g.notBefore
}

// Collect implements prometheus.Collector.
func (g gauge) Collect(ch chan<- prometheus.Metric) {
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
