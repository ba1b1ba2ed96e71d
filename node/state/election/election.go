package election

import (
	"maps"
	"slices"
	"time"

	"meridian/routing"
)

// Election is one node's part in the elections of all profiles. It is not safe for concurrent use.
type Election struct {
	self     Member
	started  time.Time
	onDisk   map[routing.ProfileName]Saved // see SetDisk
	profiles map[routing.ProfileName]*profile
	peers    map[NodeID]*peer
	status   Status
	seen     map[NodeID]bool // voters that have been registered at some time since the start

	agreed        quorum    // see Status.Electorates
	votersChanged time.Time // when an electorate was last dropped
	unreachable   time.Time // see Unreachable
	startupEnd    time.Time // see awaitsStartup

	// See SaveStarted and SaveEnded.
	writing         map[routing.ProfileName]Saved
	attempted       map[routing.ProfileName]Saved
	attemptedVoters []Electorate

	// These fields describe the latest Step.
	now        time.Time
	members    []Member
	voters     map[routing.LocationName][]NodeID
	registered Electorate // the same voters
	wanted     Electorate
	quorum     quorum
	settled    bool // every other node has been asked for a newer Record since the start
}

// profile is this node's state of one profile.
type profile struct {
	ProfileStatus
	cutOffAt    time.Time // when this node last saw a failure without a majority
	allChecked  time.Time // see Result.Unchecked
	hadPrimary  time.Time // see Result.WithoutPrimary
	name        routing.ProfileName
	view        *View
	demoted     bool                 // the last proper reply to this location's primaryCheck did not pass
	onePrimary  time.Time            // when this node last saw no rival primary
	since       time.Time            // when this node learned of the Record
	switching   time.Time            // when a switchover was last incomplete
	began       time.Time            // when this node learned of the profile
	suspect     bool                 // see Result.Suspect
	failedSince time.Time            // when the active location failed; zero if it has not
	busyAt      map[NodeID]time.Time // when each gateway was last busy, or was confirmed by this node

	lastMajority time.Time // when this node last knew that its side had not been replaced
	awaited      []string  // see Result.Awaited
	due          dueMove
	resumed      bool // see trackStandby
	knewOverride bool // see trackActivation

	// See trackResumesAlone.
	hadStandbyLost bool
	clearingTest   uint64
}

// New returns the Election of a node that starts.
func New(self Member, now time.Time, saved map[routing.ProfileName]Saved, electorates []Electorate) *Election {
	e := &Election{
		self: self, started: now, now: now, onDisk: saved, status: Status{Started: now},
		profiles: map[routing.ProfileName]*profile{}, peers: map[NodeID]*peer{}, seen: map[NodeID]bool{},
	}
	e.setAgreed(electorates)
	e.SaveEnded(saved, electorates)
	return e
}

// Result is the outcome of a Step for one profile.
type Result struct {
	Record
	// OpenUntil is the time until which this node's gateway may admit requests.
	OpenUntil time.Time
	// Alone is true if no majority is needed, and this gateway knows of no successor. Its open requests
	// then continue after OpenUntil, and Unreachable renews the lease.
	Alone bool
	// Drained is true once the other locations have no requests.
	Drained bool
	// Since is when this node learned of the Record.
	Since time.Time
	// Deposed and Preferred are the parts of Record.Failback that apply to the plan.
	Deposed   Locations
	Preferred routing.LocationName
	// Primaries lists the locations that pass their primaryCheck.
	Primaries Locations
	// WithoutPrimary is how long none has passed.
	WithoutPrimary time.Duration
	// Contested is true if only other locations pass, and they are not used because they may be stale.
	Contested bool
	// Serving lists the other gateways that serve the profile.
	Serving []NodeID
	// ByMajority is true if a majority chooses the active location, unless an operator activates one.
	ByMajority bool
	// NoMajority is true if this node needs contact with a majority of the locations or with Awaited, and lacks it.
	// Without gateways it is false, because DNS cannot prevent overlap anyway. It is also set with Unsaved.
	NoMajority bool
	// Stranded is true if NoMajority is set only because this node can neither reach nor replace the active
	// location. That one may still serve, so resolvers must ask another name server.
	Stranded bool
	// Unchecked lists other locations whose primaryCheck has had no proper reply for some time.
	Unchecked Locations
	// Awaited lists the locations that must be heard from before the profile is served again (resume.go).
	Awaited []string
	// Unsaved lists the locations whose nodes cannot save the Record, if that keeps its location closed.
	Unsaved Locations
	// FailedDiskTest lists the locations whose disks keep a move that is due from beginning.
	FailedDiskTest Locations
	// FailedSince is when the active location failed, or the zero time.
	FailedSince time.Time
	// Suspect is true if the active location has failed or is not ready, so that probes are urgent.
	Suspect bool
	// StillForced is true if the active location may not know that it is no longer forced.
	StillForced bool
}

