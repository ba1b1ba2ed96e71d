package snapshot

import (
	"maps"
	"slices"

	"meridian/healthprobe"
	"meridian/routing"
)

// Obstacle is why clients would stay in a location that has been lost.
type Obstacle uint8

// The obstacles, from the least to the most surprising.
const (
	NoAlternative Obstacle = iota // no other endpoint is in a better state
	NoCheck                       // the document says to serve the endpoint always
	Paused                        // automatic failover is paused
	Forced                        // an operator has forced the health status
	Activated                     // an operator has made it the active location
	TooFewVotes
	NoObserver // no other location has a node that probes
	NoReference
	NotChecked // the remaining locations cannot probe it
)

// Stuck names the services whose clients an obstacle would keep in a location.
type Stuck struct {
	Profiles []string
	Target   healthprobe.TargetID // one that would stay in DNS; empty for NoAlternative, NoCheck and Activated
	Reason   healthprobe.Reason   // for NotChecked
}

// Obstacles returns what would keep clients in a location if the quorum made the given decisions
// about its targets. It builds the snapshot that DNS would then answer from.
func (l *Live) Obstacles(location routing.LocationName, decisions []healthprobe.Decision) map[Obstacle]Stuck {
	f := *l.Folding
	f.Statuses, f.Active = maps.Clone(l.Statuses), nil
	var changes Changes
	for _, d := range decisions {
		withdrawn := f.Statuses[d.Target].Failing && d.Health != routing.Down // its clients have left already
		if !Frozen(l.Outcome) && f.Statuses != nil && !withdrawn {
			f.Statuses[d.Target], changes.Targets = d, append(changes.Targets, d.Target)
		}
	}
	after := &Live{Folding: &f, Outcome: l.Outcome, Snapshot: f.SnapshotFrom(l, changes)}
	out := map[Obstacle]Stuck{}
	for _, id := range l.Service.Services {
		name := l.Service.Plan.Profiles[id].Name
		if l.Service.Derived[name] || !l.spans(id, location) {
			continue
		}
		if activated := l.ForcedLocation(id); activated != "" {
			if activated == location {
				out[Activated] = Stuck{Profiles: append(out[Activated].Profiles, string(name))}
			}
			continue
		}
		chosen := after.Snapshot.Chosen(id)
		if i := slices.IndexFunc(chosen, func(e routing.EndpointID) bool { return l.Index.near[e] == location }); i >= 0 {
			obstacle, target := after.obstacleAt(chosen[i])
			if !l.usableOutside(id, location) {
				obstacle, target = NoAlternative, ""
			}
			lacksVotes := slices.Contains([]Obstacle{TooFewVotes, NoReference, NotChecked}, obstacle)
			if lacksVotes && l.FollowsPrimary(name) {
				continue // a promotion moves its clients, whatever the health status is
			}
			out[obstacle] = Stuck{
				Profiles: append(out[obstacle].Profiles, string(name)),
				Target:   target, Reason: f.Statuses[target].NotChecked,
			}
		}
	}
	return out
}

// usableOutside reports whether a profile has an endpoint outside a location that is neither disabled nor down.
func (l *Live) usableOutside(profile routing.ProfileID, location routing.LocationName) bool {
	for id, e := range l.Endpoints(l.Tree(profile)...) {
		if e.Target.Kind != routing.TargetProfile && l.Index.near[id] != location && l.AssessEndpoint(id).Usable() {
			return true
		}
	}
	return false
}

// spans reports whether a profile has endpoints both in a location and elsewhere.
func (g *Generation) spans(profile routing.ProfileID, location routing.LocationName) bool {
	inside, outside := false, false
	for id, e := range g.Endpoints(g.Tree(profile)...) {
		if e.Target.Kind != routing.TargetProfile {
			inside, outside = inside || g.Index.near[id] == location, outside || g.Index.near[id] != location
		}
	}
	return inside && outside
}

// obstacleAt explains why DNS returns an endpoint of a lost location.
func (l *Live) obstacleAt(id routing.EndpointID) (Obstacle, healthprobe.TargetID) {
	if a := l.AssessEndpoint(id); a.unmonitored {
		return NoCheck, ""
	} else if a.Health == routing.Down {
		return NoAlternative, ""
	}
	targets := l.TargetsOf(l.Structure.Endpoint(id))
	i := slices.IndexFunc(targets, func(t healthprobe.TargetID) bool { return l.Health(t) != routing.Down })
	if i < 0 {
		return NoAlternative, ""
	}
	_, forced := l.overrides.health[targets[i]]
	switch d := l.Statuses[targets[i]]; {
	case forced:
		return Forced, targets[i]
	case Frozen(l.Outcome):
		return Paused, targets[i]
	case d.NotChecked != "":
		return NotChecked, targets[i]
	case d.Cause == healthprobe.CauseUnanchored:
		return NoReference, targets[i]
	case d.Cause == healthprobe.CauseNobody:
		return NoObserver, targets[i]
	}
	return TooFewVotes, targets[i]
}

// Locations lists the locations that endpoints are known to be in.
func (g *Generation) Locations() []routing.LocationName {
	all := slices.Compact(slices.Sorted(slices.Values(g.Index.near)))
	return slices.DeleteFunc(all, func(name routing.LocationName) bool { return name == "" })
}
