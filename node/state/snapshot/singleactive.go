package snapshot

import (
	"cmp"
	"slices"

	"meridian/healthprobe"
	"meridian/node/state/election"
	"meridian/routing"
)

// ActiveLocation is the result of a profile's election at this node.
type ActiveLocation struct {
	Location routing.LocationName // empty until one has been chosen
	// ByMajority is true if the voters are in three or more locations, and TwoLocations if they are in two.
	ByMajority, TwoLocations bool
	Switching                bool // a switchover to Location is not complete

	// See election.Result.
	Obstacle         election.Obstacle
	Awaited, Deposed election.Locations
	Holds            bool
	Outdated         election.Activation
}

// Unavailable reports whether this node has no active location to send clients to.
func (a ActiveLocation) Unavailable() bool { return a.Obstacle != election.NoObstacle }

// ActiveLocations holds the ActiveLocation of each profile with singleActive.
type ActiveLocations map[routing.ProfileName]ActiveLocation

// WithoutMajority lists the profiles that another location could take over, because this node lacks a majority.
func (all ActiveLocations) WithoutMajority() (names []string) {
	for name, a := range all {
		if a.Obstacle == election.NoMajority {
			names = append(names, string(name))
		}
	}
	return names
}

// SingleActiveProfiles lists the profiles with singleActive. The result must not be modified.
func (g *Generation) SingleActiveProfiles() []routing.ProfileID { return g.Index.singleActive }

// SingleActiveProfile returns the profile with singleActive that the requests for a host belong to.
// The generated names of locations and nodes belong to the gateway profile.
func (l *Live) SingleActiveProfile(host string) (routing.ProfileID, bool) {
	if len(l.Index.singleActive) == 0 {
		return 0, false
	}
	id, known := l.ProfileOf(host)
	if known && l.Service.Derived[l.Service.Plan.Profiles[id].Name] {
		id, known = l.Structure.ProfileID(routing.ProfileName(l.Service.Name))
	}
	return id, known && l.Service.Plan.Profiles[id].SingleActive
}

// role returns the role of an endpoint.
func (f *Folding) role(id routing.EndpointID) routing.Role {
	if len(f.Active) == 0 {
		return routing.Active
	}
	profile, i := f.Structure.Endpoint(id)
	p := &f.Service.Plan.Profiles[profile]
	if !p.SingleActive {
		return routing.Active
	}
	e := &p.Endpoints[i]
	switch a, relays := f.Active[p.Name], f.hasOwnGateways(e); {
	case a.Unavailable():
		return routing.NoMajority
	case a.Location == e.Home(), a.Location == "" && !a.Deposed.Has(e.Home()):
	case relays:
		return routing.RelayingStandby
	case f.CannotTakeOver(p.Name, e.Home()):
		return routing.Excluded
	default:
		return routing.Standby
	}
	return routing.Active
}

// FollowsPrimary reports whether a profile has primaryCheck.
func (g *Generation) FollowsPrimary(name routing.ProfileName) bool {
	return len(g.Service.PrimaryChecks[name]) > 0
}

// CannotTakeOver reports whether a location stays passive even if the active one is disabled.
func (f *Folding) CannotTakeOver(name routing.ProfileName, location routing.LocationName) bool {
	a := f.Active[name]
	return a.Deposed.Has(location) || f.FollowsPrimary(name) && location != "" && location != a.Location
}

// MayRelease reports whether a target with manual failback can return without an operator, because
// only profiles with singleActive use it, which never fail back by themselves.
func (l *Live) MayRelease(target healthprobe.TargetID) (used bool) {
	isTarget := func(id healthprobe.TargetID) bool {
		m := l.Index.Monitor[id]
		return id == target || m != nil && m.Refines == target
	}
	for i := range l.Service.Plan.Profiles {
		p, id := &l.Service.Plan.Profiles[i], routing.ProfileID(i)
		for j := range p.Endpoints {
			if l.Service.Derived[p.Name] || !slices.ContainsFunc(l.TargetsOf(id, j), isTarget) {
				continue
			}
			if used = true; l.Active[p.Name].Location == "" || !l.Service.ManualFailback[p.Name] && !l.FollowsPrimary(p.Name) {
				return false
			}
		}
	}
	return used
}

// OnlyExcludedLeft reports whether a profile has enabled endpoints, but must not use any of them.
func (l *Live) OnlyExcludedLeft(profile routing.ProfileID) (found bool) {
	for id := range l.Endpoints(profile) {
		if l.Snapshot.EndpointTier(id) != routing.TierOff {
			if found = l.Snapshot.EndpointState(id).Role == routing.Excluded; !found {
				break
			}
		}
	}
	return found
}

// hasOwnGateways reports whether an endpoint leads to Meridian's gateways. Those that the document
// lists under a location may be any servers.
func (g *Generation) hasOwnGateways(e *routing.Endpoint) bool {
	return (e.Target.Kind == routing.TargetLocation || e.Target.Kind == routing.TargetGateway) &&
		slices.ContainsFunc(g.Index.Gateways[e.Home()], func(a gatewayAddr) bool { return a.Registered })
}

