package causes

import (
	"cmp"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/routing"
)

// hit is an endpoint that a cause affects.
type hit struct {
	cause    string
	endpoint routing.EndpointID
	location routing.LocationName
}

// hitsOf returns the affected endpoints of a profile and of those that it nests.
func (g *grouping) hitsOf(profile routing.ProfileID) []hit {
	out, known := g.hits[profile]
	if known {
		return out
	}
	for id, e := range g.Endpoints(g.Tree(profile)...) {
		empty := e.Target.Kind == routing.TargetLocation && len(g.Index.Gateways[e.Target.Location]) == 0
		if empty || e.Target.Kind == routing.TargetProfile || g.AssessEndpoint(id).Disabled() {
			continue
		}
		at := g.LocationNear(id)
		if cause := g.endpointCause(id, e, at); cause != "" {
			out = append(out, hit{cause, id, at})
		}
	}
	g.hits[profile] = out
	return out
}

// endpointCause returns the cause that affects an endpoint, or "". One without a health check is
// affected if its address has failed for others, or if nothing responds in its location.
func (g *grouping) endpointCause(id routing.EndpointID, e *routing.Endpoint, at routing.LocationName) string {
	for _, target := range g.TargetsOf(g.Structure.Endpoint(id)) {
		if cause := g.targets[target]; cause != "" {
			return cause
		}
	}
	health, _ := g.Snapshot.EndpointHealth(id)
	if g.lost[at] && (health != routing.Up || g.isSilent(at)) {
		return api.CauseID(api.CauseLocation, string(at))
	}
	host := strings.TrimSuffix(e.Target.Name, ".")
	if e.Target.Addr.IsValid() {
		host = e.Target.Addr.String()
	}
	if cause := api.CauseID(api.CauseAddress, host); e.Serve != routing.ServeProbed && g.addresses[cause] {
		return cause
	}
	return ""
}

// addEffects lists the services that each cause affects.
func (g *grouping) addEffects(byID map[string]*cause) {
	for _, id := range g.Service.Services {
		if g.Snapshot.ProfileSwitch(id) == routing.Off {
			continue
		}
		endpoints := map[string][]routing.EndpointID{}
		for _, h := range g.hitsOf(id) {
			endpoints[h.cause] = append(endpoints[h.cause], h.endpoint)
		}
		for causeID, affected := range endpoints {
			if c := byID[causeID]; c != nil {
				s := api.AffectedService{Profile: string(g.Service.Plan.Profiles[id].Name), Effect: g.effectOn(id, affected)}
				if s.Effect == api.EffectMoved {
					s.SentTo = g.destinations(id)
				}
				c.Services = append(c.Services, s)
			}
		}
	}
}

// destinations returns api.AffectedService.SentTo.
func (g *grouping) destinations(service routing.ProfileID) (names []string) {
	plan := g.Structure.Plan()
	for _, answer := range g.Snapshot.PossibleAnswers(service, false) {
		set := g.Snapshot.Set(answer)
		if set.Location != routing.NoLocation {
			names = append(names, string(plan.Locations[set.Location].Name))
			continue
		}
		for _, id := range set.Endpoints {
			profile, i := g.Structure.Endpoint(id)
			endpoint := string(plan.Profiles[profile].Name) + "/" + string(plan.Profiles[profile].Endpoints[i].Name)
			names = append(names, cmp.Or(string(g.LocationNear(id)), endpoint))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// effectOn says what has become of the clients of a service whose endpoints are affected.
func (g *grouping) effectOn(service routing.ProfileID, affected []routing.EndpointID) string {
	name := g.Service.Plan.Profiles[service].Name
	_, failing := g.Applications.Failing[name]
	if failing || g.Active[name].Unavailable() || g.Snapshot.ProfileTier(service) <= routing.TierDegraded {
		return api.EffectNoAlternative
	}
	id, answered := g.AnsweredAmong(service, affected, false)
	if !answered {
		if !slices.ContainsFunc(affected, func(id routing.EndpointID) bool { return !g.isStandby(id) }) {
			return api.EffectStandby
		}
		return api.EffectMoved
	}
	profile, i := g.Structure.Endpoint(id)
	switch {
	case g.Service.Plan.Profiles[profile].Endpoints[i].Serve != routing.ServeProbed:
		return api.EffectUnchecked
	case g.AssessEndpoint(id).LastResort():
		return api.EffectNoAlternative
	}
	for _, target := range g.TargetsOf(profile, i) {
		if g.Health(target) == routing.Down {
			if g.Service.Plan.Profiles[profile].Endpoints[i].Target.Kind == routing.TargetLocation {
				return api.EffectSameLocation
			}
			return api.EffectMoved // to the endpoint's other addresses
		}
	}
	return api.EffectUndetected
}

// isStandby reports whether a Priority profile prefers another endpoint that is available.
func (g *grouping) isStandby(id routing.EndpointID) bool {
	const last = 1001
	profile, i := g.Structure.Endpoint(id)
	p := &g.Service.Plan.Profiles[profile]
	if p.Method != routing.Priority {
		return false
	}
	if active := g.Active[p.Name].Location; active != "" && active == p.Endpoints[i].Home() {
		return false
	}
	own := cmp.Or(p.Endpoints[i].Priority, last)
	for other, e := range g.Endpoints(profile) {
		if cmp.Or(cmp.Or(e.Priority, last)-own, int(other)-int(id)) < 0 && g.AssessEndpoint(other).TakesClients() {
			return true
		}
	}
	return false
}
