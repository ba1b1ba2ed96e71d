package election

import (
	"time"

	"meridian/routing"
)

const (
	// maxDetection limits how long before its health status a location's silence counts towards the delay.
	maxDetection = 15 * time.Second
	// maxRecovery is how long a health status may still be down after the backends have become ready.
	maxRecovery = 30 * time.Second
)

// Moves returns the changes that this node proposes if it is the leader.
func (e *Election) Moves() Records {
	changes := Records{}
	if !e.leads() || !e.leased() || !e.settled {
		return changes
	}
	for name, p := range e.profiles {
		if next := e.nextRecord(p); next != p.Record {
			changes[name] = next
		}
	}
	for _, name := range e.lapsed {
		if !e.anyMember(func(m Member) bool { return e.present(m.ID) && e.statusOf(m.ID).Profiles[name].Planned }) {
			r := e.state.Records[name]
			changes[name] = r.withClaim(Claim{Generation: e.claims[name].merge(r.Claim).Generation + 1, Lapsed: true})
		}
	}
	return changes
}

func (e *Election) nextRecord(p *profile) Record {
	r := p.Record
	if p.Claim != r.Claim {
		if e.mayCommitClaim(p) {
			followsDatabase := p.Claim.ByDatabase && p.effective.Location != r.Location
			r = p.effective
			r.Fenced = r.Fenced || followsDatabase && e.byMajority
		}
		return r
	}
	r.Fenced = e.byMajority && r.Location != "" && p.Activated != r.Location && e.unfenced(p) == nil
	switch {
	case p.Activated != "" && p.view.Activation.Generation == r.Claim.Generation:
		return r.openedAt(r.Location, r.Cause)
	case p.Activated != "", r.undecided(), !p.Current && p.view.hasGateways():
		return r
	case r.Switchover.To != "":
		return e.advanceSwitchover(p, r)
	case p.view.FollowsPrimary:
		r.Closed = 0
		return r
	}
	return e.advanceFailover(p, r)
}

// advanceFailover closes, replaces or reopens the active location.
func (e *Election) advanceFailover(p *profile, r Record) Record {
	v, best := p.view, e.bestOther(p)
	cause := e.reasonToMove(p, best)
	// A gateway that has reported that it is idle stays so, even if it falls silent.
	moves := cause != "" && (e.unstoppable(p) == nil || r.Closed != 0 && e.undrained(p) == nil)
	// The lease of a silent location runs out during the failover delay.
	mayFail := r.Fenced && !v.Frozen && best.Fitness > Failed && v.HasGatewaysIn(r.Location) && e.isSilent(r.Location)
	switch {
	case moves && e.undrained(p) == nil:
		if v.ManualFailback {
			r.Deposed = r.Deposed.with(r.Location)
		}
		return e.moved(p, r, best.Location, cause)
	case moves, mayFail:
		return r.closed()
	}
	r.Top, r.Closed = r.nextTop(v), 0
	return r
}

// moved returns the Record that opens a location.
func (e *Election) moved(p *profile, r Record, to routing.LocationName, cause Cause) Record {
	r = r.openedAt(to, cause)
	if r.Fenced = e.byMajority; p.view.ManualFailback || cause == CauseSwitchover {
		r.Top = p.view.top()
	}
	if !p.view.deposes() {
		r.Deposed = ""
	}
	return r
}

// reasonToMove returns why the best other candidate should replace the active location, or "".
// A standby without a working backend counts as failed, so it replaces only a disabled location.
func (e *Election) reasonToMove(p *profile, best Candidate) Cause {
	v, r, active := p.view, p.Record, e.assessActive(p)
	ranksAhead := v.index(best.Location) < v.index(r.Location) && (!v.ManualFailback || best.Location == v.top())
	switch {
	case best.Fitness == Disabled, e.awaitsGateways(p):
	case r.Location == "":
		return CauseFirst
	case best.Fitness == Fit && ranksAhead && !r.holds(v):
		return CausePreferred
	case best.Fitness <= active.Fitness:
	case active.Fitness == Disabled, active.Fitness == Withdrawn:
		return CauseWithdrawn
	case active.Fitness == Failed && !v.Frozen && e.hasWaited(p, active):
		return CauseDown
	}
	return ""
}

// awaitsGateways reports whether the first choice has to wait, because a gateway in contact has not said
// yet whether its backends work.
func (e *Election) awaitsGateways(p *profile) bool {
	return p.Record.Location == "" && e.now.Sub(p.began) < Lease && e.anyMember(func(m Member) bool {
		return m.Gateway && e.present(m.ID) && !e.profileAt(m.ID, p).Planned
	})
}

