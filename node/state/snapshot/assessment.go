package snapshot

import (
	"cmp"
	"slices"
	"sync/atomic"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/routing"
)

// Assessment says how far a location can be used, as a whole or by one profile, and why. It is read
// from the snapshot that answers DNS queries. Other packages must not combine health, overrides and
// drills themselves: a new question gets a method here.
type Assessment struct {
	// Rank orders the locations. Health lowers it, and only TierOff excludes a location.
	Rank routing.Tier
	// Health is what the probes say, whatever the overrides are. It is Unchecked without evidence.
	Health   routing.Health
	ByFamily [2]routing.Health
	Reason   Reason
	// Application is set only in the assessments of a service.
	Application Application

	// Drill is the mode of a drill that affects all clients, or "".
	Drill drill.Mode
	// Moved is the profile's own override that takes it out of the location or drains it, or nil.
	Moved *intent.Held

	unmonitored  bool           // it has endpoints, and none of them has a health check
	empty        bool           // it has neither a gateway nor an endpoint with an address
	setting, own routing.Switch // own leaves out the overrides of the whole location
}

// OutOfService reports whether an operator, or a drill that has not yielded, has taken the location
// out of DNS. An outage drill does not do that, because its failure has to be detected.
func (a Assessment) OutOfService() bool { return a.setting != routing.On }

// Disabled reports whether an operator, not only a drill, has taken the location out of service.
func (a Assessment) Disabled() bool { return a.setting == routing.Off }

// MovedOut reports whether the profile's own overrides or drills take it out of the location.
func (a Assessment) MovedOut() bool { return a.own != routing.On }

// DisabledAlone reports whether an operator has disabled the location for this profile in particular.
func (a Assessment) DisabledAlone() bool { return a.own == routing.Off }

// Stricter reports whether the profile's own overrides withdraw it further than they do in o.
func (a Assessment) Stricter(o Assessment) bool { return a.own > o.own }

// Lost reports whether a drill simulates the loss of the location.
func (a Assessment) Lost() bool { return a.Drill == drill.Loss || a.Drill == drill.Outage }

// Withheld reports whether clients are kept away from the location on purpose.
func (a Assessment) Withheld() bool { return a.OutOfService() || a.Lost() }

// TakesRelays reports whether other gateways may relay requests to the location.
func (a Assessment) TakesRelays() bool { return !a.OutOfService() && a.Drill != drill.Outage }

// TakesClients reports whether DNS chooses the location before any that is drilled or down.
func (a Assessment) TakesClients() bool { return a.Rank == routing.TierAvailable }

// Steady reports whether the location takes clients, and no drill is about to change that.
func (a Assessment) Steady() bool { return a.TakesClients() && !a.Lost() }

// Working reports whether the location is in service and is not known to be down.
func (a Assessment) Working() bool { return !a.OutOfService() && a.Health != routing.Down }

// Spare reports whether the location is Withheld, although nothing is known against it.
func (a Assessment) Spare() bool {
	return a.Withheld() && a.Health != routing.Down && a.Application < NoBackends
}

// Usable reports whether the location could take clients if it were not in a drill.
func (a Assessment) Usable() bool { return a.Rank >= routing.TierDrill }

// LastResort reports whether DNS returns the location only if all others are down too.
func (a Assessment) LastResort() bool { return a.Rank == routing.TierDegraded }

// Withholding returns "lost" or "disabled" if the location is Withheld, and otherwise "".
func (a Assessment) Withholding() string {
	switch {
	case a.Lost():
		return "lost"
	case a.OutOfService():
		return "disabled"
	}
	return ""
}

// Status returns the health of a location in Azure's terms, whatever its overrides are.
func (a Assessment) Status() routing.Status {
	switch {
	case a.Health == routing.Up:
		return routing.Online
	case a.Health == routing.Down:
		return routing.Degraded
	case a.unmonitored:
		return routing.Unmonitored
	case a.empty:
		return routing.Stopped
	}
	return routing.CheckingEndpoint
}

// Reason is what most needs an operator's attention in an Assessment. Greater values need more.
type Reason uint8

