package dnssec

import (
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/catalogue"
	"meridian/node/current"
)

// collector exports the main problems of each signed zone at scrape time.
type collector struct {
	keys   *Keys
	byCode map[string]*prometheus.Desc
}

func newCollector(k *Keys) collector {
	gauge := func(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, []string{"zone"}, nil) }
	return collector{k, map[string]*prometheus.Desc{
		catalogue.DNSSECKeyMissing:      gauge("meridian_dnssec_key_missing", "1 if this node lacks a key of a signed zone or cannot decrypt it."),
		catalogue.DNSSECDSMismatch:      gauge("meridian_dnssec_ds_mismatch", "1 if the parent zone has DS records and none matches a key of the zone."),
		catalogue.DNSSECNoDS:            gauge("meridian_dnssec_ds_missing", "1 if the zone is ready for a DS record and the parent zone has none."),
		catalogue.DNSSECRolloverStalled: gauge("meridian_dnssec_rollover_stalled", "1 if the next step of a key rollover is overdue."),
	}}
}

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range c.byCode {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	l := c.keys.opts.Publisher.Load()
	if l == nil {
		return
	}
	present := map[[2]string]bool{}
	for _, p := range c.keys.Problems(l) {
		present[[2]string{p.Code, p.Subject}] = p.Severity != catalogue.Info
	}
	for _, origin := range allZones(l.Service) {
		if _, signed := l.ZoneKeys[origin]; !signed && !l.Service.DNSSECOf(origin).Enabled {
			continue
		}
		for code, d := range c.byCode {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, current.Number(present[[2]string{code, subject(origin)}]), string(origin))
		}
	}
}
