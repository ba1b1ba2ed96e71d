package election

import (
	"slices"
	"time"

	"meridian/routing"
)

// Fitness says how well a location could serve a profile. Greater values are better.
type Fitness uint8

// The values of Fitness.
const (
	Disabled  Fitness = iota // by an operator
	Failed                   // it is down
	Held                     // it is down, but passes its probes again
	Withdrawn                // by a drill or a forced health status
	Unchecked                // it has no health status yet
	Fit
)

// Candidate is a location of a profile.
type Candidate struct {
	Location routing.LocationName
	Fitness  Fitness
	// Confirmed is true if it is Failed, and its gateways have already waited for the failover delay.
	Confirmed bool
	// Barred is true if it must not become active again until an operator says so.
	Barred bool
	// Gateways is true if it serves the profile through gateways.
	Gateways bool
}

// View is what the plan, the overrides and the health statuses say about a profile.
type View struct {
	Candidates []Candidate          // in the order of their priority
	Forced     routing.LocationName // by an operator; empty if none is
	Frozen     bool
	Delay      time.Duration
}

// maxDetection limits how long before its health status a location's silence counts towards the delay.
const maxDetection = 15 * time.Second

// choose sets the location that this node wants.
func (e *Election) choose(name routing.ProfileName, p *profile, v *View) {
	current := slices.IndexFunc(v.Candidates, func(c Candidate) bool { return c.Location == p.Location })
	active := e.assessActive(name, v, current)
	fitness := active.Fitness
	e.trackFailure(name, p, fitness)
	p.suspect = fitness == Failed || !e.ready(name, active)
	best, bestFitness := e.bestOther(name, v, current)
	moveTo := func(why Cause) { p.Wants, p.Why = v.Candidates[best].Location, why }
	// A status can arrive before the override, and without gateways nothing is pinned.
	forcedThere := func(theirs ProfileStatus) bool { return theirs.Forced && theirs.compare(p.Record) == 0 }
	switch p.Wants, p.Why = p.Location, ""; {
	case v.Forced != "":
		p.Wants, p.Why = v.Forced, CauseForced
	case bestFitness == Disabled, p.Pinned, e.anyPeer(name, forcedThere), e.awaitsGateways(name, p):
	case p.Location == "":
		moveTo(CauseFirst)
	case bestFitness == Fit && best < current:
		moveTo(CausePreferred)
	case bestFitness <= fitness:
	case fitness == Disabled, fitness == Withdrawn:
		moveTo(CauseWithdrawn)
	case fitness == Failed && !v.Frozen && e.hasWaited(name, active, v.Delay):
		moveTo(CauseDown)
	}
}

// updatePinned sets p.Pinned from the gateways of the active location that were heard last. If there has been
// none since the start, the saved value stays unless another node knows that the activation has ended.
func (e *Election) updatePinned(name routing.ProfileName, p *profile) {
	last, releases := e.lastHeard(p.Location), p.Releases
	var registered, heard, forced, ended bool
	for _, m := range e.members {
		theirs := e.statusOf(m.ID).Profiles[name]
		if theirs.compare(p.Record) == 0 && theirs.Releases > releases {
			releases, ended = theirs.Releases, !theirs.Pinned
		}
		if !m.Gateway || m.Location != p.Location {
			continue
		}
		registered = true
		if theirs.Location == p.Location && (m.ID == e.self.ID || last.Sub(e.peer(m.ID).heard) < Lease) {
			heard, forced = true, forced || theirs.Forced
		}
	}
	if heard || ended || !registered {
		if p.Pinned && !forced {
			p.Releases++
		}
		p.Pinned = forced
	}
	p.Releases = max(p.Releases, releases)
}

// awaitsGateways reports whether the first choice has to wait, because a gateway in contact has not said
// yet whether its backends work.
func (e *Election) awaitsGateways(name routing.ProfileName, p *profile) bool {
	return p.Location == "" && e.now.Sub(p.began) < Lease && slices.ContainsFunc(e.members, func(m Member) bool {
		_, reported := e.statusOf(m.ID).Profiles[name]
		return m.Gateway && e.present(m.ID) && !reported
	})
}

// assessActive returns the candidate at an index, which may be -1. A gateway that is held down stays
// down whatever its backends do, so only its status shows that they have failed.
func (e *Election) assessActive(name routing.ProfileName, v *View, index int) (c Candidate) {
	if index >= 0 {
		c = v.Candidates[index]
	}
	if c.Fitness == Held && !e.ready(name, c) {
		c.Fitness = Failed
	}
	return c
}

// hasWaited reports whether the active location has been down for the failover delay. Its gateways
// measure that for their backends. They have to agree, because a gateway that stops or starts can look
// as if only its backends were down, between the changes of the two health statuses.
func (e *Election) hasWaited(name routing.ProfileName, active Candidate, delay time.Duration) bool {
	return active.Confirmed && e.broken(name, active.Location) || e.now.Sub(e.profiles[name].failedSince) >= delay
}

// broken reports whether a gateway of a location says that its backends are down, and none says that one works.
func (e *Election) broken(name routing.ProfileName, location routing.LocationName) bool {
	return e.anyGateway(location, func(s *Status) bool { return s.Profiles[name].Broken }) &&
		!e.anyGateway(location, func(s *Status) bool { return s.Profiles[name].Ready })
}

// ready reports whether a location has a gateway with a working backend, or needs none.
func (e *Election) ready(name routing.ProfileName, c Candidate) bool {
	return !c.Gateways || e.anyGateway(c.Location, func(s *Status) bool { return s.Profiles[name].Ready && !s.Leaving })
}

// trackFailure sets p.failedSince. A gateway that is shutting down fails its probes, but still serves.
// What a node sees without a majority may be its own fault, so the delay starts again afterwards.
func (e *Election) trackFailure(name routing.ProfileName, p *profile, fitness Fitness) {
	leaving := e.anyGateway(p.Location, func(s *Status) bool { return s.Leaving && !s.Profiles[name].Broken })
	switch heard := e.lastHeard(p.Location); {
	case fitness != Failed:
		p.failedSince = time.Time{}
	case e.lacksMajority(p):
		p.failedSince = e.now
	case leaving:
		p.failedSince = latest(p.failedSince, heard)
	case !p.failedSince.IsZero():
	case e.now.Sub(heard) < maxDetection:
		p.failedSince = heard
	default:
		p.failedSince = e.now
	}
}

// bestOther returns the first of the fittest candidates other than the current one.
func (e *Election) bestOther(name routing.ProfileName, v *View, current int) (best int, bestFitness Fitness) {
	first := e.profiles[name].Location == ""
	for i, c := range v.Candidates {
		switch {
		case first && e.broken(name, c.Location):
			c.Fitness = min(c.Fitness, Failed)
		case first && c.Fitness == Unchecked: // the first probes must not decide the order
			c.Fitness = Fit
		case !first && (c.Barred || !e.ready(name, c)):
			c.Fitness = min(c.Fitness, Failed)
		}
		if i != current && c.Fitness > bestFitness {
			best, bestFitness = i, c.Fitness
		}
	}
	return best, bestFitness
}

// anyGateway reports whether a gateway of a location is in contact, and its status meets a condition.
func (e *Election) anyGateway(location routing.LocationName, meets func(*Status) bool) bool {
	return slices.ContainsFunc(e.members, func(m Member) bool {
		return m.Gateway && m.Location == location && e.present(m.ID) && meets(e.statusOf(m.ID))
	})
}
