package snapshot

import (
	"cmp"
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/internal/drill"
	"meridian/routing"
)

// ProfileOverride is the combined effect of the overrides for one profile in one location.
// The zero value has no effect.
type ProfileOverride struct {
	Switch routing.Switch
	Shed   uint16
	Mode   drill.Mode   // of the drill that affects all clients, if there is one
	By     *intent.Held // the override that takes the location out of service or, failing that, drains it

	outage string // ID of the outage drill
}

// with adds the effective value of a property. The stricter setting wins.
func (o ProfileOverride) with(p intent.Property, e *intent.Effective) ProfileOverride {
	switch p {
	case intent.ShedLocation:
		o.Shed, o.By = max(o.Shed, shedOf(e)), cmp.Or(o.By, e.Drill, e.By)
	case intent.DisableLocation:
		o.Mode, o.outage = cmp.Or(drillModeOf(e.Drill), o.Mode), cmp.Or(outageID(e.Drill), o.outage)
		to := switchOf(e, True)
		if to == routing.Off && e.By != nil && e.By.ByPlaybookDrill() {
			// As in any drill, the location is still used if no other is up.
			to, o.Mode = routing.Drill, cmp.Or(o.Mode, drill.Drain)
		}
		if to >= o.Switch && (to != routing.On || e.Drill != nil) {
			o.Switch, o.By = to, cmp.Or(e.DecidingOverride(), o.By)
		}
	}
	return o
}

// ObjectOf returns the object of a profile in a location or, if profile is empty, of the whole location.
func ObjectOf(profile routing.ProfileName, location routing.LocationName) intent.Object {
	if profile == "" {
		return intent.LocationObject(string(location))
	}
	return intent.ProfileLocationObject(string(profile), string(location))
}

// ProfileLocationOf resolves an intent.ProfileLocationObject. ok is false for other objects,
// and if the profile or the location is not in the plan.
func (g *Generation) ProfileLocationOf(o intent.Object) (id routing.ProfileID, location routing.LocationName, ok bool) {
	profile, at, ok := o.ProfileLocation()
	id, known := g.Structure.ProfileID(routing.ProfileName(profile))
	location = routing.LocationName(at)
	return id, location, ok && known && g.Declares(location)
}

// addProfileOverride applies an override to a profile and its parts.
func (g *Generation) addProfileOverride(set *overrideSet, t intent.Target, e *intent.Effective) {
	id, location, ok := g.ProfileLocationOf(t.Object)
	if !ok || e.By == nil && e.Drill == nil {
		return
	}
	if set.profilesAt[location] == nil {
		set.profilesAt[location] = map[routing.ProfileID]ProfileOverride{}
	}
	for _, part := range g.Parts(id) {
		o := set.profilesAt[location][part].with(t.Property, e)
		set.profilesAt[location][part] = o
		for _, endpoint := range g.EndpointsIn(location, part) {
			set.byProfile[endpoint] = o
		}
	}
}

// alternatives returns the entry of intent.Input.Alternatives for an object. There is none if
// the profile has an endpoint that its overrides cannot disable.
func (g *Generation) alternatives(o intent.Object) (others []intent.Object, restricted bool) {
	id, location, ok := g.ProfileLocationOf(o)
	if !ok || g.Service.MinEnabledLocations == 0 {
		return nil, false
	}
	parts := g.Parts(id)
	for endpoint, e := range g.Endpoints(parts...) {
		child, nested := g.Structure.ProfileID(e.Target.Profile)
		switch home := g.Index.homes[endpoint]; {
		case home == "" && !(nested && slices.Contains(parts, child)):
			return nil, false
		case home != "" && home != location:
			others = append(others, intent.ProfileLocationObject(string(g.Service.Plan.Profiles[id].Name), string(home)))
		}
	}
	return others, true
}

// profileOverride returns a profile's own overrides in a location.
func (f *Folding) profileOverride(profile routing.ProfileID, location routing.LocationName) ProfileOverride {
	return f.overrides.profilesAt[location][profile]
}

// HasProfileOverrides reports whether any profile has its own override in a location.
func (l *Live) HasProfileOverrides(location routing.LocationName) bool {
	return len(l.overrides.profilesAt[location]) > 0
}

// AnyProfileOverrides reports whether HasProfileOverrides is true for any location.
func (l *Live) AnyProfileOverrides() bool { return len(l.overrides.profilesAt) > 0 }

// HasLocationOverrides reports whether a profile has its own override in any location.
func (l *Live) HasLocationOverrides(profile routing.ProfileID) bool {
	for _, overrides := range l.overrides.profilesAt {
		if _, found := overrides[profile]; found {
			return true
		}
	}
	return false
}

// OffSince returns when a location was taken out of service, by this node's clock.
func (l *Live) OffSince(location routing.LocationName) time.Time {
	e := l.Outcome.Effective[intent.Target{Object: ObjectOf("", location), Property: intent.DisableGateway}]
	if by := e.DecidingOverride(); by != nil {
		return l.Folded.Add(-by.Age)
	}
	return l.Applied
}

// OffSinceFor is like OffSince, but includes the overrides of one profile. If the whole location
// is out of service, that time takes precedence.
func (l *Live) OffSinceFor(profile routing.ProfileID, location routing.LocationName) time.Time {
	if by := l.profileOverride(profile, location).By; by != nil && !l.Assess(location).OutOfService() {
		return l.Folded.Add(-by.Age)
	}
	return l.OffSince(location)
}
