package healthprobe

import (
	"slices"

	"meridian/routing"
)

// "Not checked" is a state of its own. A location that cannot probe a target, for example because it
// has no IPv6, is no elector for it. A target without electors is never up on that account, and
// follows the targets around it.

// withoutBlind returns e without the locations all of whose nodes cannot probe the target. why is
// the reason of one of them, or "" if there is none.
func (e Electorate) withoutBlind(votes []Vote) (_ Electorate, why Reason) {
	if !slices.ContainsFunc(votes, func(v Vote) bool { return v.Blind }) {
		return e, ""
	}
	e.Electors = slices.Clone(e.Electors)
	for i := range e.Electors {
		elector, sighted := &e.Electors[i], false
		var reason Reason
		for _, v := range e.narrow(elector.Location, votes) {
			switch {
			case v.Location != elector.Location || v.RowAge >= longSilence:
			case v.Blind:
				reason = v.Reason
			default:
				sighted = true
			}
		}
		if elector.Blind = reason != "" && !sighted; elector.Blind && (why == "" || elector.Location != e.Own) {
			why = reason
		}
	}
	return e, why
}

// scope is a set of targets that one of them may follow.
type scope struct {
	location routing.LocationName
	group    string
	gateways bool
}

// scopes returns the sets that s may follow, closest first: its own group, then its location's gateways,
// and then all targets in its location.
func (s *Subject) scopes() [3]scope {
	return [3]scope{{s.Near, s.Group, false}, {s.Near, "", true}, {s.Near, "", false}}
}

// followNeighbors gives each target that nobody can check the status of its closest neighbors that
// are checked, if those are all down. Otherwise, it keeps only a previous status of down. An endpoint with
// alwaysServe is not probed, so it neither follows its neighbors nor keeps them up.
func followNeighbors(subjects []Subject, decisions []Decision) {
	if !slices.ContainsFunc(decisions, func(d Decision) bool { return d.NotChecked != "" }) {
		return
	}
	best := bestByScope(subjects, decisions)
	for i := range decisions {
		d := &decisions[i]
		if d.NotChecked == "" {
			continue
		}
		if d.Health == routing.Up {
			d.Health = routing.Unchecked
		}
		for _, at := range subjects[i].scopes() {
			if neighbor := best[at]; neighbor != nil {
				if neighbor.Health == routing.Down {
					d.Health, d.Resort, d.Cause = routing.Down, neighbor.resortOfNeighbors(), CauseNeighbors
				}
				break
			}
		}
	}
}

// resortOfNeighbors returns the Resort of the targets that follow r's. A server that has stopped
// listening is gone for all its addresses, but the loss of a network may affect only one.
func (r *Decision) resortOfNeighbors() routing.Resort {
	switch {
	case r.stopped:
		return routing.Broken
	case r.Resort == routing.Broken:
		return routing.Unresponsive
	}
	return r.Resort
}

// healthierThan reports whether the targets that follow r's would rank above those that follow other's.
func (r *Decision) healthierThan(other *Decision) bool {
	return other.Health == routing.Down &&
		(r.Health != routing.Down || r.resortOfNeighbors().Compare(other.resortOfNeighbors()) > 0)
}

// bestByScope returns the decision on the healthiest checked target of each scope.
func bestByScope(subjects []Subject, decisions []Decision) map[scope]*Decision {
	best := map[scope]*Decision{}
	for i := range subjects {
		s, d := &subjects[i], &decisions[i]
		if s.Near == "" || d.NotChecked != "" {
			continue
		}
		for _, at := range s.scopes() {
			if other := best[at]; (other == nil || d.healthierThan(other)) && (!at.gateways || !s.Service) {
				best[at] = d
			}
		}
	}
	return best
}
