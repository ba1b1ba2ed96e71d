package snapshot

import (
	"errors"
	"fmt"
	"slices"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/state/election"
	"meridian/routing"
)

// ActivationTarget returns the setting with which an operator activates a location for a profile.
func (g *Generation) ActivationTarget(id routing.ProfileID) intent.Target {
	name := string(g.Service.Plan.Profiles[id].Name)
	return intent.Target{Object: intent.ProfileActivationObject(name), Property: intent.ActiveLocation}
}

// CheckCandidate explains why the plan never lets a location be the active one of a profile, or returns nil.
func (g *Generation) CheckCandidate(id routing.ProfileID, location routing.LocationName) error {
	p := &g.Service.Plan.Profiles[id]
	if !p.SingleActive {
		return errors.New("the profile does not have singleActive")
	}
	if len(g.EndpointsIn(location, id)) == 0 {
		var homes []string
		for i := range p.Endpoints {
			homes = append(homes, string(p.Endpoints[i].Home()))
		}
		slices.Sort(homes)
		return fmt.Errorf("the profile has no endpoint there (its locations are %s)", configs.Listed(slices.Compact(homes)))
	}
	return nil
}

// CheckActivation explains why a location cannot be activated for a profile, or returns nil. A command
// is refused for the same reasons for which an existing override is ignored.
func (f *Folding) CheckActivation(id routing.ProfileID, location routing.LocationName) error {
	if err := f.CheckCandidate(id, location); err != nil {
		return err
	}
	endpoints := f.EndpointsIn(location, id)
	if at, known := f.Structure.LocationID(location); known && f.Location(at).Switch == routing.Off {
		return errors.New("the location is disabled")
	}
	if !slices.ContainsFunc(endpoints, func(e routing.EndpointID) bool { return f.endpoint(e).Switch != routing.Off }) {
		return errors.New("the profile's endpoints there are disabled")
	}
	return nil
}

// addActivations records the locations that operators have activated. It must be called after the
// other overrides have been added, because those can disable such a location.
func (f *Folding) addActivations(o *intent.Outcome) {
	f.overrides.activated = map[routing.ProfileID]election.Activation{}
	for _, id := range f.SingleActiveProfiles() {
		e := o.Effective[f.ActivationTarget(id)]
		if location := routing.LocationName(e.Text); e.By != nil && f.CheckActivation(id, location) == nil {
			f.overrides.activated[id] = election.ParseActivation(location, e.By.Detail)
		}
	}
}

// forecastActive returns the results of the elections that do not follow from priorities and health.
func (f *Folding) forecastActive(now ActiveLocations) ActiveLocations {
	out := ActiveLocations{}
	for _, id := range f.SingleActiveProfiles() {
		name := f.Service.Plan.Profiles[id].Name
		a := now[name]
		switch forced := f.forcedAmong(now, id); {
		case forced != "":
			a = ActiveLocation{Location: forced}
		case a.Unavailable(), f.FollowsPrimary(name), a.Holds && f.inService(id, a.Location):
		default:
			a.Location = ""
		}
		out[name] = a
	}
	return out
}

// inService reports whether a profile has an endpoint in a location that is neither withdrawn nor down.
func (f *Folding) inService(id routing.ProfileID, location routing.LocationName) bool {
	if at, known := f.Structure.LocationID(location); known && f.Location(at).Switch != routing.On {
		return false
	}
	return slices.ContainsFunc(f.EndpointsIn(location, id), func(e routing.EndpointID) bool {
		state := f.endpoint(e)
		return state.Switch == routing.On && state.Health != routing.Down
	})
}

// AfterFailover replaces the active locations that are down in a forecast for the plan g. lost lists the
// locations whose nodes are down too.
func (l *Live) AfterFailover(g *Generation, s *routing.Snapshot, lost []routing.LocationName) *routing.Snapshot {
	c := &routing.Change{Endpoints: map[routing.EndpointID]routing.EndpointState{}}
	for _, profile := range g.SingleActiveProfiles() {
		name, best := g.Service.Plan.Profiles[profile].Name, routing.TierOff
		for id := range g.Endpoints(profile) {
			if s.EndpointState(id).Role == routing.Active {
				best = max(best, s.EndpointTier(id))
			}
		}
		before, known := l.Structure.ProfileID(name)
		needsOperator := l.Active[name].TwoLocations && slices.Contains(lost, l.Active[name].Location)
		if best != routing.TierDegraded || g.FollowsPrimary(name) || needsOperator || known && l.ForcedLocation(before) != "" {
			continue
		}
		for id, e := range g.Endpoints(profile) {
			state := s.EndpointState(id)
			if state.Role = routing.Active; l.Active[name].Deposed.Has(e.Home()) {
				state.Role = routing.Excluded
			}
			c.Endpoints[id] = state
		}
	}
	return s.Update(c)
}