// The reasons.
// A service is impaired, for example, if none of its local backends is usable, or if the only locations that
// find it down are down themselves.
const (
	ReasonUp        Reason = iota
	ReasonUnchecked        // the document asks for no health check
	ReasonChecking         // there is a health check, but no result
	ReasonDraining
	ReasonDisabled
	ReasonDrill
	ReasonImpaired // its health status is up, but there is evidence that it does not work
	ReasonDegraded // some of its endpoints, or one address family, are down
	ReasonDown
)

func (r Reason) String() string {
	return [...]string{"up", "unchecked", "checking", "draining", "disabled", "drill", "degraded", "degraded", "down"}[r]
}

// Impaired returns the reason for a location that fails although its health status does not say so.
// That does not matter while it is out of service.
func (r Reason) Impaired() Reason {
	if r < ReasonDisabled {
		return ReasonImpaired
	}
	return r
}

// With combines the reasons of two endpoints in one location. Those that are disabled or have no
// health check do not count.
func (r Reason) With(o Reason) Reason {
	switch {
	case r == o, o == ReasonDisabled:
		return r
	case r == ReasonDisabled, r == ReasonUnchecked:
		return o
	case o == ReasonUnchecked:
		return r
	}
	return min(max(r, o), ReasonDegraded)
}

// reason derives the Reason from the other fields.
func (a Assessment) reason(inDrill, drained bool) Reason {
	switch {
	case a.Disabled():
		return ReasonDisabled
	case a.OutOfService(), inDrill:
		return ReasonDrill
	case a.Rank <= routing.TierDegraded:
		return ReasonDown
	case a.ByFamily[routing.IPv4] == routing.Down, a.ByFamily[routing.IPv6] == routing.Down:
		return ReasonDegraded
	case drained:
		return ReasonDraining
	case a.unmonitored:
		return ReasonUnchecked
	case a.Health != routing.Up:
		return ReasonChecking
	}
	return ReasonUp
}

// add includes another part of the same location. A location is as good as its best part, but a
// part that is not checked does not keep it up.
func (a *Assessment) add(part Assessment) {
	better := func(a, b routing.Health) routing.Health {
		if a == routing.Up || b == routing.Unchecked {
			return a
		}
		return b
	}
	a.Rank, a.Health, a.Reason = max(a.Rank, part.Rank), better(a.Health, part.Health), a.Reason.With(part.Reason)
	a.unmonitored, a.empty = a.unmonitored && part.unmonitored, a.empty && part.empty
	for f := range a.ByFamily {
		a.ByFamily[f] = better(a.ByFamily[f], part.ByFamily[f])
	}
}

// assessments caches the assessments of one snapshot, because requests read them.
type assessments struct {
	of        *routing.Snapshot
	locations []atomic.Pointer[Assessment]
	profiles  []atomic.Pointer[map[routing.LocationName]Assessment]
}

// CacheAssessments must be called when the snapshot is final, and before l is shared.
func (l *Live) CacheAssessments() {
	l.assessed = assessments{
		of:        l.Snapshot,
		locations: make([]atomic.Pointer[Assessment], len(l.Service.Plan.Locations)),
		profiles:  make([]atomic.Pointer[map[routing.LocationName]Assessment], len(l.Service.Plan.Profiles)),
	}
}

func cached[T any](l *Live, cache []atomic.Pointer[T], i int, compute func() T) T {
	if l.assessed.of != l.Snapshot {
		return compute()
	}
	if known := cache[i].Load(); known != nil {
		return *known
	}
	value := compute()
	cache[i].Store(&value)
	return value
}

// Assess returns the assessment of a whole location. It is zero if the plan does not have it.
func (l *Live) Assess(name routing.LocationName) Assessment {
	id, known := l.Structure.LocationID(name)
	if !known {
		return Assessment{}
	}
	return cached(l, l.assessed.locations, int(id), func() Assessment { return l.assessLocation(id, name) })
}

