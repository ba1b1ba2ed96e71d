package election

import (
	"slices"
	"time"

	"meridian/routing"
)

// minPrimaryTerm keeps nodes that see different primaries from outbidding each other without a pause.
const minPrimaryTerm = time.Second

// followPrimary takes the place of the vote for a profile with primaryCheck. The active location stays
// while it passes, so a stale primary that returns does not replace it.
func (e *Election) followPrimary(p *profile) {
	p.Wants, p.Why, p.suspect, p.failedSince = p.Location, "", p.Phase != Complete, time.Time{}
	e.trackChecks(p)
	switch forced := p.view.Forced; {
	case !e.settled, p.Location != "" && e.now.Sub(p.since) < minPrimaryTerm:
	case forced != "":
		if forced != p.Location {
			e.moveTo(p, forced, CauseForced)
		}
	case p.Phase == Complete && p.Primary != "" && e.hasYielded(p) && !e.forcedElsewhere(p):
		e.moveTo(p, routing.LocationName(p.Primary.List()[0]), CausePrimary)
	}
}

// SetChecks sets ProfileStatus.Primary and CheckFails. It must be called right before each Step, because
// the results of the previous one are out of date if the process was suspended in between.
func (e *Election) SetChecks(name routing.ProfileName, passing Locations, fails bool) {
	if p := e.profiles[name]; p != nil {
		p.Primary, p.CheckFails = passing, fails
	}
}

// trackChecks sets p.demoted and p.Contested.
func (e *Election) trackChecks(p *profile) {
	rival := p.Primary.set(p.Location, false) != ""
	if !rival || !e.isPrimary(p, p.Location) {
		p.onePrimary = e.now
	}
	if p.CheckFails || p.began.Equal(e.now) {
		return
	}
	// The last pass of a lost primary is remembered for up to two leases.
	p.Contested = rival && (p.Contested || e.now.Sub(p.onePrimary) > 2*Lease)
	p.demoted = !p.Primary.Has(e.self.Location)
}

// hasYielded reports whether another location that passes may replace the active one.
func (e *Election) hasYielded(p *profile) bool {
	nodes, replica := 0, false
	for _, m := range e.members {
		theirs, reported := e.statusOf(m.ID).Profiles[p.name]
		if m.ID == e.self.ID {
			theirs = p.ProfileStatus // the published status is older than SetChecks
		}
		if m.Location == p.Location {
			nodes, replica = nodes+1, replica || reported && e.present(m.ID) && !theirs.CheckFails
		}
	}
	return !e.isPrimary(p, p.Location) && (!p.Contested || replica || nodes == 0)
}

// isPrimary reports whether a location passes its check at a node that is in contact.
func (e *Election) isPrimary(p *profile, location routing.LocationName) bool {
	passes := func(s ProfileStatus) bool { return s.Primary.Has(location) }
	return passes(p.ProfileStatus) || e.anyPeer(p.name, passes)
}

func (e *Election) primaries(p *profile) (all Locations) {
	for _, c := range p.view.Candidates {
		if p.view.FollowsPrimary && e.isPrimary(p, c.Location) {
			all = all.set(c.Location, true)
		}
	}
	return all
}

// unchecked returns Result.Unchecked.
func (e *Election) unchecked(p *profile) (all Locations) {
	for _, m := range e.members {
		if m.Location != e.self.Location && e.present(m.ID) && e.statusOf(m.ID).Profiles[p.name].CheckFails {
			all = all.set(m.Location, true)
		}
	}
	if all == "" {
		p.allChecked = e.now
	}
	if e.now.Sub(latest(p.allChecked, p.began)) < stopTime {
		return ""
	}
	return all
}

// mayServeAsPrimary reports whether this gateway of the active location may open. A check that gets no
// proper reply does not stop it, unless another location may be serving.
func (e *Election) mayServeAsPrimary(p *profile) bool {
	mayServe := func(c Candidate) bool { return c.Location != p.Location && e.mayBePrimary(p, c.Location) }
	return p.Primary.Has(p.Location) || p.CheckFails && !p.demoted && !slices.ContainsFunc(p.view.Candidates, mayServe)
}

// mayBePrimary reports whether another location passes its check, or could do so without this node knowing.
// Only replies count, because the other nodes' own calls may have been queued while this process was
// suspended. If one gateway is silent, another node there must confirm that the database is a replica.
func (e *Election) mayBePrimary(p *profile, location routing.LocationName) bool {
	var anyReply, seesReplica, silentGateway bool
	for _, m := range e.members {
		switch {
		case m.Location != location:
		case e.now.Sub(e.peer(m.ID).replied) >= Lease:
			silentGateway = silentGateway || m.Gateway
		default:
			theirs, reported := e.statusOf(m.ID).Profiles[p.name]
			anyReply, seesReplica = true, seesReplica || reported && !theirs.CheckFails
		}
	}
	return e.isPrimary(p, location) || !anyReply || silentGateway && !seesReplica
}
