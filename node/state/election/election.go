package election

import (
	"cmp"
	"maps"
	"time"

	"meridian/routing"
)

// Election is one node's part in the elections of all profiles. It is not safe for concurrent use.
type Election struct {
	self    Member
	started time.Time
	peers   map[NodeID]*peer
	status  Status

	state      State // the latest that is known
	claims     map[routing.ProfileName]Claim
	restored   bool // see Saved
	unverified bool // restored is true, and the profiles have not been made undecided yet
	leaseUntil time.Time
	profiles   map[routing.ProfileName]*profile

	// These fields describe the latest Step.
	now               time.Time
	members, replaced []Member
	replica           Replica
	lapsed            []routing.ProfileName // see findLapsed
	leaving           bool
	incomplete        bool      // this node knows fewer nodes than it expects
	mayBeNew          bool      // it has been incomplete ever since it ran a cluster's first plan with singleActive
	lone              bool      // mayBeNew, or it is incomplete and knows no node in another location
	settled           bool      // see Settled
	byMajority        bool      // of state
	majorityAt        time.Time // when this node last got a lease after having none
	viableAt          time.Time // when the group last had enough voters left
}

// profile is this node's state of one profile.
type profile struct {
	ProfileStatus
	name routing.ProfileName
	view *View

	effective   Record    // Record with Claim applied
	began       time.Time // when this node learned of the profile
	since       time.Time // when it learned of the location or of the switchover
	switching   time.Time // when a switchover was last incomplete
	closedSince time.Time // when it learned that Record.Closed has its present value
	failedSince time.Time // when the active location failed; zero if it has not
	apartAt     time.Time // when its gateways were last out of contact, if they need no lease
	inServiceAt time.Time // when the active location was last not disabled
	awaited     Locations // see Result

	activatedSince time.Time // when Activated last changed
	claimedSince   time.Time // when Claim last changed
	servedApart    time.Time // see trackRequests

	database database
}

// Replica describes this node's part in the Raft group.
type Replica struct {
	ID     uint64
	State  State // as far as it has applied the log
	Leader bool
	// LeaseUntil is when the lease of its latest ReadIndex ends. It is valid for a State from ReadIndex on.
	LeaseUntil time.Time
	ReadIndex  uint64
}

// Input is what a Step needs.
type Input struct {
	Now     time.Time
	Members []Member // oldest first
	Replica Replica
	Views   map[routing.ProfileName]*View
	Checks  map[routing.ProfileName]Checks
	// InPlan reports whether the cluster's plan has a profile, with or without singleActive. It may be nil.
	InPlan func(routing.ProfileName) bool
	// Admitted says when this node's gateway last admitted a request of each profile.
	Admitted map[routing.ProfileName]time.Time

	Leaving       bool
	ExpectedNodes int // the number that the node file names
	// FirstPlan is true if the plan has never changed, as in a cluster whose nodes in contact were all rebuilt.
	FirstPlan bool
}

// New returns the Election of a node that starts.
func New(self Member, now time.Time, s Saved) *Election {
	e := &Election{
		self: self, started: now, now: now, viableAt: now, status: Status{Started: now},
		state: s.State, claims: map[routing.ProfileName]Claim{}, restored: s.Restored, unverified: s.Unverified,
		profiles: map[routing.ProfileName]*profile{}, peers: map[NodeID]*peer{},
	}
	maps.Copy(e.claims, s.Claims)
	return e
}

// Step applies what has been received. The caller must apply each OpenUntil before it calls Publish.
func (e *Election) Step(in *Input) map[routing.ProfileName]Result {
	suspended := in.Now.Sub(e.now) > stopTime
	e.now, e.replica, e.leaving = in.Now, in.Replica, in.Leaving
	e.setMembers(in.Members)
	e.incomplete = len(e.members) < in.ExpectedNodes
	elsewhere := func(m Member) bool { return m.Location != e.self.Location }
	e.mayBeNew = e.incomplete && (e.mayBeNew || in.FirstPlan && len(in.Views) > 0)
	e.lone = e.mayBeNew || e.incomplete && !e.anyMember(elsewhere)
	e.advanceTo(in.Replica.State)
	if r := &in.Replica; r.State.Group == e.state.Group && e.state.Index >= r.ReadIndex {
		e.leaseUntil = latest(e.leaseUntil, r.LeaseUntil)
	}
	e.byMajority = e.state.byMajority()
	if !e.leased() {
		e.majorityAt = e.now
	}
	e.distrustBackup(in.Views)
	maps.DeleteFunc(e.profiles, func(name routing.ProfileName, _ *profile) bool { return in.Views[name] == nil })
	e.findLapsed(in)
	out := make(map[routing.ProfileName]Result, len(in.Views))
	for name, v := range in.Views {
		p := e.profiles[name]
		if p == nil {
			p = &profile{name: name, began: e.now, inServiceAt: e.now, Planned: true}
			e.profiles[name] = p
		}
		p.view, p.Checks, p.Current = v, in.Checks[name], p.Current && !suspended
		e.stepProfile(p, in.Admitted[name])
		out[name] = e.result(p)
	}
	return out
}

