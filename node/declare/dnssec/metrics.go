package dnssec

import (
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/catalogue"
	"meridian/internal/scrape"
	"meridian/node/state/snapshot"
)

// newCollector exports the main problems of each signed zone at scrape time.
func newCollector(k *Keys) prometheus.Collector {
	m := &scrape.Collector{}
	byCode := map[string]scrape.Metric{
		catalogue.DNSSECKeyMissing: m.Gauge("meridian_dnssec_key_missing",
			"1 if this node lacks a key of a signed zone or cannot decrypt it.", "zone"),
		catalogue.DNSSECDSMismatch: m.Gauge("meridian_dnssec_ds_mismatch",
			"1 if the parent zone has DS records and none matches a key of the zone.", "zone"),
		catalogue.DNSSECNoDS: m.Gauge("meridian_dnssec_ds_missing",
			"1 if the zone is ready for a DS record and the parent zone has none.", "zone"),
		catalogue.DNSSECRolloverStalled: m.Gauge("meridian_dnssec_rollover_stalled",
			"1 if the next step of a key rollover is overdue.", "zone"),
	}
	m.Read = func(ch chan<- prometheus.Metric) {
		l := k.opts.Publisher.Load()
		if l == nil {
			return
		}
		present := map[[2]string]bool{}
		for _, p := range k.Problems(l) {
			present[[2]string{p.Code, p.Subject}] = p.Severity != catalogue.Info
		}
		for _, origin := range allZones(l.Service) {
			if _, signed := l.ZoneKeys[origin]; !signed && !l.Service.DNSSECOf(origin).Enabled {
				continue
			}
			for code, gauge := range byCode {
				ch <- gauge(snapshot.Number(present[[2]string{code, subject(origin)}]), string(origin))
			}
		}
	}
	return m
}
