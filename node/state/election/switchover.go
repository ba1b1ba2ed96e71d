package election

import (
	"errors"
	"slices"
	"time"

	"meridian/routing"
)

// PauseTime is how long requests are held for a switchover.
const PauseTime = 30 * time.Second

// CheckChange explains why this node cannot change the Record of a profile now, or returns nil.
func (e *Election) CheckChange(name routing.ProfileName) error {
	switch p := e.profiles[name]; {
	case p == nil, !e.settled, p.Location == "":
		return errors.New("no active location has been chosen yet")
	case p.awaited != nil && !p.Forced, e.needsMajority(p) && !e.quorum.reaches(majority, e.present):
		return errors.New("this node is out of contact with too many locations")
	}
	return nil
}

// CheckSwitchover explains why Switchover must not be called, or returns nil. CheckChange must have passed.
func (e *Election) CheckSwitchover(name routing.ProfileName, to routing.LocationName, pause bool) error {
	p := e.profiles[name]
	switch c := p.view.candidate(to); {
	case p.view.Forced != "", p.Pinned:
		return errors.New("an operator has activated a location. First run: meridian profile activate " + string(name) + " auto")
	case p.deposed(p.view).Has(to):
		return errors.New("that location is deposed. When its database is up to date, run: meridian profile release " +
			string(name) + " " + string(to))
	case c.Fitness == Disabled, c.Fitness == Withdrawn, c.Drilled:
		return errors.New("that location is disabled, forced down or in a drill")
	default:
		return e.checkDestination(p, c, pause)
	}
}

func (e *Election) checkDestination(p *profile, c Candidate, pause bool) error {
	inContact := func(at routing.LocationName) bool { return e.anyGateway(at, func(*Status) bool { return true }) }
	switch from := p.view.candidate(p.Location); {
	case (pause || p.view.FollowsPrimary) && (!c.Gateways || !from.Gateways):
		return errors.New("only gateways can hold requests while a database is promoted. Promote it without a pause")
	case !c.Gateways && c.Fitness == Failed:
		return errors.New("that location is down")
	case c.Gateways && !inContact(c.Location):
		return errors.New("no gateway of that location is in contact")
	case from.Gateways && !inContact(p.Location) && !e.needsMajority(p) && p.Phase == Complete:
		return errors.New("the active location is out of contact, so it cannot be drained")
	}
	return nil
}

// Switchover moves a profile to a location, or continues the move. The location opens when it is ready,
// but with pause not before another call. The disks should have passed TestDisks.
func (e *Election) Switchover(name routing.ProfileName, to routing.LocationName, pause bool) {
	p := e.profiles[name]
	if p.Location != to {
		e.moveTo(p, to, CauseSwitchover)
		p.Phase = Paused
	} else if p.preferred(p.view) != to {
		p.Failback.prefer(to, p.view)
		p.Failback.Revision += writtenRevision
	}
	if !pause {
		p.Phase = min(p.Phase, AwaitsBackend)
	}
}

// advance completes a switchover when it can. Only a primaryCheck says whether the database was
// promoted, so nothing else undoes one that takes too long.
func (e *Election) advance(p *profile) {
	if p.Phase == Complete {
		return
	}
	ready := e.ready(p.name, p.view.candidate(p.Location))
	done := p.Phase == AwaitsBackend && ready
	if p.view.FollowsPrimary {
		done = ready && e.isPrimary(p, p.Location) || e.now.Sub(p.since) >= PauseTime
	}
	if p.switching = e.now; done || p.view.Forced == p.Location || p.view.index(p.Location) < 0 {
		p.Phase = Complete
	}
}

// Release makes a deposed location a standby again. With failBack, the priorities of the plan apply
// again too. CheckChange must have passed.
func (e *Election) Release(name routing.ProfileName, location routing.LocationName, failBack bool) {
	f := &e.profiles[name].Failback
	f.Deposed, f.Revision = f.Deposed.set(location, false), f.Revision+writtenRevision
	if failBack {
		f.Preferred = ""
	}
}

// Shared reports whether all nodes in contact have this node's Record of a profile.
func (e *Election) Shared(name routing.ProfileName) bool {
	return !slices.ContainsFunc(e.members, func(m Member) bool {
		theirs, own := e.statusOf(m.ID).Profiles[name], e.status.Profiles[name]
		return e.present(m.ID) && (theirs.compare(own.Record) != 0 || theirs.Failback != own.Failback)
	})
}
