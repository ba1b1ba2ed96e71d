package snapshot

import (
	"encoding/json"
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/routing"
)

// TargetsOfGateways lists the probed targets of a location's gateways.
func (g *Generation) TargetsOfGateways(location routing.LocationName) []healthprobe.TargetID {
	return g.Index.byLocation[location]
}

// TargetsIn lists the probed targets that fail when a location is lost.
func (g *Generation) TargetsIn(location routing.LocationName) []healthprobe.TargetID {
	var out []healthprobe.TargetID
	for i := range g.Service.Monitors {
		if m := &g.Service.Monitors[i]; g.isIn(m, location) {
			out = append(out, m.ID)
		}
	}
	return out
}

// TargetsNear lists the targets that may fail together with a location: those of TargetsIn,
// and the endpoints that have it as their endpointLocation.
func (g *Generation) TargetsNear(location routing.LocationName) []healthprobe.TargetID {
	out := g.TargetsIn(location)
	for i := range g.Service.Monitors {
		if m := &g.Service.Monitors[i]; m.Gateway == "" {
			profile, n := g.Structure.Endpoint(m.Position)
			if g.Structure.Plan().Profiles[profile].Endpoints[n].Location == location && !g.isIn(m, location) {
				out = append(out, m.ID)
			}
		}
	}
	return out
}

// OwnTargetsIn lists the targets in a location that affect only one profile.
func (g *Generation) OwnTargetsIn(profile routing.ProfileID, location routing.LocationName) (out []healthprobe.TargetID) {
	for id := range g.Endpoints(g.Parts(profile)...) {
		if g.Index.homes[id] == location {
			out = append(out, g.Index.byEndpoint[id]...)
		}
	}
	return out
}

// HomeOf returns the location that a target belongs to, or "".
func (g *Generation) HomeOf(m *configs.Monitor) routing.LocationName {
	if m.Gateway != "" {
		return m.Location
	}
	return g.Index.homes[m.Position]
}

// isIn reports whether a target belongs to a location, or is an endpoint with the address
// or host name of one of its gateways.
func (g *Generation) isIn(m *configs.Monitor, location routing.LocationName) bool {
	if home := g.HomeOf(m); home != "" {
		return home == location
	}
	return g.hasGatewayAddress(m, location)
}

// hasGatewayAddress reports whether a target has the address or host name of one of a location's gateways.
func (g *Generation) hasGatewayAddress(m *configs.Monitor, location routing.LocationName) bool {
	return slices.ContainsFunc(g.Index.byLocation[location], func(id healthprobe.TargetID) bool {
		gateway := g.Index.Monitor[id]
		return gateway.Addr == m.Addr && (m.Addr.IsValid() || gateway.Host == m.Host)
	})
}

// OutageOf returns the id of the running outage drill that makes the probes of a target
// fail, or "" if there is none.
func (l *Live) OutageOf(target healthprobe.TargetID) string {
	m := l.Index.Monitor[target]
	if m == nil {
		return ""
	}
	for location, id := range l.overrides.outages {
		if l.isIn(m, location) {
			return id
		}
	}
	if m.Gateway != "" {
		return ""
	}
	profile, _ := l.Structure.Endpoint(m.Position)
	return l.profileOverride(profile, l.HomeOf(m)).outage
}

// OutageStart returns when the running outage drill of a location began, or the zero time
// if there is none.
func (l *Live) OutageStart(location routing.LocationName) time.Time {
	if l.drillModes[location] != drill.Outage {
		return time.Time{}
	}
	e := l.Outcome.Effective[intent.Target{Object: intent.LocationObject(string(location)), Property: intent.DisableGateway}]
	return l.Folded.Add(-e.Drill.Age)
}

// DownForDrill returns the id of the outage drill that explains why a target is down, or
// "" if there is none. The drill is running, or has ended so recently that probes cannot
// have brought the target back.
func (l *Live) DownForDrill(target healthprobe.TargetID, now time.Time) string {
	m := l.Index.Monitor[target]
	if m == nil {
		return ""
	}
	if id := l.OutageOf(target); id != "" {
		return id
	}
	recovery := RecoveryTime(m)
	for i := range l.Overrides {
		h := &l.Overrides[i]
		if h.Layer != intent.Drill || !h.Clear && !h.Ended() || h.Age-h.For+now.Sub(l.Folded) > recovery {
			continue
		}
		if id := outageID(h); id != "" && l.covers(h.Object, m) {
			return id
		}
	}
	return ""
}

// RecoveryTime returns how long probes may need to find that a target works again.
func RecoveryTime(m *configs.Monitor) time.Duration {
	return time.Duration(max(1, m.Check.Rise)+1)*m.Check.Interval + m.Check.Timeout
}

// covers reports whether an outage drill of an object affects a target.
func (g *Generation) covers(o intent.Object, m *configs.Monitor) bool {
	if profile, location, ok := g.ProfileLocationOf(o); ok {
		return slices.Contains(g.OwnTargetsIn(profile, location), m.ID)
	}
	return g.isIn(m, routing.LocationName(o.Name()))
}

// outageID returns the id of the outage drill that an override starts or ends, or "".
func outageID(h *intent.Held) string {
	var detail struct {
		ID, Drill string
		Mode      drill.Mode
	}
	if h == nil || json.Unmarshal(h.Detail, &detail) != nil || detail.Mode != drill.Outage {
		return ""
	}
	if h.Clear {
		return detail.Drill
	}
	return detail.ID
}
