package election

import (
	"slices"
	"time"

	"meridian/routing"
)

// While there is no majority, an operator may activate any location that is left, after stopping the
// active one. Nodes that start later cannot tell that location from a lost one, so their majority is not
// enough to serve again. An active location that has kept running knows that it was not replaced.

// maxRestart is how long a majority may be missing, beyond the failover delay, and still resume without a
// location that had been lost before.
const maxRestart = time.Minute

// trackMajority sets p.Current and p.awaited.
func (e *Election) trackMajority(p *profile) {
	p.Current, p.awaited = false, nil
	if !e.quorum.hasMajorities() || p.view.FollowsPrimary {
		e.trackStandby(p)
		if p.awaited == nil {
			p.lastMajority = e.now
		}
		return
	}
	p.StandbyLost = false
	if !e.inQuorum(p, e.present) {
		return
	}
	keptRunning := e.self.Gateway && p.Location == e.self.Location && !p.lastMajority.IsZero()
	vouched := keptRunning || e.anyPeer(p.name, func(theirs ProfileStatus) bool { return theirs.Current })
	var missing []string
	if p.Location != "" && p.view.Forced != p.Location && !vouched {
		missing = e.possiblyActivated(p, p.view)
	}
	if p.view.HasGateways() { // DNS cannot prevent overlap anyway
		p.awaited = missing
	}
	if p.Current = missing == nil && (vouched || e.knowsAllVoters()); p.Current {
		p.CurrentSince = e.majoritySince(p)
		p.lastMajority, p.resumed = e.now, true
	}
}

// majoritySince returns when the majority of this node was formed. A short gap does not count.
func (e *Election) majoritySince(p *profile) time.Time {
	if e.now.Sub(p.lastMajority) < stopTime {
		return p.CurrentSince
	}
	for _, m := range e.members {
		theirs := e.statusOf(m.ID).Profiles[p.name]
		if m.ID != e.self.ID && e.present(m.ID) && theirs.Current {
			return theirs.CurrentSince
		}
	}
	return e.now.UTC()
}

// trackStandby sets p.StandbyLost and p.awaited for two locations. The standby can depose the active location
// alone, so after a restart that location waits to hear from it, unless the standby was lost first.
func (e *Election) trackStandby(p *profile) {
	standby, heard, running := e.standbyOf(p)
	removed := standby == nil && e.knowsAllVoters() && e.now.Sub(e.started) > Lease
	deposes := p.view.keepsDeposedOut()
	p.resumed = p.resumed || !deposes || heard && e.settled || removed || e.mayServeAlone(p)

	isolated := deposes && p.Location == e.self.Location && !running
	p.StandbyLost = isolated && p.resumed
	if isolated && !p.resumed {
		p.awaited = standby
	}
}

// standbyOf returns the other of two locations, if it is a candidate and has voters. heard is true if one
// of them was recently in contact, and running if it has not been seen to stop since.
func (e *Election) standbyOf(p *profile) (standby []string, heard, running bool) {
	for _, m := range e.members {
		if m.Location != e.self.Location && m.Voter && p.view.index(m.Location) >= 0 {
			standby = []string{string(m.Location)}
			heard, running = heard || e.present(m.ID), running || e.present(m.ID) && !e.gone(m.ID)
		}
	}
	return standby, heard, running
}

// mayServeAlone reports whether an operator has activated this location, or one of its nodes saw the standby fail.
func (e *Election) mayServeAlone(p *profile) bool {
	sawLoss := func(theirs ProfileStatus) bool { return theirs.StandbyLost }
	return p.view.Forced == e.self.Location || p.StandbyLost || e.anyPeer(p.name, sawLoss)
}

// knowsAllVoters is false for a rebuilt node that has only a part of the registry so far.
func (e *Election) knowsAllVoters() bool {
	return len(e.agreed) == 0 || len(e.agreed[len(e.agreed)-1].Locations) <= len(e.voters)
}

// revealsOlderLocation reports whether a new list of members has a location that joined before this node,
// and that it did not know. This node has then lost its data, and what it took for the cluster was only a part.
func (e *Election) revealsOlderLocation(members []Member) bool {
	older := members[:slices.IndexFunc(members, func(m Member) bool { return m.ID == e.self.ID })]
	return slices.ContainsFunc(older, func(m Member) bool { return m.Voter && e.voters[m.Location] == nil })
}

// anyPeer reports whether another node is in contact, and its status of a profile meets a condition.
func (e *Election) anyPeer(name routing.ProfileName, meets func(ProfileStatus) bool) bool {
	return slices.ContainsFunc(e.members, func(m Member) bool {
		return m.ID != e.self.ID && e.present(m.ID) && meets(e.statusOf(m.ID).Profiles[name])
	})
}

// possiblyActivated lists the locations that are out of contact and can act on an activation, unless the
// majority was missing only for about the time that an activation takes.
func (e *Election) possiblyActivated(p *profile, v *View) (out []string) {
	for _, m := range e.members {
		// A candidate without gateways gets clients from any name server.
		serves := func(c Candidate) bool { return c.Location == m.Location || m.NameServer && !c.Gateways }
		if !slices.ContainsFunc(v.Candidates, serves) || slices.Contains(out, string(m.Location)) {
			continue
		}
		heard, tolerated := e.lastHeard(m.Location), stopTime
		if p.lastMajority.Sub(heard) > stopTime {
			tolerated = maxRestart + v.Delay
		}
		if e.now.Sub(heard) >= Lease && e.now.Sub(p.lastMajority) >= tolerated {
			out = append(out, string(m.Location))
		}
	}
	return out
}
