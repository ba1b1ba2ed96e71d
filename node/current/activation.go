package current

import (
	"errors"
	"fmt"
	"slices"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/routing"
)

// ActivationTarget returns the setting with which an operator activates a location for a profile.
func (g *Generation) ActivationTarget(id routing.ProfileID) intent.Target {
	name := string(g.Service.Plan.Profiles[id].Name)
	return intent.Target{Object: intent.ProfileActivationObject(name), Property: intent.ActiveLocation}
}

// CheckActivation explains why a location cannot be activated for a profile, or returns nil. A command
// is refused for the same reasons for which an existing override is ignored.
func (f *Folding) CheckActivation(id routing.ProfileID, location routing.LocationName) error {
	p := &f.Service.Plan.Profiles[id]
	if !p.SingleActive {
		return errors.New("the profile does not have singleActive")
	}
	endpoints := f.EndpointsIn(location, id)
	if len(endpoints) == 0 {
		var homes []string
		for i := range p.Endpoints {
			homes = append(homes, string(p.Endpoints[i].Home()))
		}
		slices.Sort(homes)
		return fmt.Errorf("the profile has no endpoint there (its locations are %s)", configs.Listed(slices.Compact(homes)))
	}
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
	f.overrides.activated = map[routing.ProfileID]routing.LocationName{}
	for _, id := range f.SingleActiveProfiles() {
		location := routing.LocationName(o.Effective[f.ActivationTarget(id)].Text)
		if location != "" && f.CheckActivation(id, location) == nil {
			f.overrides.activated[id] = location
		}
	}
}

// forecastActive returns the results of the elections that do not follow from priorities and health.
// An activated location is active, and otherwise a node that has no majority now still has none.
func (f *Folding) forecastActive(now ActiveLocations) ActiveLocations {
	out := ActiveLocations{}
	for _, id := range f.SingleActiveProfiles() {
		name := f.Service.Plan.Profiles[id].Name
		if location := f.ForcedLocation(id); location != "" {
			out[name] = ActiveLocation{Location: location}
		} else if now[name].NoMajority {
			out[name] = now[name]
		}
	}
	return out
}
