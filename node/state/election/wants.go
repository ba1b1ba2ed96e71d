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
	// Down is true if its probes fail, whatever its overrides are.
	Down bool
	// Drilled is true if its failure may only be simulated.
	Drilled bool
	// Barred is true if an operator has forced it down.
	Barred bool
	// Gateways is true if it serves the profile through gateways.
	Gateways bool
}

// View is what the plan, the overrides and the health statuses say about a profile.
type View struct {
	Candidates []Candidate          // in the order of their priority
	Forced     routing.LocationName // by an operator; empty if none is
	ForcedAt   time.Time            // when that override was set
	ForcedTerm uint64               // the lowest term for that activation, which grows with ForcedAt
	Frozen     bool
	Delay      time.Duration

	ManualFailback bool
	FollowsPrimary bool // it has primaryCheck
}

// HasGateways reports whether any location serves the profile through gateways.
func (v *View) HasGateways() bool {
	return slices.ContainsFunc(v.Candidates, func(c Candidate) bool { return c.Gateways })
}

// keepsDeposedOut reports whether a location must not serve while it may have been deposed. DNS cannot ensure that.
func (v *View) keepsDeposedOut() bool { return v.ManualFailback && v.HasGateways() }

// HasGatewaysIn reports whether a location serves the profile through gateways.
func (v *View) HasGatewaysIn(location routing.LocationName) bool {
	return v.candidate(location).Gateways
}

func (v *View) index(location routing.LocationName) int {
	return slices.IndexFunc(v.Candidates, func(c Candidate) bool { return c.Location == location })
}

// candidate returns the zero Candidate for a location that the profile does not have.
func (v *View) candidate(location routing.LocationName) (c Candidate) {
	if i := v.index(location); i >= 0 {
		c = v.Candidates[i]
	}
	return c
}

const (
	// maxDetection limits how long before its health status a location's silence counts towards the delay.
	maxDetection = 15 * time.Second
	// maxRecovery is how long a health status may still be down after the backends have become ready.
	maxRecovery = 30 * time.Second
)

// choose sets the location that this node wants.
// A standby without a working backend counts as failed, so it replaces the active location only if an
// operator has disabled that one.
func (e *Election) choose(p *profile) {
	v, active := p.view, e.assessActive(p)
	e.trackFailure(p, active.Fitness)
	p.suspect = active.Fitness == Failed || active.Confirmed || !e.ready(p.name, active)
	best := e.bestOther(p)
	moveTo := func(why Cause) { p.Wants, p.Why = best.Location, why }
	switch p.Wants, p.Why = p.Location, ""; {
	case v.Forced != "":
		p.Wants, p.Why = v.Forced, CauseForced
	case best.Fitness == Disabled, p.Pinned, p.Phase != Complete, e.forcedElsewhere(p), e.awaitsGateways(p):
	case p.Location == "":
		moveTo(CauseFirst)
	case best.Fitness == Fit && active.Location != "" && p.rank(best) < p.rank(active):
		moveTo(CausePreferred)
	case best.Fitness <= active.Fitness:
	case active.Fitness == Disabled, active.Fitness == Withdrawn:
		moveTo(CauseWithdrawn)
	case active.Fitness == Failed && !v.Frozen && e.hasWaited(p, active):
		moveTo(CauseDown)
	}
}

func (p *profile) rank(c Candidate) int { return p.view.Rank(c.Location, p.preferred(p.view)) }

// Rank orders the candidates. Lower is better.
func (v *View) Rank(location, preferred routing.LocationName) int {
	if location == preferred {
		return -1
	}
	return v.index(location)
}

// forcedElsewhere reports whether another node says that the location is forced. A status can arrive
// before the override, and without gateways nothing is pinned.
func (e *Election) forcedElsewhere(p *profile) bool {
	return e.anyPeer(p.name, func(theirs ProfileStatus) bool { return theirs.Forced && theirs.compare(p.Record) == 0 })
}

