package election

import (
	"slices"
	"time"
)

// confirm sets p.Unsaved, p.Clear and p.Established.
func (e *Election) confirm(p *profile) {
	p.Unsaved = e.onDisk[p.name].compare(p.Record) != 0
	p.Clear = p.Clear || e.settled && p.Location != "" && !e.awaitsSave(p) && e.othersStopped(p, e.started)
	if p.Established || !p.Clear || !e.isDurable(p) {
		return
	}
	// The present voters know nothing of the leases that earlier ones have granted.
	confirmed := func(id NodeID) bool { return !e.confirmedAt(id, p).IsZero() }
	p.Established = e.quorum.reaches(majority, confirmed) && e.othersStopped(p, e.votersChanged)
}

// drained returns Result.Drained. Without a majority, a silent location may continue to serve,
// and is then still busy when it returns, although p.Clear is set.
func (e *Election) drained(p *profile) bool {
	if e.needsMajority(p) {
		return p.Clear && p.Established
	}
	informed := func(s *Status) bool { return s.Profiles[p.name].compare(p.Record) == 0 }
	busy := func(s *Status) bool { return s.Profiles[p.name].Busy }
	idle := e.anyGateway(p.Previous, informed) && !e.anyGateway(p.Previous, busy)
	return p.Clear && e.isDurable(p) && (idle || !p.view.HasGatewaysIn(p.Previous))
}

// othersStopped reports whether no gateway outside the active location can be serving with this
// node's consent, or with a confirmation from before a time.
func (e *Election) othersStopped(p *profile, unknownBefore time.Time) bool {
	stopped := func(id NodeID) bool {
		theirs := e.statusOf(id).Profiles[p.name]
		if theirs.compare(p.Record) == 0 && !theirs.Busy {
			return true
		}
		_, recent := p.busyAt[id]
		return !recent && e.now.Sub(unknownBefore) >= stopTime
	}
	for id := range p.busyAt { // a gateway may have been removed from the cluster while it serves
		if _, registered := e.member(id); !registered {
			return false
		}
	}
	return !slices.ContainsFunc(e.members, func(m Member) bool {
		return m.Gateway && m.Location != p.Location && !stopped(m.ID)
	})
}

// lease returns Result.OpenUntil and Result.Alone.
func (e *Election) lease(p *profile) (until time.Time, alone bool) {
	isActive := e.self.Gateway && e.settled && p.Location == e.self.Location
	switch {
	case !isActive, p.awaited != nil, p.Phase != Complete:
	case p.view.FollowsPrimary && !p.Forced:
		if e.mayServeAsPrimary(p) {
			until = e.now.Add(Lease)
		}
	case e.needsMajority(p):
		if p.Established {
			until = e.quorum.halfSince(func(id NodeID) time.Time { return e.confirmedAt(id, p) }).Add(Lease)
		}
	case !p.Clear, !p.Busy && e.busyElsewhere(p): // the other location may have decided alone since
	case p.Forced:
		until = e.now.Add(Lease)
	case e.isDurable(p):
		return e.checkedOthers().Add(Lease), true
	}
	return until, false
}

// busyElsewhere reports whether a gateway of another location is in contact and busy.
func (e *Election) busyElsewhere(p *profile) bool {
	return slices.ContainsFunc(e.members, func(m Member) bool {
		return m.Location != e.self.Location && e.present(m.ID) && e.statusOf(m.ID).Profiles[p.name].Busy
	})
}

// confirmedAt returns when a voter was last asked and confirmed the Record, or the zero time.
func (e *Election) confirmedAt(id NodeID, p *profile) time.Time {
	theirs, at := p.Saved, e.now
	if id != e.self.ID {
		theirs, at = e.peer(id).confirmed[p.name], e.peer(id).replied
	}
	if !theirs.Clear || theirs.compare(p.Record) != 0 {
		return time.Time{}
	}
	return at
}

func (e *Election) byMajority(p *profile) bool {
	return e.quorum.hasMajorities() && !p.view.FollowsPrimary
}

func (e *Election) needsMajority(p *profile) bool { return e.byMajority(p) && !p.Forced }

// inQuorum reports whether some nodes are enough to keep or to replace the active location.
func (e *Election) inQuorum(p *profile, among func(NodeID) bool) bool {
	if p.Established && e.now.Sub(e.lastHeard(p.Location)) < Lease {
		return e.quorum.reaches(half, among)
	}
	return e.quorum.reaches(majority, among)
}

// lacksMajority is stricter for a gateway, because only the replies to its own calls give it a lease.
func (e *Election) lacksMajority(p *profile) bool {
	inContact := func(id NodeID) bool { return e.present(id) && (!e.self.Gateway || e.responds(id, Lease)) }
	lacks := p.awaited != nil && !p.Forced || e.needsMajority(p) && !e.inQuorum(p, inContact)
	return lacks && e.now.Sub(e.started) > Lease
}

// isStranded returns Result.Stranded.
func (e *Election) isStranded(p *profile) bool {
	c := p.view.candidate(p.Location)
	passive := p.view.FollowsPrimary || !e.quorum.hasMajorities() && p.deposed(p.view).Has(e.self.Location)
	return passive && c.Gateways && c.Down && e.now.Sub(e.lastHeard(p.Location)) >= Lease
}
