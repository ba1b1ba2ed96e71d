package election

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"meridian/routing"
)

// PauseTime is how long requests are held for a switchover.
const PauseTime = 30 * time.Second

// ErrPending means that the leader has not committed the latest Claim yet.
var ErrPending = errors.New("the previous change has not been saved yet. Check the nodes' disks, and try again")

// Record returns the Record that an operator's command changes, or explains why it cannot be changed now.
func (e *Election) Record(name routing.ProfileName) (Record, error) {
	switch p := e.profiles[name]; {
	case p != nil && p.effective.undecided():
		return Record{}, fmt.Errorf("it is not known which location has the latest data. "+
			"Run: meridian profile activate %s LOCATION", name)
	case p == nil, !e.settled, p.effective.Location == "":
		return Record{}, errors.New("no active location has been chosen yet")
	case !e.leased(), !p.Current && p.view.hasGateways():
		return Record{}, errors.New("this node is out of contact with too many locations. For the next step, run: meridian status")
	case p.Claim != p.Record.Claim:
		return Record{}, ErrPending
	default:
		return p.Record, nil
	}
}

// Switchover returns the Record that begins or continues the move of a profile. The location opens when it is
// ready, but with pause not before another call.
func (e *Election) Switchover(name routing.ProfileName, to routing.LocationName, pause bool) (Record, error) {
	r, err := e.Record(name)
	if err != nil {
		return r, err
	}
	p := e.profiles[name]
	switch s := &r.Switchover; {
	case s.To == to:
		s.Paused = s.Paused && pause
	case s.To == "" && r.Location == to:
		r.Top = p.view.top()
	default:
		if p.view.candidate(r.Location).Down && !e.ready(p, r.Location) && s.To == "" {
			r.Deposed = r.Deposed.with(r.Location)
		}
		*s = Switchover{To: to, Paused: pause}
		r = r.closed()
	}
	return r, e.checkSwitchover(p, p.view.candidate(to), pause)
}

func (e *Election) checkSwitchover(p *profile, c Candidate, pause bool) error {
	switch {
	case p.Activated != "":
		return fmt.Errorf("an operator has activated a location. First run: meridian profile activate %s auto", p.name)
	case p.Record.deposed(p.view).Has(c.Location) && !p.view.FollowsPrimary:
		return fmt.Errorf("that location is deposed. When its database is up to date, run: meridian profile release %s %s",
			p.name, c.Location)
	case c.Fitness == Disabled, c.Fitness == Withdrawn, c.Drilled:
		return errors.New("that location is disabled, forced down or in a drill")
	}
	return e.checkDestination(p, c, pause)
}

func (e *Election) checkDestination(p *profile, c Candidate, pause bool) error {
	switch from, silent := p.view.candidate(p.Record.Location), e.unstoppable(p); {
	case (pause || p.view.FollowsPrimary) && (!c.Gateways || !from.Gateways):
		return errors.New("only gateways can hold requests while a database is promoted. Promote it without a pause")
	case !c.Gateways && c.Fitness == Failed:
		return errors.New("that location is down")
	case c.Gateways && !e.inContact(c.Location):
		return errors.New("no gateway of that location is in contact")
	case silent != nil && p.Record.Switchover.To == "" && c.Location != from.Location:
		return fmt.Errorf("the active location cannot be drained while %s is out of contact. "+
			"For the next step, run: meridian status", strings.Join(silent, ", "))
	}
	return nil
}

// advanceSwitchover completes a switchover when it can. Only a primaryCheck says whether the database was
// promoted, so nothing else undoes one that takes too long.
func (e *Election) advanceSwitchover(p *profile, r Record) Record {
	s := &r.Switchover
	s.Drained = s.Drained || e.undrained(p) == nil
	// A switchover may well stop the application, so only the loss of the gateways counts as a failure.
	if p.view.HasGatewaysIn(r.Location) && !e.inContact(r.Location) && e.isSilent(r.Location) && !p.view.FollowsPrimary {
		r.Deposed = r.Deposed.with(r.Location)
	}
	continues := !s.Paused && e.ready(p, s.To) && p.view.index(s.To) >= 0
	switch {
	case continues && s.To == r.Location, p.view.FollowsPrimary && e.now.Sub(p.since) >= PauseTime:
		fenced := r.Fenced
		r = e.moved(p, r, r.Location, r.Cause)
		r.Fenced = fenced
	case continues && s.Drained && !p.view.FollowsPrimary:
		r = e.moved(p, r, s.To, CauseSwitchover)
	}
	return r
}

// Release returns the Record in which a deposed location is a standby again.
func (e *Election) Release(name routing.ProfileName, location routing.LocationName) (Record, error) {
	r, err := e.Record(name)
	r.Deposed = r.Deposed.without(location)
	return r, err
}

// Shared reports whether all nodes in contact have this node's Record of a profile.
func (e *Election) Shared(name routing.ProfileName) bool {
	return !e.anyMember(func(m Member) bool {
		return e.present(m.ID) && e.statusOf(m.ID).Profiles[name].Record.Version < e.state.Records[name].Version
	})
}

// Proposer returns a voter in contact that can propose a change. It prefers the leader.
func (e *Election) Proposer() (id NodeID) {
	for _, v := range e.state.Voters {
		if e.heardWithin(v.Node, minSilence) && (id == "" || e.statusOf(v.Node).Leader) {
			id = v.Node
		}
	}
	return id
}