func (l *Live) assessLocation(id routing.LocationID, name routing.LocationName) Assessment {
	state := l.Snapshot.LocationState(id)
	var a Assessment
	if len(state.Gateways) > 0 {
		a.Health, a.ByFamily = l.Snapshot.LocationHealth(name)
		a.Rank, a.empty = routing.TierAvailable, l.Snapshot.LocationStatus(name) == routing.Stopped
	} else {
		a = l.assessTargets(name)
	}
	a.setting, a.Drill = state.Switch, l.drillModes[name]
	switch {
	case a.Disabled():
		a.Rank = routing.TierOff
	case a.Health == routing.Down, a.empty, a.Rank == routing.TierOff:
		a.Rank = routing.TierDegraded
	case a.OutOfService():
		a.Rank = min(a.Rank, routing.TierDrill)
	}
	a.Reason = a.reason(state.InDrill, state.Shed > 0)
	return a
}

// assessTargets combines the endpoints of all services in a location that has no gateways.
func (l *Live) assessTargets(name routing.LocationName) Assessment {
	a, used := Assessment{empty: true, unmonitored: true}, false
	for _, id := range l.Service.Services {
		if part, found := l.AssessProfile(id)[name]; found {
			a.add(part)
			used = true
		}
	}
	a.unmonitored = a.unmonitored && used
	return a
}

// AssessFor returns the assessment of a location for one profile. Its rank is TierOff if the
// profile has no endpoint there.
func (l *Live) AssessFor(profile routing.ProfileID, location routing.LocationName) Assessment {
	a, found := l.AssessProfile(profile)[location]
	if !found {
		l.addOverrides(&a, profile, location)
	}
	return a
}

// AssessProfile returns the assessment of each location in which a profile has endpoints. Those that
// belong to no location are listed under "". The result must not be modified.
func (l *Live) AssessProfile(profile routing.ProfileID) map[routing.LocationName]Assessment {
	return cached(l, l.assessed.profiles, int(profile), func() map[routing.LocationName]Assessment {
		return l.assessEndpoints(profile, func(_ routing.EndpointID, e *routing.Endpoint) routing.LocationName {
			return e.Home()
		})
	})
}

// AssessWhereabouts is like AssessProfile, but also lists an endpoint under a location that it is only
// near to, and whose overrides it does not follow.
func (l *Live) AssessWhereabouts(profile routing.ProfileID) map[routing.LocationName]Assessment {
	return l.assessEndpoints(profile, func(id routing.EndpointID, e *routing.Endpoint) routing.LocationName {
		return cmp.Or(e.Home(), l.Index.near[id])
	})
}

// assessEndpoints combines the endpoints of a profile by location.
func (l *Live) assessEndpoints(
	profile routing.ProfileID, locate func(routing.EndpointID, *routing.Endpoint) routing.LocationName,
) map[routing.LocationName]Assessment {
	all := map[routing.LocationName]Assessment{}
	// A nested profile is no better than the endpoint that nests it.
	limits := map[routing.ProfileID]Assessment{profile: {Rank: routing.TierAvailable}}
	for todo := []routing.ProfileID{profile}; len(todo) > 0; todo = todo[1:] {
		for id, e := range l.Endpoints(todo[0]) {
			part, limit := l.AssessEndpoint(id), limits[todo[0]]
			if part.Rank = min(part.Rank, limit.Rank); limit.Reason == ReasonDisabled {
				part.Reason = ReasonDisabled
			}
			if at := locate(id, e); e.Home() != "" || e.Target.Kind != routing.TargetProfile {
				if others, found := all[at]; found {
					part.add(others)
				}
				all[at] = part
				continue
			}
			child, _ := l.Structure.ProfileID(e.Target.Profile)
			if known, seen := limits[child]; !seen || part.Rank > known.Rank {
				limits[child], todo = part, append(todo, child)
			}
		}
	}
	for location, a := range all {
		l.addOverrides(&a, profile, location)
		l.addApplication(&a, profile, location)
		all[location] = a
	}
	return all
}

