package election

import (
	"slices"
	"time"

	"meridian/routing"
)

// While there is no majority, an operator may activate any location that is left. Locations that return
// later cannot tell that one from a lost one, so their majority is not enough to serve again.

// maxRestart is how long a majority may be missing, beyond the failover delay, and still resume without a
// location that had been lost before.
const maxRestart = time.Minute

// trackMajority sets p.Current and p.awaited.
func (e *Election) trackMajority(name routing.ProfileName, p *profile, v *View) {
	p.Current, p.awaited = !e.voters.hasMajorities(), nil
	if !p.Current && e.voters.majority(e.present) {
		vouched := e.anyPeer(name, func(theirs ProfileStatus) bool { return theirs.Current })
		if p.Location != "" && v.Forced != p.Location && !vouched {
			p.awaited = e.possiblyActivated(p, v)
		}
		p.Current = p.awaited == nil
	}
	if p.Current {
		p.lastMajority = e.now
	}
}

// anyPeer reports whether another node is in contact, and its status of a profile meets a condition.
func (e *Election) anyPeer(name routing.ProfileName, meets func(ProfileStatus) bool) bool {
	return slices.ContainsFunc(e.members, func(m Member) bool {
		return m.ID != e.self.ID && e.present(m.ID) && meets(e.statusOf(m.ID).Profiles[name])
	})
}

// possiblyActivated lists the candidates whose nodes are out of contact, unless the majority was missing
// only for about the time that an activation takes.
func (e *Election) possiblyActivated(p *profile, v *View) (out []string) {
	for _, c := range v.Candidates {
		heard, tolerated := e.lastHeard(c.Location), stopTime
		if p.lastMajority.Sub(heard) > stopTime {
			tolerated = maxRestart + v.Delay
		}
		hasNodes := slices.ContainsFunc(e.members, func(m Member) bool { return m.Location == c.Location })
		if hasNodes && e.now.Sub(heard) >= Lease && e.now.Sub(p.lastMajority) >= tolerated {
			out = append(out, string(c.Location))
		}
	}
	return out
}

// mayBeOutdated reports whether DNS must not name the saved location yet. Without gateways, nothing would
// stop the clients that cache the answer.
func (e *Election) mayBeOutdated(p *profile, v *View) bool {
	direct := slices.ContainsFunc(v.Candidates, func(c Candidate) bool { return c.Location == p.Location && !c.Gateways })
	return direct && !p.Current && e.needsMajority(p)
}