// assessActive returns the active candidate. Its gateways know better than a health status that is held
// down, or that dates from before its database was promoted.
func (e *Election) assessActive(p *profile) Candidate {
	c := p.view.candidate(p.effective.Location)
	cutOff := e.isSilent(c.Location) || e.inContact(c.Location) && !e.anyGateway(c.Location, e.mayServe)
	switch ready := e.ready(p, c.Location); {
	case c.Gateways && cutOff:
		c.Fitness, c.Confirmed = min(c.Fitness, Failed), false
	case c.Fitness == Held && !ready:
		c.Fitness = Failed
	case c.Confirmed && ready && p.effective.Cause != CauseFirst && e.now.Sub(latest(p.since, p.switching)) < maxRecovery:
		c.Fitness = Held
	}
	return c
}

// trackFailure sets p.failedSince. A gateway that is shutting down fails its probes, but still serves.
func (e *Election) trackFailure(p *profile) {
	at := p.effective.Location
	if !e.byMajority && p.view.HasGatewaysIn(at) && e.isSilent(at) && p.Record.Closed == 0 {
		p.apartAt = e.now
	}
	leaving := e.anyGateway(at, func(s *Status) bool { return s.Leaving && !s.Profiles[p.name].Broken })
	switch heard := e.lastHeard(at); {
	case e.assessActive(p).Fitness != Failed, p.effective.Switchover.To != "":
		p.failedSince = time.Time{}
	case leaving:
		p.failedSince = latest(p.failedSince, heard)
	case !p.failedSince.IsZero():
	case e.now.Sub(heard) < maxDetection:
		p.failedSince = heard
	default:
		p.failedSince = e.now
	}
}

// hasWaited reports whether the active location has been down for the failover delay. Its gateways
// measure that for their backends. They have to agree, because a gateway that stops or starts can look
// as if only its backends were down, between the changes of the two health statuses.
// What a node sees without a majority may be its own fault, so the delay starts again afterwards.
// A location that serves without a lease may have been working while it was out of contact, and the standby's
// replica may have fallen behind. Its health status therefore gets time to recover.
func (e *Election) hasWaited(p *profile, active Candidate) bool {
	confirmed := active.Confirmed && e.broken(p, active.Location)
	failed := e.now.Sub(p.failedSince) >= p.view.Delay && e.now.Sub(p.apartAt) >= max(p.view.Delay, maxRecovery)
	return e.now.Sub(e.majorityAt) >= p.view.Delay && (confirmed || failed)
}

// broken reports whether a gateway of a location says that its backends are down, and none says that one works.
func (e *Election) broken(p *profile, location routing.LocationName) bool {
	return e.anyGateway(location, func(s *Status) bool { return s.Profiles[p.name].Broken }) &&
		!e.anyGateway(location, func(s *Status) bool { return s.Profiles[p.name].Ready })
}

// ready reports whether a location has a gateway with a working backend, or needs none.
func (e *Election) ready(p *profile, location routing.LocationName) bool {
	c := p.view.candidate(location)
	return !c.Gateways && !c.ExpectsNodes || e.anyGateway(location, func(s *Status) bool {
		return s.Profiles[p.name].Ready && !s.Leaving && e.mayServe(s)
	})
}

// mayServe reports whether a gateway has a lease, or needs none.
func (e *Election) mayServe(s *Status) bool { return s.Leased || !e.byMajority }

// bestOther returns the first of the fittest candidates other than the current one.
func (e *Election) bestOther(p *profile) (best Candidate) {
	for _, c := range p.view.Candidates {
		if c.Confirmed && !e.ready(p, p.effective.Location) {
			c.Fitness = Held // if it is ready, its health status only lags behind
		}
		if c.Fitness = e.fitnessToTakeOver(p, c); c.Fitness > best.Fitness {
			best = c
		}
	}
	return best
}

func (e *Election) fitnessToTakeOver(p *profile, c Candidate) Fitness {
	r := p.effective
	hasBackends := func(s *Status) bool { return s.Profiles[p.name].Ready }
	switch first := r.Location == ""; {
	case c.Location == r.Location, r.deposed(p.view).Has(c.Location):
		return Disabled
	case first && e.broken(p, c.Location), !first && (c.Barred || !e.ready(p, c.Location)):
		return min(c.Fitness, Failed)
	case first && c.Fitness == Unchecked: // the first probes must not decide the order
		return Fit
	case first && (c.Confirmed || c.Fitness == Held) && e.anyGateway(c.Location, hasBackends):
		return Fit // gateways fail the profile's probes while they wait for the group
	}
	return c.Fitness
}