// addOverrides sets the fields that the overrides of a location and of a profile there decide. Of
// two drills, the more severe mode applies.
func (l *Live) addOverrides(a *Assessment, profile routing.ProfileID, location routing.LocationName) {
	own := l.profileOverride(profile, location)
	a.setting, a.own, a.Drill, a.Moved = own.Switch, own.Switch, own.Mode, own.By
	if id, known := l.Structure.LocationID(location); known {
		a.setting = max(a.setting, l.Snapshot.LocationState(id).Switch)
	}
	if whole := l.drillModes[location]; whole != "" && (whole == drill.Outage || own.Mode == drill.Drain || own.Mode == "") {
		a.Drill = whole
	}
}

// AssessEndpoint returns the assessment of one endpoint. It leaves Drill and Moved empty.
func (l *Live) AssessEndpoint(id routing.EndpointID) Assessment {
	profile, i := l.Structure.Endpoint(id)
	own, planned := l.Snapshot.EndpointState(id), &l.Service.Plan.Profiles[profile].Endpoints[i]
	var location routing.LocationState
	if at, known := l.Structure.LocationID(planned.Home()); known {
		location = l.Snapshot.LocationState(at)
	}
	a := Assessment{Rank: l.Snapshot.EndpointTier(id), setting: max(own.Switch, location.Switch)}
	if l.Snapshot.EndpointStatus(id) == routing.Inactive {
		a.setting = routing.Off
	}
	a.Health, a.ByFamily = l.Snapshot.EndpointHealth(id)
	a.unmonitored = planned.Serve != routing.ServeProbed
	a.empty = a.Rank == routing.TierOff && !a.Disabled()
	a.Reason = a.reason(own.InDrill || location.InDrill, max(own.Shed, location.Shed) > 0)
	if slices.ContainsFunc(l.TargetsOf(profile, i), func(t healthprobe.TargetID) bool { return l.Statuses[t].Disputed }) {
		a.Reason = a.Reason.Impaired()
	}
	return a
}

// Showing returns a state with another snapshot of g, for assessing a scenario.
func (g *Generation) Showing(s *routing.Snapshot) *Live {
	return &Live{Folding: &Folding{Generation: g}, Snapshot: s}
}

// ExplainsFailure reports whether a target of a service is down only because its gateway is, so
// that one report covers all services. That includes a gateway that lacks the majority for a
// singleActive service, because it fails the service's checks even if the backends are healthy.
func (l *Live) ExplainsFailure(m *configs.Monitor, locationLost bool) bool {
	if m.Service != "" && l.Active[m.Profile].Unavailable() {
		return true
	}
	return l.Health(m.Refines) == routing.Down && (m.Service != "" || locationLost || l.Assess(m.Location).Withheld())
}

// FailsOnItsOwn reports whether a target is down, and neither its gateway, a drill nor a disabled
// location explains that.
func (l *Live) FailsOnItsOwn(m *configs.Monitor) bool {
	explained := l.Health(m.Refines) == routing.Down || l.Assess(l.LocationOf(m)).Withheld()
	return l.Health(m.ID) == routing.Down && !explained
}

// HasWorkingAlternative reports whether other locations can serve the clients of this one, so that
// disabling it can be recommended.
func (l *Live) HasWorkingAlternative(location routing.LocationName) bool {
	return l.anotherIsUp(location) && !slices.ContainsFunc(l.Service.Services, func(id routing.ProfileID) bool {
		_, lost := l.WithoutLocation(id, location)
		return lost
	})
}

// anotherIsUp reports whether another location takes clients and passes its checks.
func (l *Live) anotherIsUp(location routing.LocationName) bool {
	return slices.ContainsFunc(l.Service.Regions, func(r configs.Region) bool {
		a := l.Assess(r.Name)
		return r.Name != location && a.Steady() && a.Health == routing.Up
	})
}

// FailsOpenTo reports whether a location gets clients although it is down, because it still responds
// and no other location works.
func (l *Live) FailsOpenTo(location routing.LocationName) bool {
	responds := slices.ContainsFunc(l.Index.byLocation[location], func(id healthprobe.TargetID) bool {
		return l.healthDetail(id).Resort.Responds()
	})
	return responds && l.Assess(location).LastResort() && len(l.Service.Regions) > 1 && !l.anotherIsUp(location)
}
