package current

import (
	"cmp"
	"net/netip"
	"time"

	"meridian/configs"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// routes returns the learned table if the plan routes by it, and otherwise nil.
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
	endpoint := routing.EndpointID(0)
	for i := range plan.Profiles {
		p := &plan.Profiles[i]
		for j := range p.Endpoints {
			if p.Method == routing.Performance {
				id, _ := l.Structure.LocationID(cmp.Or(p.Endpoints[j].Location, p.Endpoints[j].Target.Location)) // package routing has validated it
				at := &out.Locations[id]
				at.Candidate, at.Available = true, at.Available || l.fullyAvailable(endpoint, id)
			}
			endpoint++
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
		location.Switch == routing.On && location.Shed == 0 && !location.InDrill
}
