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
	p.Current, p.awaited = false, nil
	if e.voters.hasMajorities() && e.voters.majority(e.present) {
		vouched := e.anyPeer(name, func(theirs ProfileStatus) bool { return theirs.Current })
		if p.Location != "" && v.Forced != p.Location && !vouched {
			p.awaited = e.possiblyActivated(p, v)
		}
		p.Current = p.awaited == nil
	}
	if p.Current || !e.voters.hasMajorities() {
		p.lastMajority = e.now
	}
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

// mayBeOutdated reports whether DNS must not name the saved location yet. Without gateways, nothing would
// stop the clients that cache the answer.
func (e *Election) mayBeOutdated(p *profile, v *View) bool {
	direct := slices.ContainsFunc(v.Candidates, func(c Candidate) bool { return c.Location == p.Location && !c.Gateways })
	return direct && !p.Current && e.needsMajority(p)
}
