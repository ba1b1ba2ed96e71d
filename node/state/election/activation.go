package election

import (
	"encoding/json"
	"slices"
	"time"

	"meridian/routing"
)

// firstGeneration is that of an activation whose override has no details.
const firstGeneration = 1

// Activation is an operator's override of the active location. Its JSON form is the detail of that override.
type Activation struct {
	Location   routing.LocationName `json:"-"`
	Generation uint64               `json:"generation"` // of its Claim
	// Without lists the locations that were out of contact, which the operator has declared stopped.
	Without Locations `json:"without,omitempty"`
}

// ParseActivation returns the Activation of an override.
func ParseActivation(location routing.LocationName, detail []byte) Activation {
	a := Activation{Location: location, Generation: firstGeneration}
	_ = json.Unmarshal(detail, &a) // stored overrides can lack the detail
	return a
}

// appliedTo returns the activated location, or "" if the profile has moved on since the activation.
func (a Activation) appliedTo(r Record) routing.LocationName {
	if a.Generation > r.Claim.Generation || a.Generation == r.Claim.Generation && a.Location == r.Location {
		return a.Location
	}
	return ""
}

// NextActivation returns the Activation for a command that this node accepts now.
func (e *Election) NextActivation(name routing.ProfileName, location routing.LocationName) Activation {
	a, p := Activation{Location: location, Generation: firstGeneration}, e.profiles[name]
	if p == nil {
		return a
	}
	a.Generation = max(p.Claim.Generation, p.view.Activation.Generation) + 1
	// Repeating a command must not outrank a rival activation on the other side of a partition.
	if uncommitted := p.Claim != p.Record.Claim && !p.Claim.ByDatabase; uncommitted && p.effective.Location == location {
		a.Generation = p.Claim.Generation
	}
	for _, c := range p.view.Candidates {
		if !e.anyMember(func(m Member) bool { return m.Location == c.Location && e.heardWithin(m.ID, minSilence) }) {
			a.Without = a.Without.with(c.Location)
		}
	}
	if before := p.view.Activation.Generation; p.Activated == location && (a.Without == "" || before > p.Record.Claim.Generation) {
		a.Generation = before
	}
	return a
}

// claimActivation makes the Claim for an activation, at the nodes that will send requests to its location.
func (e *Election) claimActivation(p *profile) {
	a, c := p.view.Activation, p.view.candidate(p.Activated)
	responsible := e.self.NameServer
	if c.Gateways || c.ExpectsNodes {
		responsible = e.self.Gateway && e.self.Location == a.Location && p.Current
	}
	if !responsible || !e.settled || a.Generation == p.Claim.Generation {
		return
	}
	informed := func(theirs ProfileStatus) bool { return theirs.Activated == a.Location }
	if p.view.hasGateways() && !e.othersStopped(p, a.Location, p.activatedSince, informed) {
		return
	}
	claim := Claim{Generation: a.Generation, Locations: LocationsOf(a.Location)}
	if r := p.effective; r.Location != a.Location && !r.isNew() && p.view.deposes() {
		claim.Deposed = p.view.locations().without(a.Location)
	}
	e.claim(p, claim)
}

// othersStopped reports whether each gateway outside a location is informed and idle, or has had the time to stop.
func (e *Election) othersStopped(p *profile, at routing.LocationName, since time.Time, informed func(ProfileStatus) bool) bool {
	return e.blockers(func(g *peer) bool {
		theirs := e.profileAt(g.member.ID, p)
		if e.present(g.member.ID) {
			return g.member.Location != at && (theirs.Busy || theirs.Planned && !informed(theirs))
		}
		return g.member.Location != at && e.now.Sub(g.running) < stopTime && e.now.Sub(since) < stopTime
	}) == nil
}

// mayCommitClaim reports whether the leader can make a Claim the Record. If an activation has ended in a minority,
// the other locations first get the chance to contest it.
func (e *Election) mayCommitClaim(p *profile) bool {
	informed := func(theirs ProfileStatus) bool { return theirs.Claim == p.Claim }
	return p.Claim.ByDatabase || p.Activated != "" || e.othersStopped(p, p.effective.Location, p.claimedSince, informed)
}

// isApart reports whether a location of a profile has been out of contact for some time.
func (e *Election) isApart(p *profile, d time.Duration) bool {
	return slices.ContainsFunc(p.view.Candidates, func(c Candidate) bool {
		hasNodes := e.anyMember(func(m Member) bool { return m.Location == c.Location })
		return hasNodes && e.now.Sub(latest(e.lastHeard(c.Location), p.began)) >= d
	})
}

// trackRequests sets p.servedApart to when this gateway first admitted a request while another location was out
// of contact for long enough to be activated.
func (e *Election) trackRequests(p *profile, admitted time.Time) {
	if !e.isApart(p, stopTime) {
		p.servedApart = time.Time{}
	} else if p.servedApart.IsZero() && e.now.Sub(admitted) < time.Second {
		p.servedApart = e.now
	}
}

// contested returns another node's Claim. If that is an activation that has ended, and this location has served
// clients meanwhile, it adds this location, because each now has writes that the other lacks.
func (e *Election) contested(name routing.ProfileName, theirs ProfileStatus) Claim {
	c, p := theirs.Claim, e.profiles[name]
	if p == nil || c.ByDatabase || c.Generation <= p.Claim.Generation || theirs.Activated != "" {
		return c
	}
	if p.Busy && !p.servedApart.IsZero() && e.now.Sub(p.servedApart) > Lease {
		c.Locations = c.Locations.with(e.self.Location)
	}
	return c
}
