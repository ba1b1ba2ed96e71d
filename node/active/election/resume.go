package election

import (
	"slices"
	"time"

	"meridian/routing"
)

// While there is no majority, an operator may activate any location that is left. Locations that return
// later cannot tell that one from a lost one, so their majority is not enough to serve again.

// maxInterruption is how long a majority may be missing, beyond the failover delay, and still resume
// without the other locations. It allows for a restart while one location is lost.
const maxInterruption = time.Minute

// trackMajority sets p.Current and p.awaited.
func (e *Election) trackMajority(name routing.ProfileName, p *profile, v *View) {
	recent := func() bool { return e.now.Sub(p.lastMajority) < maxInterruption+v.Delay }
	majority, absent := e.voters.majority(e.present), e.absentCandidates(v)
	undisputed := p.Location == "" || v.Forced != "" || len(absent) == 0
	if !e.voters.hasMajorities() || majority && (undisputed || recent() || e.anyPeerIsCurrent(name)) {
		p.lastMajority = e.now
	}
	if p.Current, p.awaited = recent(), nil; majority && !p.Current {
		p.awaited = absent
	}
}

func (e *Election) anyPeerIsCurrent(name routing.ProfileName) bool {
	return slices.ContainsFunc(e.members, func(m Member) bool {
		return m.ID != e.self.ID && e.present(m.ID) && e.statusOf(m.ID).Profiles[name].Current
	})
}

// absentCandidates lists the candidates that have nodes, none of which is in contact.
func (e *Election) absentCandidates(v *View) (out []string) {
	for _, c := range v.Candidates {
		hasNodes := slices.ContainsFunc(e.members, func(m Member) bool { return m.Location == c.Location })
		if hasNodes && e.now.Sub(e.lastHeard(c.Location)) >= Lease {
			out = append(out, string(c.Location))
		}
	}
	return out
}
