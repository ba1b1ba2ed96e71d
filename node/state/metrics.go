package state

import (
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"meridian/internal/scrape"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// registerMetrics registers the metrics that do not belong to a component.
func registerMetrics(r prometheus.Registerer, version string, live func() *snapshot.Live) error {
	info := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "meridian_build_info", Help: "Always 1. The version label holds the version of Meridian.",
	}, []string{"version"})
	info.WithLabelValues(version).Set(1)
	if err := errors.Join(r.Register(info), r.Register(newTableSizes(live)), registerProcess(r)); err != nil {
		return fmt.Errorf("registering metrics: %w", err)
	}
	return nil
}

// registerProcess registers the Go runtime and process metrics, unless another node in
// the same process already has.
func registerProcess(r prometheus.Registerer) error {
	for _, c := range []prometheus.Collector{
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	} {
		var there prometheus.AlreadyRegisteredError
		if err := r.Register(c); err != nil && !errors.As(err, &there) {
			return err
		}
	}
	return nil
}

// newTableSizes counts the entries of the active routing tables at scrape time, which
// keeps that work out of publishing.
func newTableSizes(live func() *snapshot.Live) prometheus.Collector {
	m := &scrape.Collector{}
	profiles := m.Gauge("meridian_profiles", "Number of profiles, by the tier of the endpoints they return.", "tier")
	tables := m.Gauge("meridian_routing_table_size", "Sizes of the routing tables.", "table")
	failing := m.Gauge("meridian_service_failing",
		"1 for each service that has the problem service_failing.", "profile")
	m.Read = func(ch chan<- prometheus.Metric) {
		l := live()
		if l == nil {
			return
		}
		var tiers [routing.TierAvailable + 1]int
		for i := range l.Snapshot.Plan().Profiles {
			if id := routing.ProfileID(i); !l.Service.Unused(id) {
				tiers[l.Snapshot.ProfileTier(id)]++
			}
		}
		exported := []routing.Tier{routing.TierOff, routing.TierDegraded, routing.TierDrill, routing.TierAvailable}
		for _, tier := range exported {
			ch <- profiles(float64(tiers[tier]), tier.String())
		}
		for name := range l.Applications.Failing {
			ch <- failing(1, string(name))
		}
		size := l.Snapshot.Size()
		for name, n := range map[string]int{
			"profiles": size.Profiles, "endpoints": size.Endpoints, "blocks": size.Blocks, "classes": size.Classes,
			"sets": size.Sets, "projections": size.Projections, "exact_projections": size.Exact,
		} {
			ch <- tables(float64(n), name)
		}
	}
	return m
}