// Step applies what has been received. members lists all nodes, oldest first. The caller must apply
// each OpenUntil before it calls Publish.
func (e *Election) Step(now time.Time, members []Member, views map[routing.ProfileName]*View) map[routing.ProfileName]Result {
	var restored map[routing.ProfileName]Saved
	if isFirstStep := e.members == nil; isFirstStep {
		restored = e.onDisk
	}
	e.setMembers(now, members)
	if len(views) > 0 {
		e.updateQuorum()
	}
	maps.DeleteFunc(e.profiles, func(name routing.ProfileName, _ *profile) bool { return views[name] == nil })
	out := make(map[routing.ProfileName]Result, len(views))
	for name, v := range views {
		p := e.profiles[name]
		if p == nil {
			p = &profile{name: name, view: v, began: now, since: now, busyAt: map[NodeID]time.Time{}}
			p.Saved, p.knewOverride = restored[name], true
			p.Record, e.profiles[name] = p.completed(p.Record), p
		}
		p.setView(v)
		e.stepProfile(p)
		out[name] = e.result(p)
	}
	return out
}

func (e *Election) stepProfile(p *profile) {
	e.adopt(p)
	e.updatePinned(p)
	e.renewActivation(p)
	e.trackMajority(p)
	e.trackDisk(p)
	e.deposeLate(p)
	e.advance(p)
	forced := p.view.Forced != ""
	if p.view.FollowsPrimary {
		e.followPrimary(p)
	} else if e.choose(p); e.settled && (p.awaited == nil || forced) && e.elect(p, forced) {
		e.choose(p)
	}
	p.forgetStaleTest()
	p.trackActivation()
	e.confirm(p)
}

func (e *Election) result(p *profile) Result {
	r := Result{
		Record: p.Record, Since: p.since, Serving: e.serving(p), FailedSince: p.failedSince, Suspect: p.suspect,
		Deposed: p.deposed(p.view), Preferred: p.preferred(p.view), Primaries: e.primaries(p),
		NoMajority: e.lacksMajority(p) && p.view.HasGateways(), Awaited: p.awaited, FailedDiskTest: p.due.failed,
		ByMajority: e.byMajority(p), Drained: e.drained(p),
		StillForced: p.view.Forced == "" && p.Pinned && e.now.Sub(e.lastHeard(p.Location)) >= Lease,
	}
	if r.Primaries != "" || !p.view.FollowsPrimary || p.Forced {
		p.hadPrimary = e.now
	}
	r.WithoutPrimary = e.now.Sub(latest(p.hadPrimary, p.began))
	r.Contested = p.Contested && !p.Forced && r.Primaries != "" && !r.Primaries.Has(p.Location)
	if r.Stranded = !r.NoMajority && e.isStranded(p); r.Stranded {
		r.NoMajority, r.Awaited = true, []string{string(p.Location)}
	}
	if r.Unsaved = e.unsavedIn(p); r.Unsaved != "" {
		r.NoMajority = true
	}
	r.Unchecked = e.unchecked(p)
	r.OpenUntil, r.Alone = e.lease(p)
	return r
}

func (e *Election) member(id NodeID) (_ Member, registered bool) {
	if i := slices.IndexFunc(e.members, func(m Member) bool { return m.ID == id }); i >= 0 {
		return e.members[i], true
	}
	return Member{}, false
}

func (e *Election) setMembers(now time.Time, members []Member) {
	if !slices.ContainsFunc(members, func(m Member) bool { return m.ID == e.self.ID }) {
		members = append(slices.Clone(members), e.self)
	}
	if e.revealsOlderLocation(members) {
		for _, p := range e.profiles {
			p.lastMajority = time.Time{}
		}
	}
	e.now, e.members = now, members
	e.voters = e.votersByLocation()
	for _, m := range members {
		if m.Voter {
			e.seen[m.ID] = true
		}
	}
	maps.DeleteFunc(e.peers, func(id NodeID, p *peer) bool {
		return now.Sub(p.heard) > stopTime && !slices.ContainsFunc(members, func(m Member) bool { return m.ID == id })
	})
	e.settled = e.settled || !slices.ContainsFunc(members, func(m Member) bool {
		return m.ID != e.self.ID && !e.peer(m.ID).called
	})
}

// Settled reports whether every other node has been asked for a newer Record since the start.
func (e *Election) Settled() bool { return e.settled }

// Locations returns the number of locations that vote.
func (e *Election) Locations() int { return len(e.voters) }

func (e *Election) statusOf(id NodeID) *Status {
	if id == e.self.ID {
		return &e.status
	}
	return &e.peer(id).status
}

// profileAt returns a node's state of a profile. Unlike statusOf, it includes what this node has not published yet.
func (e *Election) profileAt(id NodeID, p *profile) ProfileStatus {
	if id == e.self.ID {
		return p.ProfileStatus
	}
	return e.peer(id).status.Profiles[p.name]
}