// expectsNodes reports whether an endpoint leads to a location for which the document lists no servers.
func (g *Generation) expectsNodes(e *routing.Endpoint) bool {
	return e.Target.Kind == routing.TargetLocation &&
		!slices.ContainsFunc(g.Index.Gateways[e.Home()], func(a gatewayAddr) bool { return !a.Registered })
}

// ForcedLocation returns the location that an operator has activated for a profile, or "".
func (f *Folding) ForcedLocation(id routing.ProfileID) routing.LocationName {
	return f.forcedAmong(f.Active, id)
}

func (f *Folding) forcedAmong(all ActiveLocations, id routing.ProfileID) routing.LocationName {
	if a := f.overrides.activated[id]; a != all[f.Service.Plan.Profiles[id].Name].Outdated {
		return a.Location
	}
	return ""
}

// DeposingNote returns a note for a change that takes a location out of service for some profiles, or "" if that
// deposes it for none of them. It names no profile, which may belong to another team.
func (l *Live) DeposingNote(location routing.LocationName, profiles []routing.ProfileID) string {
	if !slices.ContainsFunc(profiles, func(id routing.ProfileID) bool {
		name := l.Service.Plan.Profiles[id].Name
		return l.Active[name].Location == location && l.Service.ManualFailback[name]
	}) {
		return ""
	}
	return string(location) + " is the active location of a profile with singleActive. Once a standby has taken over, " +
		"it is deposed, and requests return only after meridian profile release and meridian profile switchover"
}

// ElectionView returns the input for the election of a profile's active location.
func (l *Live) ElectionView(id routing.ProfileID) *election.View {
	p := &l.Service.Plan.Profiles[id]
	v := &election.View{Activation: l.overrides.activated[id], Frozen: Frozen(l.Outcome), Delay: l.Service.FailoverDelays[p.Name]}
	v.ManualFailback, v.FollowsPrimary = l.Service.ManualFailback[p.Name], l.FollowsPrimary(p.Name)
	rank := func(e routing.Endpoint) int { return cmp.Or(e.Priority, routing.MaxPriority+1) }
	byPriority := func(a, b routing.Endpoint) int { return cmp.Compare(rank(a), rank(b)) }
	for _, e := range slices.SortedStableFunc(slices.Values(p.Endpoints), byPriority) {
		if !slices.ContainsFunc(v.Candidates, func(c election.Candidate) bool { return c.Location == e.Home() }) {
			c := l.candidate(id, e.Home())
			c.Gateways, c.ExpectsNodes = l.hasOwnGateways(&e), l.expectsNodes(&e)
			v.Candidates = append(v.Candidates, c)
		}
	}
	return v
}

func (l *Live) candidate(id routing.ProfileID, location routing.LocationName) election.Candidate {
	a, failure := l.AssessFor(id, location), l.failureIn(id, location)
	c := fitnessOf(a, failure)
	c.Location, c.Drilled = location, a.Lost()
	c.Down = a.Health == routing.Down && !failure.forced && !failure.held
	return c
}

func fitnessOf(a Assessment, failure failure) (c election.Candidate) {
	down := a.Health == routing.Down || a.LastResort() || a.empty
	switch {
	case a.Disabled(), a.Rank == routing.TierOff && !a.empty, a.OutOfService() && down:
		c.Fitness = election.Disabled
	case a.OutOfService(), a.Rank == routing.TierDrill:
		c.Fitness = election.Withdrawn
	case down && failure.forced:
		c.Fitness, c.Barred = election.Withdrawn, true
	case down && failure.held:
		c.Fitness = election.Held
	case down:
		c.Fitness, c.Confirmed = election.Failed, failure.backends
	case a.Health == routing.Up, a.unmonitored:
		c.Fitness = election.Fit
	default:
		c.Fitness = election.Unchecked
	}
	return c
}

// failure says why a profile's endpoints in a location are down.
type failure struct {
	forced   bool // by an operator
	held     bool // one passes its probes again
	backends bool // a gateway that is up reports that the profile's backends are down
}

func (l *Live) failureIn(id routing.ProfileID, location routing.LocationName) (f failure) {
	for _, endpoint := range l.EndpointsIn(location, id) {
		f.held = f.held || l.Snapshot.EndpointHeld(endpoint)
		for _, target := range l.TargetsOf(l.Structure.Endpoint(endpoint)) {
			m := l.Index.Monitor[target]
			if m == nil {
				continue
			}
			f.forced = f.forced || l.overrides.health[target] == routing.Down || l.overrides.health[m.Refines] == routing.Down
			f.backends = f.backends || m.Service != "" && l.Health(target) == routing.Down && l.Health(m.Refines) == routing.Up
		}
	}
	return f
}
