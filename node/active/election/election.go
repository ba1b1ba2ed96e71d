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
	saved    map[routing.ProfileName]Saved // from before the start, until the first Step
	profiles map[routing.ProfileName]*profile
	peers    map[NodeID]*peer
	status   Status

	// These fields describe the latest Step.
	now     time.Time
	members []Member
	voters  electorate
	settled bool // every other node has been asked for a newer Record since the start
}

// profile is this node's state of one profile.
type profile struct {
	ProfileStatus
	began       time.Time            // when this node learned of the profile
	suspect     bool                 // see Result.Suspect
	failedSince time.Time            // when the active location failed; zero if it has not
	busyAt      map[NodeID]time.Time // when each gateway was last busy, or was confirmed by this node

	lastMajority time.Time // when this node was last part of a majority that may serve
	awaited      []string  // see Result.Awaited
}

// New returns the Election of a node that starts.
func New(self Member, now time.Time, saved map[routing.ProfileName]Saved) *Election {
	return &Election{
		self: self, started: now, saved: saved, status: Status{Started: now},
		profiles: map[routing.ProfileName]*profile{}, peers: map[NodeID]*peer{},
	}
}

// Result is the outcome of a Step for one profile.
type Result struct {
	Record
	// OpenUntil is the time until which this node's gateway may admit requests.
	OpenUntil time.Time
	// Serving lists the other gateways that serve the profile.
	Serving []NodeID
	// NoMajority is true if this node needs contact with a majority of the locations, and lacks it.
	NoMajority bool
	// Awaited lists the locations that a majority must hear from before it counts again (resume.go).
	Awaited []string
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
	e.setMembers(now, members)
	maps.DeleteFunc(e.profiles, func(name routing.ProfileName, _ *profile) bool { return views[name] == nil })
	out := make(map[routing.ProfileName]Result, len(views))
	for name, v := range views {
		p := e.profiles[name]
		if p == nil {
			p = &profile{ProfileStatus: ProfileStatus{Saved: e.saved[name]}, began: now, busyAt: map[NodeID]time.Time{}}
			e.profiles[name] = p
		}
		e.adopt(name, p)
		e.updatePinned(name, p)
		e.trackMajority(name, p, v)
		mayElect := e.settled && (p.awaited == nil || v.Forced != "")
		if e.choose(name, p, v); mayElect && e.elect(name, p, v.Forced != "") {
			e.choose(name, p, v)
		}
		p.Forced = v.Forced != "" && v.Forced == p.Location
		p.Clear = p.Clear || e.settled && p.Location != "" && e.othersStopped(name, p)
		out[name] = Result{
			Record: p.Record, OpenUntil: e.openUntil(name, p), Serving: e.serving(name, p), FailedSince: p.failedSince,
			NoMajority: e.lacksMajority(p) || e.mayBeOutdated(p, v), Awaited: p.awaited, Suspect: p.suspect,
			StillForced: v.Forced == "" && p.Pinned && now.Sub(e.lastHeard(p.Location)) >= Lease,
		}
	}
	e.saved = nil
	return out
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
	e.now, e.members, e.voters = now, members, electorateOf(members)
	if len(e.voters) == 0 {
		e.voters = electorate{e.self.Location: {e.self.ID}}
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

func (e *Election) needsMajority(p *profile) bool { return e.voters.hasMajorities() && !p.Forced }

// lacksMajority is stricter for a gateway, because only the replies to its own calls give it a lease.
func (e *Election) lacksMajority(p *profile) bool {
	inContact := func(id NodeID) bool { return e.present(id) && (!e.self.Gateway || e.responds(id, Lease)) }
	return e.needsMajority(p) && e.now.Sub(e.started) > Lease && (p.awaited != nil || !e.voters.majority(inContact))
}

// Unresponsive lists the voting locations that have not replied to this node for some time.
func (e *Election) Unresponsive(since time.Duration) (out []string) {
	for location, voters := range e.voters {
		if !agree(voters, func(id NodeID) bool { return e.responds(id, since) }) {
			out = append(out, string(location))
		}
	}
	slices.Sort(out)
	return out
}

// adopt takes over the highest Record, and notes which gateways are busy.
func (e *Election) adopt(name routing.ProfileName, p *profile) {
	for id, other := range e.peers {
		theirs := other.status.Profiles[name]
		switch {
		case theirs.compare(p.Record) <= 0:
		case p.overrules(theirs):
			p.setRecord(theirs.next(p.Location, CauseForced))
		default:
			p.setRecord(theirs.Record)
			p.Pinned, p.Releases = theirs.Pinned, theirs.Releases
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

// overrules reports whether this gateway serves because of an operator, and a majority that does not know
// of that has chosen another location. Statuses can arrive long before the override does.
func (p *profile) overrules(theirs ProfileStatus) bool {
	byOperator := theirs.ForcedTerm >= p.Term || theirs.Pinned
	return p.Forced && p.Pinned && p.Busy && theirs.Location != p.Location && !byOperator
}

func (p *profile) setRecord(r Record) { p.Saved, p.failedSince = Saved{Record: r}, time.Time{} }

// elect writes the next Record if a quorum wants another location, and reports whether it did.
func (e *Election) elect(name routing.ProfileName, p *profile, forced bool) bool {
	vote := func(id NodeID) ProfileStatus {
		if id == e.self.ID {
			return p.ProfileStatus
		}
		if theirs := e.peer(id).status.Profiles[name]; e.present(id) && theirs.compare(p.Record) == 0 {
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
		alone := forced && proposal.Why == CauseForced || !e.voters.hasMajorities()
		if e.voters.majority(yes) || alone && e.voters.consensus(e.present, mayIgnore, yes) {
			p.setRecord(p.next(proposal.Wants, proposal.Why))
			return true
		}
	}
	return false
}

// othersStopped reports whether no gateway outside the active location can be serving with this
// node's consent. What it confirmed before its start is unknown.
func (e *Election) othersStopped(name routing.ProfileName, p *profile) bool {
	stopped := func(id NodeID) bool {
		theirs := e.statusOf(id).Profiles[name]
		if theirs.compare(p.Record) == 0 && !theirs.Busy {
			return true
		}
		_, recent := p.busyAt[id]
		return !recent && e.now.Sub(e.started) >= stopTime
	}
	for id := range p.busyAt { // a gateway may have been removed from the cluster while it serves
		if !slices.ContainsFunc(e.members, func(m Member) bool { return m.ID == id }) {
			return false
		}
	}
	return !slices.ContainsFunc(e.members, func(m Member) bool {
		return m.Gateway && m.Location != p.Location && !stopped(m.ID)
	})
}

// openUntil returns the end of this node's lease.
func (e *Election) openUntil(name routing.ProfileName, p *profile) time.Time {
	switch {
	case !e.self.Gateway || !e.settled || p.Location != e.self.Location || p.awaited != nil:
		return time.Time{}
	case e.needsMajority(p):
		return e.voters.majoritySince(func(id NodeID) time.Time { return e.confirmedAt(id, name, p) }).Add(Lease)
	case !p.Clear, !p.Busy && e.busyElsewhere(name): // the other location may have decided alone since
		return time.Time{}
	case p.Forced:
		return e.now.Add(Lease)
	}
	return e.checkedOthers().Add(Lease)
}

// busyElsewhere reports whether a gateway of another location is in contact and busy.
func (e *Election) busyElsewhere(name routing.ProfileName) bool {
	return slices.ContainsFunc(e.members, func(m Member) bool {
		return m.Location != e.self.Location && e.present(m.ID) && e.statusOf(m.ID).Profiles[name].Busy
	})
}

// confirmedAt returns when a voter was last asked and confirmed the Record, or the zero time.
func (e *Election) confirmedAt(id NodeID, name routing.ProfileName, p *profile) time.Time {
	theirs, at := p.Saved, e.now
	if id != e.self.ID {
		theirs, at = e.peer(id).confirmed[name], e.peer(id).replied
	}
	if !theirs.Clear || theirs.compare(p.Record) != 0 {
		return time.Time{}
	}
	return at
}

func (e *Election) serving(name routing.ProfileName, p *profile) (ids []NodeID) {
	for _, m := range e.members {
		if theirs := e.statusOf(m.ID).Profiles[name]; m.ID != e.self.ID && e.present(m.ID) &&
			theirs.Serving && theirs.compare(p.Record) == 0 {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Gateway is the state of one profile at this node's gateway. See ProfileStatus.
type Gateway struct{ Ready, Broken, Busy, Serving bool }

// Publish returns the status to send from now on, which must not be modified, and reports whether it
// has changed. After a change, Step may have more to do.
func (e *Election) Publish(leaving bool, gateway func(routing.ProfileName) Gateway) (_ *Status, changed bool) {
	next := Status{Started: e.status.Started, Sequence: e.status.Sequence + 1, Leaving: leaving}
	next.Profiles = make(map[routing.ProfileName]ProfileStatus, len(e.profiles))
	for name, p := range e.profiles {
		g := gateway(name)
		p.Ready, p.Broken, p.Busy, p.Serving = g.Ready, g.Broken, g.Busy, g.Serving
		s := p.ProfileStatus
		if !e.settled {
			s.Clear, s.Wants, s.Why = false, "", ""
		}
		next.Profiles[name] = s
	}
	if changed = leaving != e.status.Leaving || !maps.Equal(next.Profiles, e.status.Profiles); changed {
		e.status = next
	}
	return new(e.status), changed
}

// Replied records that the published status is being sent in reply to a node, which may take it as a
// confirmation.
func (e *Election) Replied(now time.Time, to NodeID) {
	i := slices.IndexFunc(e.members, func(m Member) bool { return m.ID == to })
	for name, s := range e.status.Profiles {
		if s.Clear && (i < 0 || e.members[i].Gateway && e.members[i].Location == s.Location) {
			e.profiles[name].busyAt[to] = now
		}
	}
}

// Saved returns what must be saved before the published status is sent.
func (e *Election) Saved() map[routing.ProfileName]Saved {
	out := make(map[routing.ProfileName]Saved, len(e.profiles))
	for name, p := range e.profiles {
		out[name] = p.Saved
	}
	return out
}
