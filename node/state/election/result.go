package election

import (
	"cmp"
	"time"

	"meridian/routing"
)

// Obstacle says why a node has no active location for a profile.
type Obstacle uint8

// The obstacles. With any but NoObstacle, resolvers must ask another name server.
const (
	NoObstacle Obstacle = iota
	// Undecided means that nobody knows which location has the latest data.
	Undecided
	// Awaiting means that Result.Awaited must be heard from, because one of them may have become active.
	Awaiting
	// NoMajority means that the node is out of contact with too many voters.
	NoMajority
	// Stranded means that the node can neither reach nor replace the active location, which may still serve.
	Stranded
)

// Result is the outcome of a Step for one profile.
type Result struct {
	// Location is active, or is about to be. It is empty until one has been chosen.
	Location, Previous routing.LocationName
	Cause              Cause
	Since              time.Time // when this node learned of Location
	Open               bool      // its gateways may admit requests
	Switchover         Switchover
	Deposed            Locations
	// Holds is true if Location stays active although another has a better priority.
	Holds bool
	// Activated is true if an operator's activation applies.
	Activated bool
	// Outdated is the View's activation if the profile has moved on since, and otherwise zero.
	Outdated Activation

	// OpenUntil is the time until which this node's gateway may admit requests.
	OpenUntil time.Time
	// Unleased is true if the gateway needs no lease, and Apart if another location is also out of contact.
	Unleased, Apart bool
	// DeposedHere is true if this node's location is deposed, so that its open requests would be stale writes.
	DeposedHere bool
	// Serving lists the other gateways that serve the profile.
	Serving []NodeID

	Obstacle Obstacle
	Awaited  Locations
	Rivals   Locations // with Undecided, those that have been active at the same time
	// Unstoppable lists the silent gateways of Location that keep the profile from moving.
	Unstoppable []string
	// NeedsOperator is true if not even a primaryCheck can replace Location while it is out of contact.
	NeedsOperator bool
	// Overdue is true if Location is disabled, or has been down for longer than a failover takes.
	Overdue bool
	// Suspect is true if Location has failed or is not ready, so that probes are urgent.
	Suspect bool

	// Primaries lists the locations that pass their primaryCheck.
	Primaries Locations
	// WithoutPrimary is how long none has passed.
	WithoutPrimary time.Duration
	// Unchecked lists other locations whose primaryCheck has had no proper reply for some time.
	Unchecked Locations
}

func (e *Election) result(p *profile) Result {
	v, r, active := p.view, p.effective, e.assessActive(p)
	out := Result{
		Location: cmp.Or(p.Activated, r.Switchover.To, r.Location), Previous: r.Previous, Cause: r.Cause, Since: p.since,
		Switchover: r.Switchover, Holds: r.holds(v), Activated: p.Activated != "",
		OpenUntil: e.openUntil(p), Serving: e.serving(p),
		Unleased: p.Unleased, Apart: p.Unleased && e.isApart(p, Lease),
		Awaited: p.awaited, Unstoppable: e.unstoppable(p), NeedsOperator: e.needsOperator(p),
		Suspect: active.Fitness == Failed || active.Confirmed || !e.ready(p, r.Location) || r.Switchover.To != "",
	}
	if out.Open = r.Closed == 0 && out.Location == r.Location; out.Location != r.Location {
		out.Previous, out.Cause = r.Location, CauseSwitchover
	}
	if !out.Activated {
		out.Outdated = v.Activation
	} else if !out.Open {
		out.Cause, out.Switchover = CauseForced, Switchover{}
	}
	out.Deposed = r.deposed(v).without(out.Location)
	out.DeposedHere = out.Deposed.Has(e.self.Location)
	if out.Obstacle = e.obstacle(p, active); out.Obstacle == Undecided {
		out.Rivals = p.Claim.Locations
	}
	if active.Fitness != Disabled || r.Location == "" {
		p.inServiceAt = e.now
	}
	out.Overdue = !p.failedSince.IsZero() && e.now.Sub(p.failedSince) > v.Delay+Lease || e.now.Sub(p.inServiceAt) > maxDetection
	e.addChecks(p, &out)
	return out
}

func (e *Election) addChecks(p *profile, out *Result) {
	d := &p.database
	if d.primaries != "" || !p.view.FollowsPrimary || out.Activated {
		d.hadPrimary = e.now
	}
	if p.view.FollowsPrimary && !out.Activated {
		out.Primaries, out.Unchecked = d.primaries, e.unchecked(p)
	}
	out.WithoutPrimary = e.now.Sub(latest(d.hadPrimary, p.began))
}

// obstacle returns Result.Obstacle. DNS cannot prevent an overlap, so without gateways the last known location stays.
func (e *Election) obstacle(p *profile, active Candidate) Obstacle {
	activated, starting := p.Activated != "", e.now.Sub(e.started) <= Lease
	switch {
	case p.effective.undecided() && !activated:
		return Undecided
	case !p.view.hasGateways():
		if e.lone && p.effective.Location == "" && !activated {
			return Awaiting
		}
	case starting:
	case p.awaited != "":
		return Awaiting
	case !activated:
		return e.contactObstacle(p, active)
	}
	return NoObstacle
}

func (e *Election) contactObstacle(p *profile, active Candidate) Obstacle {
	needsMajority := e.byMajority || !p.Current || p.effective.Closed != 0
	passive := !e.byMajority || p.view.FollowsPrimary
	switch {
	case needsMajority && !e.leased() && (e.state.exists() || e.now.Sub(p.began) > Lease):
		return NoMajority
	case passive && active.Gateways && active.Down && e.now.Sub(e.lastHeard(active.Location)) >= Lease:
		return Stranded
	}
	return NoObstacle
}

func (e *Election) serving(p *profile) (ids []NodeID) {
	for _, m := range e.members {
		if m.ID != e.self.ID && m.Location == p.effective.Location && e.present(m.ID) && e.profileAt(m.ID, p).Serving {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
