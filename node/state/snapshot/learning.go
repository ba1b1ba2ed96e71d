package snapshot

import (
	"cmp"
	"fmt"
	"net/netip"
	"time"

	"meridian/configs"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// routes returns the learned table if the plan routes by it, and otherwise nil.
// With geo.learn off, the table is not used, but stays on disk until it is reset.
func (g *Generation) routes() *rtt.Table {
	if g.Service.Learning.Mode != configs.LearnApply {
		return nil
	}
	return g.Learned
}

// Times returns the round-trip times by which Performance ranks locations, as
// geo.Source does.
func (g *Generation) Times() func(client netip.Addr) []float64 {
	return g.Geo.Times(g.places, g.latency, g.routes())
}

// RoundTrips returns the round-trip times of a client with their sources, including
// measured times that are only observed.
func (g *Generation) RoundTrips(client netip.Addr) geo.RoundTrips {
	learned := g.Learned
	if g.Service.Learning.Mode == configs.LearnOff {
		learned = nil
	}
	return g.Geo.RoundTrips(g.places, g.latency, learned, client)
}

// Conditions describes the service for the estimator. It leaves
// rtt.Location.Measurable unset, because that depends on the other nodes.
func (l *Live) Conditions(now time.Time) rtt.Conditions {
	plan := l.Structure.Plan()
	out := rtt.Conditions{
		Now: now, Locations: make([]rtt.Location, len(plan.Locations)), Prior: l.priors,
		Apply: l.Service.Learning.Mode == configs.LearnApply, Exploration: plan.Exploration, MaxShift: float64(l.Service.MaxShift) / 100,
	}
	out.Distance = l.distanceKm
	for id := range out.Locations {
		out.Locations[id].Name = plan.Locations[id].Name
	}
	for profile := range routing.ProfileID(len(plan.Profiles)) {
		if plan.Profiles[profile].Method != routing.Performance {
			continue
		}
		for endpoint, e := range l.Endpoints(profile) {
			id, _ := l.Structure.LocationID(cmp.Or(e.Location, e.Target.Location)) // package routing has validated it
			at := &out.Locations[id]
			at.Candidate, at.Available = true, at.Available || l.fullyAvailable(endpoint, id)
		}
	}
	return out
}

// distanceKm returns the distance between two locations, or -1 if it is not known.
func (g *Generation) distanceKm(a, b routing.LocationID) float64 {
	from, to := g.places[a].Coordinates, g.places[b].Coordinates
	if from == nil || to == nil {
		return -1
	}
	return from.DistanceKm(*to)
}

// fullyAvailable reports whether an endpoint at a location is enabled, healthy and
// in no kind of drill.
func (l *Live) fullyAvailable(endpoint routing.EndpointID, at routing.LocationID) bool {
	location := l.Snapshot.LocationState(at)
	return l.Snapshot.EndpointTier(endpoint) == routing.TierAvailable && l.Snapshot.EndpointState(endpoint).Shed == 0 &&
		l.Snapshot.EndpointState(endpoint).Steered.Slots == 0 && location.Switch == routing.On && location.Shed == 0 && !location.InDrill
}

// WithLearned returns l with a learned table and the present databases. It also
// computes the snapshot with its minimal scopes and the view, so that the publisher
// only has to apply the changes of health and overrides since l.
func (l *Live) WithLearned(learned *rtt.Table) (*Live, error) {
	g, f, next := *l.Generation, *l.Folding, *l
	g.Learned, f.Generation, next.Folding = learned, &g, &f
	if l.GeoUpToDate() && g.routes().SameRoutes(l.routes()) {
		return &next, nil
	}
	if !l.GeoUpToDate() {
		g.databases = g.Geo.Databases()
		g.priors = g.Geo.Priors(g.places, g.latency)
	}
	table, err := g.Geo.Table(g.places, g.latency, g.routes())
	if err != nil {
		return nil, fmt.Errorf("building the client table: %w", err)
	}
	g.Structure = g.Structure.WithClients(table)
	g.NeverChosen = g.findNeverChosen()
	next.Snapshot = f.Snapshot().Exact()
	if next.View, err = l.View.With(next.Snapshot, l.Isolated); err != nil {
		return nil, fmt.Errorf("building answers: %w", err)
	}
	return &next, nil
}
