package snapshot

import (
	"cmp"
	"slices"

	"meridian/configs"
	"meridian/routing"
)

// LocationNear returns the location that an endpoint is in, whether or not it follows that location's
// overrides, or "".
func (g *Generation) LocationNear(id routing.EndpointID) routing.LocationName {
	return cmp.Or(g.Index.near[id], g.Index.positions[id])
}

// LocationOf returns the location that a target is in, or "".
func (g *Generation) LocationOf(m *configs.Monitor) routing.LocationName {
	if m.Location != "" || m.Gateway != "" {
		return m.Location
	}
	return g.LocationNear(m.Position)
}

// DisplayName returns the name of a location as the document spells it. Messages use the ID instead.
func (g *Generation) DisplayName(name routing.LocationName) string {
	if id, known := g.Structure.LocationID(name); known {
		return cmp.Or(g.Service.Plan.Locations[id].Display, string(name))
	}
	return string(name)
}

// AllGatewaysDown reports whether a location has gateways and all of them are down.
func (l *Live) AllGatewaysDown(name routing.LocationName) bool {
	for _, gw := range l.Index.Gateways[name] {
		if !gw.Behind && l.Health(gw.Target) != routing.Down {
			return false
		}
	}
	return len(l.Index.Gateways[name]) > 0
}

// GatewaysLost is like AllGatewaysDown, but is false if a service passes its own check of those
// gateways. Only the application of the gateway profile is down then.
func (l *Live) GatewaysLost(name routing.LocationName) bool {
	if !l.AllGatewaysDown(name) {
		return false
	}
	for i := range l.Service.Monitors {
		m := &l.Service.Monitors[i]
		if m.Location == name && m.Refines != "" && m.Service == "" && l.Health(m.ID) == routing.Up {
			return false
		}
	}
	return true
}

// ExpectedDown reports whether planned work can explain the failed checks of a target, because operators have
// disabled what it serves, or because a gateway fails them on purpose.
func (l *Live) ExpectedDown(m *configs.Monitor) bool {
	_, known := l.Structure.ProfileID(m.Profile)
	return l.Assess(m.Location).Disabled() || known && l.AssessEndpoint(m.Position).Disabled() || l.FailsOnPurpose(m)
}

// FailsOnPurpose reports whether gateways fail the checks of a target, as they do in maintenance. A gateway that is
// out of service also fails those of the endpoints that have its address. It passes its own, so their failure is real.
func (l *Live) FailsOnPurpose(m *configs.Monitor) bool {
	profile, known := l.Structure.ProfileID(m.Profile)
	if !known || m.Gateway != "" {
		return false
	}
	return l.MaintenanceOf(profile) != nil || slices.ContainsFunc(l.Service.Gateways, func(gw configs.Gateway) bool {
		return l.hasGatewayAddress(m, gw.Location) && l.AssessFor(profile, gw.Location).OutOfService()
	})
}

// AnsweredAmong returns the best of some endpoints that a profile can still return to a client. If
// drained is true, a partly drained endpoint counts as fully drained. It reorders the endpoints.
func (l *Live) AnsweredAmong(
	profile routing.ProfileID, endpoints []routing.EndpointID, drained bool,
) (_ routing.EndpointID, found bool) {
	slices.SortStableFunc(endpoints, func(a, b routing.EndpointID) int {
		return cmp.Compare(l.Snapshot.EndpointTier(b), l.Snapshot.EndpointTier(a))
	})
	answers := l.Snapshot.PossibleAnswers(profile, drained)
	for _, id := range endpoints {
		owner, i := l.Structure.Endpoint(id)
		at, toGateways := l.Structure.LocationID(l.Service.Plan.Profiles[owner].Endpoints[i].Target.Location)
		for _, answer := range answers {
			if set := l.Snapshot.Set(answer); slices.Contains(set.Endpoints, id) || toGateways && set.Location == at {
				return id, true
			}
		}
	}
	return 0, false
}
