package overrides

import (
	"fmt"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// canonical returns an object with the name of its profile as the plan spells it.
func (o *Overrides) canonical(object intent.Object) intent.Object {
	l := o.opts.Publisher.Load()
	if l == nil {
		return object
	}
	text, rest, _ := strings.Cut(object.Name(), "/")
	profile := string(l.Service.ProfileName(text))
	switch object {
	case intent.ProfileObject(text):
		return intent.ProfileObject(profile)
	case intent.ProfileSteeringObject(text):
		return intent.ProfileSteeringObject(profile)
	case intent.ProfileActivationObject(text):
		return intent.ProfileActivationObject(profile)
	case intent.ProfileMaintenanceObject(text):
		return intent.ProfileMaintenanceObject(profile)
	case intent.EndpointObject(text, rest):
		return intent.EndpointObject(profile, rest)
	case intent.ProfileLocationObject(text, rest):
		return intent.ProfileLocationObject(profile, rest)
	}
	return object
}

// movesProfile reports whether a command disables or drains a location for one profile.
func movesProfile(c intent.Command) bool {
	_, _, ok := c.Object.ProfileLocation()
	return ok && c.Property.Off(c.Text)
}

// checkProfileLocation validates a command if it is for one profile in a location. Overrides
// can always be reset.
func checkProfileLocation(g *snapshot.Generation, in intent.Input, c intent.Command) (notes []string, err error) {
	profile, location, ok := c.Object.ProfileLocation()
	if !ok || c.Reset && hasOverride(in, c.Object) {
		return nil, nil
	}
	id, err := g.NamedProfile(profile)
	switch {
	case err != nil:
		return nil, err
	case !g.Declares(routing.LocationName(location)):
		return nil, g.NoLocation(location)
	case movesProfile(c):
		return g.CheckMovable(id, routing.LocationName(location))
	}
	return nil, nil
}

// checkProfile is like checkLocation, for one profile. It also protects the profile's last usable location.
func checkProfile(l, next *snapshot.Live, c intent.Command, checkRelay func(routing.LocationName) error) error {
	id, location, known := l.ProfileLocationOf(c.Object)
	if !known || c.Drill && c.Reset {
		return nil
	}
	name := l.Service.Plan.Profiles[id].Name
	was, is := l.AssessFor(id, location), next.AssessFor(id, location)
	switch tier := next.Snapshot.ProfileTier(id); {
	case is.Stricter(was) && tier < min(l.Snapshot.ProfileTier(id), routing.TierDrill) && keepsLastLocation(l, c):
		return api.Errorf(api.Conflict, "%s is the last usable location of profile %s, because its other endpoints are disabled or down. "+
			"Restore one of them first, or use --bypass %s with a reason", location, name, catalogue.CheckMinEnabled)
	case was.Stricter(is) && is.LastResort() && !slices.Contains(c.Bypass, catalogue.CheckDegraded):
		return api.Errorf(api.Conflict, "profile %s is down in %s. If it is enabled, clients will be sent there whenever no other location is healthy. "+
			"To enable it anyway, use --bypass %s with a reason", name, location, catalogue.CheckDegraded)
	case is.Stricter(was) && needsRelay(l, id, location) && !slices.Contains(c.Bypass, catalogue.CheckRelay):
		return checkRelay(location)
	}
	return nil
}

func keepsLastLocation(l *snapshot.Live, c intent.Command) bool {
	return l.Service.MinEnabledLocations > 0 && !slices.Contains(c.Bypass, catalogue.CheckMinEnabled)
}

// needsRelay reports whether a profile sends clients to the gateways of a location.
func needsRelay(l *snapshot.Live, id routing.ProfileID, location routing.LocationName) bool {
	for _, e := range l.Endpoints(l.Parts(id)...) {
		if e.Target.Location == location {
			return !l.AssessFor(id, location).OutOfService()
		}
	}
	return false
}

// checkStranded examines the services that have no usable endpoint outside a location that c
// disables or drills. It rejects c if that leaves no answer for a service that has been moved
// out of another location. The others only get a note, because a service may exist in one region.
func checkStranded(l *snapshot.Live, c intent.Command) (notes []string, err error) {
	if c.Property != intent.DisableGateway || c.Text != snapshot.True {
		return nil, nil
	}
	location := routing.LocationName(c.Object.Name())
	var stranded [routing.TierAvailable + 1][]string // by the best remaining tier
	for _, id := range l.Service.Services {
		all, name := l.AssessProfile(id), string(l.Service.Plan.Profiles[id].Name)
		rest, movedFrom := routing.TierOff, routing.LocationName("")
		for other, a := range all {
			if other != location {
				rest = max(rest, a.Rank)
			}
			if a.DisabledAlone() {
				movedFrom = max(movedFrom, other)
			}
		}
		if rest >= all[location].Rank {
			continue
		}
		if rest == routing.TierOff && movedFrom != "" && !c.Drill && keepsLastLocation(l, c) {
			return nil, api.Errorf(api.Conflict, "profile %s would have no endpoint, because it is disabled in %s. "+
				"Run \"meridian location enable %[2]s --profile %[1]s\" first, or use --bypass %[3]s with a reason", name, movedFrom, catalogue.CheckMinEnabled)
		}
		stranded[rest] = append(stranded[rest], name)
	}
	return strandedNotes(location, c.Drill, stranded[routing.TierOff], stranded[routing.TierDegraded]), nil
}

func strandedNotes(location routing.LocationName, drill bool, empty, down []string) (notes []string) {
	add := func(names []string, effect string) {
		if len(names) > 0 {
			notes = append(notes, fmt.Sprintf("there is no usable endpoint outside %s for %s, whose clients %s", location, configs.Listed(names), effect))
		}
	}
	if drill {
		add(slices.Concat(empty, down), "stay there during the drill")
		return notes
	}
	add(empty, "get no DNS answer while it is disabled")
	add(down, "are sent to endpoints that are down while it is disabled")
	return notes
}

// stillDisabled returns a note if a command enables a location, but an override with another scope remains.
func stillDisabled(l *snapshot.Live, c intent.Command) (notes []string) {
	if c.Text == snapshot.True || c.Drill && !c.Reset {
		return nil
	}
	_, location, ok := l.ProfileLocationOf(c.Object)
	if ok && c.Property == intent.DisableLocation && l.Assess(location).OutOfService() {
		return []string{fmt.Sprintf("%s stays out of service, because it is disabled for all profiles", location)}
	}
	if c.Property != intent.DisableGateway {
		return nil
	}
	if c.Drill && l.Assess(routing.LocationName(c.Object.Name())).Disabled() {
		return []string{c.Object.Name() + " stays out of service after the drill, because it is also disabled"}
	}
	var names []string
	for _, id := range l.Service.Services {
		if l.AssessFor(id, routing.LocationName(c.Object.Name())).DisabledAlone() {
			names = append(names, string(l.Service.Plan.Profiles[id].Name))
		}
	}
	if len(names) > 0 {
		notes = append(notes, fmt.Sprintf("%s stays disabled for %s. To change that, use --profile", c.Object.Name(), configs.Listed(names)))
	}
	return notes
}