// Unresponsive lists the voting locations that have not replied to this node for some time.
func (e *Election) Unresponsive(since time.Duration) (out []string) {
	for location, voters := range e.voters {
		responds := func(id NodeID) bool { return e.responds(id, since) }
		if count(voters, responds) == 0 {
			out = append(out, string(location))
		}
	}
	slices.Sort(out)
	return out
}

// adopt takes over the highest Record, and notes which gateways are busy.
func (e *Election) adopt(p *profile) {
	for id, other := range e.peers {
		theirs := other.status.Profiles[p.name]
		switch {
		case theirs.compare(p.Record) < 0:
		case theirs.compare(p.Record) == 0:
			p.mergeRecord(&theirs.Saved)
		case p.servesByActivation(theirs), e.outranksEndedActivation(p, theirs):
			e.overrule(p, theirs.Record)
		default:
			old := p.Record
			p.setRecord(theirs.Record, e.now)
			p.Pinned, p.Releases, p.knewOverride = theirs.Pinned, theirs.Releases, theirs.ActivationEnded
			p.deposeOverlooked(old)
		}
		if theirs.Busy {
			p.busyAt[id] = latest(p.busyAt[id], other.heard)
		}
	}
	if p.Busy {
		p.busyAt[e.self.ID] = e.now
	}
	maps.DeleteFunc(p.busyAt, func(_ NodeID, at time.Time) bool { return e.now.Sub(at) >= stopTime })
}

// elect writes the next Record if a quorum wants another location, and reports whether it did.
func (e *Election) elect(p *profile, forced bool) bool {
	vote := func(id NodeID) ProfileStatus {
		if theirs := e.profileAt(id, p); e.present(id) && theirs.compare(p.Record) == 0 {
			return theirs
		}
		return ProfileStatus{}
	}
	mayIgnore := func(id NodeID) bool { return forced || p.Location == "" || e.gone(id) }
	for _, m := range e.members {
		proposal := vote(m.ID)
		if proposal.Wants == "" || proposal.Wants == p.Location {
			continue
		}
		yes := func(id NodeID) bool { return vote(id).Wants == proposal.Wants }
		alone := forced && proposal.Why == CauseForced || !e.quorum.hasMajorities()
		won := e.quorum.hasMajorities() && e.quorum.reaches(majority, yes)
		if won || alone && e.registered.consensus(e.present, mayIgnore, yes) {
			passes := e.passesDiskTest(p, Move{proposal.Wants, proposal.Why})
			if passes {
				e.moveTo(p, proposal.Wants, proposal.Why)
			}
			return passes
		}
	}
	return false
}

func (e *Election) serving(p *profile) (ids []NodeID) {
	for _, m := range e.members {
		if theirs := e.statusOf(m.ID).Profiles[p.name]; m.ID != e.self.ID && e.present(m.ID) &&
			theirs.Serving && theirs.compare(p.Record) == 0 {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Local is the state of one profile at this node. See ProfileStatus.
type Local struct {
	Ready, Broken, Busy, Serving bool
}

// Publish returns the status to send from now on, which must not be modified, and reports whether it
// has changed. After a change, Step may have more to do.
func (e *Election) Publish(leaving bool, local func(routing.ProfileName) Local) (_ *Status, changed bool) {
	next := Status{Started: e.status.Started, Sequence: e.status.Sequence + 1, Leaving: leaving}
	next.Electorates, next.Wanted, next.Silent = e.attemptedVoters, e.wanted, e.silentVoters()
	next.Profiles = make(map[routing.ProfileName]ProfileStatus, len(e.profiles))
	for name, p := range e.profiles {
		g := local(name)
		p.Ready, p.Broken, p.Busy, p.Serving = g.Ready, g.Broken, g.Busy, g.Serving
		s := p.ProfileStatus
		if !e.settled {
			s.Clear, s.Wants, s.Why = false, "", ""
		}
		next.Profiles[name] = s
	}
	sameVoters := e.wanted.equal(e.status.Wanted) && slices.Equal(next.Silent, e.status.Silent) &&
		slices.EqualFunc(next.Electorates, e.status.Electorates, Electorate.equal)
	if changed = !sameVoters || leaving != e.status.Leaving || !maps.Equal(next.Profiles, e.status.Profiles); changed {
		e.status = next
	}
	return new(e.status), changed
}

// Replied records that the published status is being sent in reply to a node, which may take it as a
// confirmation.
func (e *Election) Replied(now time.Time, to NodeID) {
	m, registered := e.member(to)
	for name, s := range e.status.Profiles {
		if s.Clear && (!registered || m.Gateway && m.Location == s.Location) {
			e.profiles[name].busyAt[to] = now
		}
	}
}

// Voters returns the list of electorates to save.
func (e *Election) Voters() []Electorate { return e.agreed }

// Saved returns the state of the profiles to save.
func (e *Election) Saved() map[routing.ProfileName]Saved {
	out := make(map[routing.ProfileName]Saved, len(e.profiles))
	for name, p := range e.profiles {
		out[name] = p.Saved
	}
	return out
}