// findLapsed lists the profiles that are served without singleActive, and whose Record the leader has yet to clear.
func (e *Election) findLapsed(in *Input) {
	e.lapsed = nil
	for name, r := range e.state.Records {
		if in.Views[name] == nil && !r.isNew() && in.InPlan != nil && in.InPlan(name) {
			e.lapsed = append(e.lapsed, name)
		}
	}
}

// inUse reports whether this node needs the Raft group.
func (e *Election) inUse() bool { return len(e.profiles)+len(e.lapsed) > 0 }

func (e *Election) stepProfile(p *profile, admitted time.Time) {
	e.refresh(p)
	e.trackRequests(p, admitted)
	e.trackCurrent(p)
	e.trackFailure(p)
	if p.view.FollowsPrimary {
		e.readChecks(p)
	}
	if p.Activated != "" {
		e.claimActivation(p)
	} else if p.view.FollowsPrimary {
		e.followPrimary(p)
	}
	p.Unleased = !e.byMajority || p.Activated == e.self.Location
}

// refresh derives a profile's fields from the State and the claims.
func (e *Election) refresh(p *profile) {
	r := e.state.Records[p.name]
	claim := e.claims[p.name].merge(r.Claim)
	effective, before := r.withClaim(claim), p.effective
	if r.Closed != p.Record.Closed {
		p.closedSince = e.now
	}
	if claim != p.Claim {
		p.claimedSince = e.now
	}
	if effective.Location != before.Location {
		p.failedSince = time.Time{}
	}
	if effective.Switchover.To != "" {
		p.switching = e.now
	}
	if cmp.Or(effective.Switchover.To, effective.Location) != cmp.Or(before.Switchover.To, before.Location) {
		p.since = e.now
	}
	p.Record, p.Claim, p.effective = r, claim, effective
	if activated := p.view.Activation.appliedTo(effective); activated != p.Activated {
		p.Activated, p.activatedSince = activated, e.now
	}
}

// claim makes a Claim of the next generation.
func (e *Election) claim(p *profile, c Claim) {
	c.Generation = max(c.Generation, p.Claim.Generation+1)
	e.claims[p.name] = c
	e.refresh(p)
}

// adopt takes over what another node knows.
func (e *Election) adopt(s *Status) {
	if s.compare(&e.state.Position) > 0 {
		e.advanceTo(s.state())
	} else if !e.state.exists() {
		e.mergeSeeds(s.state().Records)
	}
	if s.Restored && e.state.exists() { // a backup says nothing to a running cluster
		return
	}
	for name, theirs := range s.Profiles {
		if own := e.claims[name]; own.merge(theirs.Claim) != own {
			e.claims[name] = e.contested(name, theirs).merge(own)
		}
	}
}

// mergeSeeds keeps the latest of the records that a future group begins with.
func (e *Election) mergeSeeds(theirs Records) {
	for name, r := range e.state.Records {
		if r.Version >= theirs[name].Version {
			theirs[name] = r
		}
	}
	e.state.Records = theirs
}

// advanceTo takes over a State if it is newer. If it belongs to a group that knows nothing of this node's State,
// the profiles about which the two disagree become undecided.
func (e *Election) advanceTo(next State) {
	if next.Index == 0 || next.compare(&e.state.Position) <= 0 {
		return
	}
	if e.restored {
		e.restored, e.unverified = false, false
		clear(e.claims)
	}
	if next.Group != e.state.Group {
		e.leaseUntil = time.Time{}
	}
	if !next.continues(&e.state.Position) {
		for name, own := range e.state.Records {
			theirs := next.Records[name]
			if own.Location != "" && !theirs.undecided() && (own.Location != theirs.Location || own.Deposed.minus(theirs.Deposed) != "") {
				generation := e.claims[name].merge(own.Claim).merge(theirs.Claim).Generation + 1
				e.claims[name] = Claim{Generation: generation, Locations: LocationsOf(own.Location, theirs.Location), Deposed: own.Deposed}
			}
		}
	}
	e.state = next
}

func (e *Election) leased() bool { return e.now.Before(e.leaseUntil) }

func (e *Election) leads() bool { return e.replica.Leader && e.replica.State.Group == e.state.Group }

// LeaseUntil returns when this node's lease ends. See Reply.
func (e *Election) LeaseUntil() time.Time { return e.leaseUntil }
