package election

import (
	"slices"

	"meridian/routing"
)

// A node that cannot save a Record still acts on it, so that a bad disk does not prevent a failover. If all
// such nodes restart, the cluster agrees on the earlier Record, whose location has stale data. Every node
// therefore saves which locations have bad disks, and nodes that restart there are not trusted. A profile that
// has stopped resumes only if a trusted node would know of any failover, or if an operator activates a location.

// DistrustSaved says that the saved state may be outdated. It must be called before the first Step.
func (e *Election) DistrustSaved() { e.outdated = true }

// SetDiskFails says whether this node is unable to save anything, including the fact that a save has failed.
func (e *Election) SetDiskFails(fails bool) { e.diskFails = fails }

// trackDisks sets p.Restarted and p.BadDisks. Serving proves that the Record is the latest one, so a location
// leaves BadDisks only while the profile is served.
func (e *Election) trackDisks(p *profile) {
	served := p.Serving || len(e.serving(p)) > 0
	p.Restarted, p.DiskFails = p.Restarted && !served, e.diskFails
	var bad Locations
	for _, m := range e.members {
		if !e.present(m.ID) {
			continue
		}
		theirs := e.profileAt(m.ID, p)
		if theirs.DiskFails && !theirs.Restarted { // a failure since the start does not affect what it loaded
			bad = bad.set(m.Location, true)
		}
		if !served {
			p.BadDisks = p.BadDisks.union(theirs.BadDisks)
		}
	}
	for _, m := range e.members {
		if p.BadDisks.Has(m.Location) && (!served || e.now.Sub(e.lastHeard(m.Location)) >= Lease) {
			bad = bad.set(m.Location, true)
		}
	}
	p.BadDisks = bad
}

// profileAt returns a node's state of a profile.
func (e *Election) profileAt(id NodeID, p *profile) ProfileStatus {
	if id == e.self.ID {
		return p.ProfileStatus
	}
	return e.peer(id).status.Profiles[p.name]
}

// remembers reports whether a node is in contact, and cannot have lost a Record to a bad disk. If the active
// location has no gateways, nothing could keep clients away from it, so every node is trusted.
func (e *Election) remembers(p *profile, id NodeID) bool {
	m, _ := e.member(id)
	distrusted := p.BadDisks.Has(m.Location) && e.profileAt(id, p).Restarted && p.view.HasGatewaysIn(p.Location)
	return e.present(id) && !distrusted
}

// majorityMayHaveForgotten reports whether another location could have served without any trusted node knowing.
func (e *Election) majorityMayHaveForgotten(p *profile) bool {
	if !p.view.keepsDeposedOut() || p.Location == "" || p.view.Forced == p.Location {
		return false
	}
	remembers := func(id NodeID) bool { return e.remembers(p, id) }
	// A failover takes longer than Lease, so a node with a recent majority would have seen it.
	isCurrent := func(m Member) bool {
		recent := m.ID == e.self.ID && e.now.Sub(p.lastMajority) < Lease
		return remembers(m.ID) && (recent || e.profileAt(m.ID, p).Current)
	}
	if slices.ContainsFunc(e.members, isCurrent) {
		return false
	}
	mayHaveServed := func(c Candidate) bool {
		forgot := func(m Member) bool { return m.Gateway && m.Location == c.Location && !remembers(m.ID) }
		return c.Location != p.Location && (!c.Gateways || slices.ContainsFunc(e.members, forgot))
	}
	castNoVote := func(id NodeID) bool { return remembers(id) || e.stayedLost(p, id) }
	return !e.quorum.reaches(half, castNoVote) && slices.ContainsFunc(p.view.Candidates, mayHaveServed)
}

// stayedLost reports whether a node was lost before the majority was. As in possiblyActivated, it is assumed
// not to return within the time of a restart.
func (e *Election) stayedLost(p *profile, id NodeID) bool {
	lostEarlier := !e.present(id) && p.lastMajority.Sub(e.peer(id).heard) > stopTime
	return lostEarlier && e.now.Sub(p.lastMajority) < maxRestart+p.view.Delay
}

// activeLocationWaits reports whether the active one of two locations has not resumed since a restart. The
// standby then waits too, instead of treating that as a failure.
func (e *Election) activeLocationWaits(p *profile) bool {
	if p.Location == e.self.Location {
		return !p.resumed
	}
	return slices.ContainsFunc(e.members, func(m Member) bool {
		return m.Location == p.Location && e.present(m.ID) && e.profileAt(m.ID, p).Uncertain
	})
}

// awaitUntrusted sets p.Uncertain if nodes in contact are not trusted, and lists their locations in p.awaited.
func (e *Election) awaitUntrusted(p *profile) {
	for _, m := range e.members {
		if e.present(m.ID) && !e.remembers(p, m.ID) && !slices.Contains(p.awaited, string(m.Location)) {
			p.Uncertain, p.awaited = true, append(p.awaited, string(m.Location))
		}
	}
}

// deposeAllBut deposes every other candidate, because any of them may have been replaced.
func (f *Failback) deposeAllBut(location routing.LocationName, v *View) {
	for _, c := range v.Candidates {
		f.Deposed = f.Deposed.set(c.Location, c.Location != location)
	}
	f.prefer(location, v)
}
