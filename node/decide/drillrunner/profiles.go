package drillrunner

import (
	"fmt"
	"slices"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/drill"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// drilledProfiles returns the services that a drill covers.
func drilledProfiles(l *snapshot.Live, s *drill.Spec) (out []routing.ProfileID) {
	names := s.Services
	if s.Profile != "" {
		names = []routing.ProfileName{s.Profile}
	} else if names == nil {
		return l.Service.Services
	}
	for _, name := range names {
		if id, known := l.Structure.ProfileID(name); known {
			out = append(out, id)
		}
	}
	return out
}

// checkProfile returns an error if the profile of a drill cannot be drilled on its own.
func checkProfile(l *snapshot.Live, s *drill.Spec) error {
	if s.Profile == "" {
		return nil
	}
	id, err := l.NamedProfile(string(s.Profile))
	if err == nil {
		_, err = l.CheckMovable(id, s.Location)
	}
	if err == nil && !l.IsService(id) {
		return api.Errorf(api.Conflict, "profile %s has no clients of its own to measure, because it is only nested in %s; drill that instead", s.Profile, configs.Listed(l.Users(id, id)))
	}
	return err
}

// overlap reports whether two drills affect the same clients.
// Drills of different profiles can run at the same time, unless one profile nests the other.
func overlap(l *snapshot.Live, a, b *drill.Spec) bool {
	nests := func(parent, child routing.ProfileName) bool {
		id, known := l.Structure.ProfileID(child)
		return known && slices.Contains(l.Users(id, id), string(parent))
	}
	return a.Profile == "" || b.Profile == "" || a.Profile == b.Profile || l != nil && (nests(a.Profile, b.Profile) || nests(b.Profile, a.Profile))
}

// conflicts returns the running drills that affect the same clients as s. A team's drill is displaced
// by that of an unrestricted caller or a schedule, so that no team can block those.
func conflicts(l *snapshot.Live, s *drill.Spec) (blocking, displaced []drill.Spec) {
	for _, other := range runningSpecs(l.Outcome) {
		switch {
		case !overlap(l, s, &other):
		case other.Limited && !s.Limited:
			displaced = append(displaced, other)
		default:
			blocking = append(blocking, other)
		}
	}
	return blocking, displaced
}

// narrowPrecheck restricts the input of the precheck to the locations of a profile, and to its health there.
func narrowPrecheck(in *drill.PrecheckInput, l *snapshot.Live, id routing.ProfileID) {
	in.MinEnabled, in.Elsewhere = min(in.MinEnabled, 1), l.AssessFor(id, "").TakesClients()
	for i := range in.Locations {
		at := &in.Locations[i]
		a := l.AssessFor(id, at.Name)
		at.Enabled, at.Healthy, at.Drilled = a.Rank != routing.TierOff, a.Usable(), a.Drill != ""
	}
}

// yields reports whether a drill must end because its clients have nowhere else to go.
func yields(l *snapshot.Live, s *drill.Spec) (why string, yields bool) {
	var locations []drill.Member
	if s.Profile == "" {
		for i := range l.Service.Places {
			if p := &l.Service.Places[i]; p.Declared {
				locations = append(locations, drill.Member{Location: p.Name, Tier: l.Assess(p.Name).Rank})
			}
		}
	} else if id, known := l.Structure.ProfileID(s.Profile); known { // this node's plan may be out of date
		for location, a := range l.AssessProfile(id) {
			locations = append(locations, drill.Member{Location: location, Tier: a.Rank})
		}
	}
	return drill.Yields(s.Location, locations)
}

// noteProfiles records the result of each profile, as of the last snapshot with the drill. The
// caller must hold d.mu.
func (d *Runner) noteProfiles(r *drillRun) {
	if r.live == nil {
		return
	}
	if r.examined != r.live.Number {
		r.results, r.examined = profileResults(r.live, &r.spec), r.live.Number
	}
	results := slices.Clone(r.results)
	for i := range results {
		p := &results[i]
		before, now := r.before.profiles[p.Profile], d.requestCounts(p.Profile, false)
		p.Requests, p.Failed = now.Arrivals-before.Arrivals, now.Errors+now.Refused-before.Errors-before.Refused
	}
	r.recorder.SetProfiles(results)
}

// profileResults examines the drilled profiles that have an endpoint in the location.
func profileResults(l *snapshot.Live, s *drill.Spec) (out []drill.ProfileResult) {
	for _, id := range drilledProfiles(l, s) {
		there := endpointsAt(l, id, s.Location)
		if len(there) == 0 || l.Service.Unused(id) || l.Snapshot.ProfileSwitch(id) == routing.Off {
			continue
		}
		result := drill.ProfileResult{Profile: l.Service.Plan.Profiles[id].Name, Result: drill.Moved}
		if endpoint, found := stillAnswered(l, s, id, there); found {
			result.Result, result.Why = drill.Stayed, whyStayed(l, s, id, endpoint)
		}
		out = append(out, result)
	}
	return out
}

// anyStays reports whether a drilled profile is still answered with the location.
func anyStays(l *snapshot.Live, s *drill.Spec) bool {
	return slices.ContainsFunc(drilledProfiles(l, s), func(id routing.ProfileID) (stays bool) {
		if there := endpointsAt(l, id, s.Location); len(there) > 0 && l.Snapshot.ProfileSwitch(id) != routing.Off {
			_, stays = stillAnswered(l, s, id, there)
		}
		return stays
	})
}

// endpointsAt lists the endpoints of a profile, and of those that it nests, that lead to a location.
func endpointsAt(l *snapshot.Live, profile routing.ProfileID, location routing.LocationName) (out []routing.EndpointID) {
	for id := range l.Endpoints(l.Tree(profile)...) {
		if at, _ := l.PositionOf(id); at == location {
			out = append(out, id)
		}
	}
	return out
}

// stillAnswered returns one of a profile's endpoints in the drilled location that is still in its answers.
// It examines the possible answers, so a profile has stayed even if no affected client sent a query.
func stillAnswered(l *snapshot.Live, s *drill.Spec, profile routing.ProfileID, there []routing.EndpointID) (_ routing.EndpointID, found bool) {
	drained := s.Portion() < 1
	if id, found := l.AnsweredAmong(profile, there, drained); found {
		return id, true
	}
	at, _ := l.Structure.LocationID(s.Location)
	throughGeneratedName := func(answer routing.SetID) bool { return l.Snapshot.Set(answer).Location == at }
	return there[0], slices.ContainsFunc(l.Snapshot.PossibleAnswers(profile, drained), throughGeneratedName)
}

// whyStayed explains why an endpoint is still in the answers of a profile.
// If health checks were merely too slow, more frequent probes or a longer drill will help.
func whyStayed(l *snapshot.Live, s *drill.Spec, profile routing.ProfileID, id routing.EndpointID) string {
	owner, i := l.Structure.Endpoint(id)
	e := &l.Service.Plan.Profiles[owner].Endpoints[i]
	name := fmt.Sprintf("endpoint %s/%s", l.Service.Plan.Profiles[owner].Name, e.Name)
	switch _, bound := l.PositionOf(id); {
	case !bound:
		return fmt.Sprintf(`%s does not follow the location, because it has no "location: %s"`, name, s.Location)
	case s.Profile != "" && !slices.Contains(l.Parts(profile), owner):
		return name + " is shared with another service"
	case s.Mode == drill.Outage && e.Serve != routing.ServeProbed:
		return name + " has alwaysServe, so health checks do not remove it"
	case s.Mode == drill.Outage && l.Snapshot.EndpointTier(id) == routing.TierAvailable:
		return "health checks have not marked " + name + " as down"
	}
	return "some clients have no usable alternative to " + name
}