// updatePinned sets p.Pinned from the gateways of the active location that were heard last. If there has been
// none since the start, the saved value stays unless another node knows that the activation has ended.
func (e *Election) updatePinned(p *profile) {
	last, releases := e.lastHeard(p.Location), p.Releases
	var registered, heard, forced, ended bool
	for _, m := range e.members {
		theirs := e.statusOf(m.ID).Profiles[p.name]
		if theirs.compare(p.Record) == 0 && theirs.Releases > releases {
			releases, ended = theirs.Releases, !theirs.Pinned
		}
		if !m.Gateway || m.Location != p.Location {
			continue
		}
		registered = true
		if p.showsActivation(theirs) && (m.ID == e.self.ID || last.Sub(e.peer(m.ID).heard) < Lease) {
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
// yet whether its backends work, or because this node may be rebuilt and not know all locations yet.
func (e *Election) awaitsGateways(p *profile) bool {
	if p.Location != "" || e.now.Sub(p.began) >= Lease {
		return false
	}
	unknown := func(c Candidate) bool { return e.voters[c.Location] == nil }
	if e.now.Sub(e.started) < Lease && p.view.HasGateways() && slices.ContainsFunc(p.view.Candidates, unknown) {
		return true
	}
	return slices.ContainsFunc(e.members, func(m Member) bool {
		_, reported := e.statusOf(m.ID).Profiles[p.name]
		return m.Gateway && e.present(m.ID) && !reported
	})
}

// assessActive returns the active candidate. Its gateways know better than a health status that is held
// down, or that dates from before its database was promoted.
func (e *Election) assessActive(p *profile) Candidate {
	c := p.view.candidate(p.Location)
	switch ready := e.ready(p.name, c); {
	case c.Fitness == Held && !ready:
		c.Fitness = Failed
	case c.Confirmed && ready && p.Cause != CauseFirst && e.now.Sub(latest(p.since, p.switching)) < maxRecovery:
		c.Fitness = Held
	}
	return c
}

// hasWaited reports whether the active location has been down for the failover delay. Its gateways
// measure that for their backends. They have to agree, because a gateway that stops or starts can look
// as if only its backends were down, between the changes of the two health statuses.
func (e *Election) hasWaited(p *profile, active Candidate) bool {
	// After a partition, a gateway that works may not be in contact yet.
	confirmed := active.Confirmed && e.broken(p.name, active.Location) && e.now.Sub(p.cutOffAt) >= p.view.Delay
	return confirmed || e.now.Sub(p.failedSince) >= p.view.Delay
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
func (e *Election) trackFailure(p *profile, fitness Fitness) {
	leaving := e.anyGateway(p.Location, func(s *Status) bool { return s.Leaving && !s.Profiles[p.name].Broken })
	switch heard := e.lastHeard(p.Location); {
	case fitness != Failed, p.Phase != Complete:
		p.failedSince = time.Time{}
	case e.lacksMajority(p) && !e.anyPeer(p.name, func(theirs ProfileStatus) bool { return theirs.Current }):
		p.failedSince, p.cutOffAt = e.now, e.now
	case p.due.silent && e.now.Sub(heard) < Lease: // it has returned while the failover waited for disks
		p.failedSince, p.cutOffAt = e.now, e.now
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
func (e *Election) bestOther(p *profile) (best Candidate) {
	for _, c := range p.view.Candidates {
		if c.Confirmed && !e.ready(p.name, p.view.candidate(p.Location)) {
			c.Fitness = Held // if it is ready, its health status only lags behind
		}
		c.Fitness = e.fitnessToTakeOver(p, c)
		if c.Fitness > best.Fitness || c.Fitness == best.Fitness && p.rank(c) < p.rank(best) {
			best = c
		}
	}
	return best
}

func (e *Election) fitnessToTakeOver(p *profile, c Candidate) Fitness {
	first, deposed := p.Location == "", p.deposed(p.view).Has(c.Location)
	barred := c.Barred || deposed
	switch {
	case c.Location == p.Location, deposed:
		return Disabled
	case first && e.broken(p.name, c.Location), !first && (barred || !e.ready(p.name, c)):
		return min(c.Fitness, Failed)
	case first && c.Fitness == Unchecked: // the first probes must not decide the order
		return Fit
	}
	return c.Fitness
}

// anyGateway reports whether a gateway of a location is in contact, and its status meets a condition.
func (e *Election) anyGateway(location routing.LocationName, meets func(*Status) bool) bool {
	return slices.ContainsFunc(e.members, func(m Member) bool {
		return m.Gateway && m.Location == location && e.present(m.ID) && meets(e.statusOf(m.ID))
	})
}
