package election

import (
	"time"
)

const (
	// Lease is how long a gateway may admit requests after it has asked for a ReadIndex.
	Lease = 5 * time.Second
	// DrainTime is how long open requests may take after their location was closed, but they get at most LeaseGrace
	// beyond the last lease. They are aborted then, which takes up to AbortTime. A backend that works on an aborted
	// request for longer than that can overlap with the next location.
	DrainTime  = 4 * time.Second
	LeaseGrace = time.Second
	AbortTime  = 1500 * time.Millisecond
	// stopTime is the time after which a gateway without a new lease has stopped, even if its clock is 5 % slow.
	stopTime = (Lease + LeaseGrace + AbortTime) * 105 / 100
	// maxRestart is how long a standby that has no majority still knows that no location was activated.
	maxRestart = time.Minute
)

// openUntil returns the time until which this node's gateway may admit requests.
func (e *Election) openUntil(p *profile) time.Time {
	r := p.effective
	if !e.self.Gateway || !e.settled || !p.Current || r.Location != e.self.Location || r.Closed != 0 {
		return time.Time{}
	}
	if p.Activated == r.Location {
		return e.now.Add(Lease)
	}
	if p.Activated != "" || !e.state.exists() || p.view.FollowsPrimary && !e.mayServeAsPrimary(p) {
		return time.Time{}
	}
	if !e.byMajority {
		return e.now.Add(Lease)
	}
	if mayBeContested := p.Claim != p.Record.Claim && !p.Claim.ByDatabase; mayBeContested && !p.Busy { // see mayCommitClaim
		return time.Time{}
	}
	return e.leaseUntil
}

// trackCurrent sets p.Current and p.awaited.
//
// An operator may activate a location after stopping the nodes of the others. A node that starts cannot tell
// that location from a lost one, so it must hear from every location, or from a node that has kept running.
func (e *Election) trackCurrent(p *profile) {
	keeps := !e.byMajority || p.effective.Location == e.self.Location || e.now.Sub(e.leaseUntil) < maxRestart
	vouched := func(m Member) bool { return e.responds(m.ID) && e.profileAt(m.ID, p).Current }
	p.Current, p.awaited = keeps && (p.Current || e.anyMember(vouched)), ""
	if p.Current {
		return
	}
	if !p.effective.isNew() || !e.state.exists() {
		p.awaited = e.missingLocations(p)
	}
	p.Current = p.awaited == "" && e.settled && (e.leased() || p.Activated == e.self.Location)
}

// missingLocations lists the other locations of a profile that could have been activated, and have not been heard.
func (e *Election) missingLocations(p *profile) (missing Locations) {
	activated := p.Activated != ""
	var stopped Locations // the operator's word holds until a majority has returned
	if a := p.view.Activation; activated && a.Generation > p.Record.Claim.Generation {
		stopped = a.Without
	}
	for _, c := range p.view.Candidates {
		isThere := func(m Member) bool { return m.Location == c.Location }
		knows := func(m Member) bool { return isThere(m) && e.wouldKnow(m, activated) }
		expected := e.anyMember(isThere) || c.ExpectsNodes && c.Fitness != Disabled && !e.state.exists()
		excused := c.Location == e.self.Location || stopped.Has(c.Location)
		if expected && !excused && !e.anyMember(knows) {
			missing = missing.with(c.Location)
		}
	}
	return missing
}

// wouldKnow reports whether a node would have told this one of an activation in its location. One that was rebuilt
// may not remember it. An operator's later activation needs only gossip, which carries the overrides.
func (e *Election) wouldKnow(m Member, activated bool) bool {
	if activated {
		return e.responds(m.ID) || m.Alive
	}
	return e.responds(m.ID) && (e.state.votes(m.ID) || !e.state.locations().Has(m.Location))
}

// undrained lists the gateways of the active location that may have requests.
func (e *Election) undrained(p *profile) []string {
	r := p.Record
	if c := p.view.candidate(r.Location); c.Location != "" && !c.Gateways && !c.ExpectsNodes {
		return nil
	}
	expired := r.Fenced && r.Closed != 0 && e.now.Sub(p.closedSince) >= stopTime
	return e.blockers(func(g *peer) bool {
		theirs := e.profileAt(g.member.ID, p)
		idle := r.Closed != 0 && theirs.Record.Version >= r.Closed && !theirs.Busy
		return g.member.Location == r.Location && !idle && (!expired || theirs.Busy && e.present(g.member.ID))
	})
}

// unfenced lists the gateways of the active location that may not stop when their lease expires.
func (e *Election) unfenced(p *profile) []string {
	r := p.Record
	return e.blockers(func(g *peer) bool {
		theirs := e.profileAt(g.member.ID, p)
		known := r.Fenced || theirs.Record.Version >= r.Version && e.present(g.member.ID)
		return g.member.Location == r.Location && (!known || theirs.Unleased && theirs.Record.Version >= r.Version)
	})
}

// unstoppable lists the silent nodes that a move would have to wait for indefinitely. With two locations that
// includes all nodes of a silent one, even if the other has most of the voters.
func (e *Election) unstoppable(p *profile) (names []string) {
	at := p.effective.Location
	if e.now.Sub(e.lastHeard(at)) >= Lease && !e.byMajority && e.state.locations().Has(at) {
		for _, m := range e.members {
			if m.Location == at {
				names = append(names, m.Name)
			}
		}
		return names
	}
	if c := p.view.candidate(at); p.effective.Fenced || c.Location != "" && !c.Gateways {
		return nil
	}
	return e.blockers(func(g *peer) bool { return g.member.Location == at && !e.present(g.member.ID) })
}
