package election

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"meridian/routing"
)

const (
	// preferredVoters is the size of the group if there are enough nodes. It has more only if there are more locations.
	preferredVoters = 5
	// joinTime is how long a new node waits for the other nodes that its node file names. One may have been restored.
	joinTime = 10 * time.Second
	// replaceTime is how long a voter must be out of contact before another node takes its place.
	replaceTime = 20 * time.Second
)

// Membership says what this node's replica should do.
type Membership struct {
	// Group is the one to take part in. It is zero if there is none, or if this node may not vote.
	Group Group
	// Found is the first State of a new group with this node as its only voter, or nil. It lacks Group.ID and Voters.
	Found *State
	// Voters are those that the leader wants. It is nil at other nodes.
	Voters []Voter
	// Successor is the Voter.ID that should take over as the leader, or 0.
	Successor uint64
}

// Membership follows a Step.
func (e *Election) Membership() (m Membership) {
	if !e.inUse() || !e.peer(e.self.ID).member.MayVote && !e.state.votes(e.self.ID) {
		e.viableAt = e.now
		return m
	}
	m.Group = e.state.Group
	if e.leased() || !e.hasLostMajority() {
		e.viableAt = e.now
	}
	switch {
	case !e.settled:
	case e.leads():
		m.Voters, m.Successor = e.wantedVoters(), e.successor()
	case !e.state.exists() && e.mayFoundFirst() && e.isFounder():
		m.Found = &State{Group: Group{Generation: 1}, Records: e.firstRecords()}
	case e.now.Sub(e.viableAt) >= Lease && e.isFounder():
		m.Found = e.replacement()
	}
	return m
}

// firstRecords returns the known records with their claims, which include those of a restored node.
func (e *Election) firstRecords() Records {
	records := Records{}
	maps.Copy(records, e.state.Records)
	for name, c := range e.claims {
		records[name] = records[name].withClaim(c.merge(records[name].Claim))
	}
	return records
}

// isFounder reports whether this node has the lowest ID among those that could found a group, and no running
// node may know of one.
func (e *Election) isFounder() bool {
	return !e.anyMember(func(m Member) bool {
		if !e.responds(m.ID) {
			return m.Alive
		}
		return m.ID < e.self.ID && m.MayVote && e.statusOf(m.ID).InUse
	})
}

// mayFoundFirst reports whether enough locations are in contact to know that there is no group. A node that was
// rebuilt must not take the nodes that it can reach for the whole cluster.
func (e *Election) mayFoundFirst() bool {
	joining := e.incomplete && e.now.Sub(e.started) < joinTime
	return !e.lone && !joining && e.unfounded() == ""
}

// unfounded lists the locations that the first group waits for.
func (e *Election) unfounded() Locations {
	var registered, responding, expected Locations
	for _, m := range e.members {
		if registered = registered.with(m.Location); e.responds(m.ID) {
			responding = responding.with(m.Location)
		}
	}
	for _, p := range e.profiles {
		for _, c := range p.view.Candidates {
			if c.ExpectsNodes && c.Fitness != Disabled {
				expected = expected.with(c.Location)
			}
		}
	}
	if 2*len(responding.List()) > len(registered.List()) {
		return expected.minus(registered)
	}
	return expected.union(registered).minus(responding)
}

// hasLostMajority reports whether too few voters are left for a majority, and all of those respond.
func (e *Election) hasLostMajority() bool {
	left := slices.DeleteFunc(slices.Clone(e.state.Voters), e.isLost)
	silent := func(v Voter) bool { return !e.responds(v.Node) }
	return e.state.exists() && 2*len(left) <= len(e.state.Voters) && !slices.ContainsFunc(left, silent)
}

// isLost reports whether a voter will never vote again. One that was replaced may still run on the other side
// of a partition, where it could form a majority or serve alone.
func (e *Election) isLost(v Voter) bool {
	isIt := func(m Member) bool { return m.ID == v.Node }
	if slices.ContainsFunc(e.replaced, isIt) {
		return !e.byMajority && !e.servesIn(v.Location)
	}
	return !e.anyMember(isIt) || e.hasNewReplica(v)
}

func (e *Election) hasNewReplica(v Voter) bool {
	s := e.statusOf(v.Node)
	return e.responds(v.Node) && s.Group == e.state.Group && s.ReplicaID != 0 && s.ReplicaID != v.ID
}

func (e *Election) servesIn(location routing.LocationName) bool {
	for _, p := range e.profiles {
		if p.effective.Location == location && p.view.hasGateways() {
			return true
		}
	}
	return false
}

// replacement returns the first State of a group that replaces one without a majority. A profile becomes
// undecided if the lost voters could have moved it without this node.
func (e *Election) replacement() *State {
	records := maps.Clone(e.state.Records)
	for name, r := range records {
		p := e.profiles[name]
		known := p != nil && (p.Activated != "" || p.Claim != r.Claim || !e.byMajority && (p.Current || !p.view.hasGateways()))
		if !known && (p != nil || e.byMajority) {
			r = r.withClaim(Claim{Generation: r.Claim.Generation + 1})
		}
		r.Fenced = false
		records[name] = r
	}
	return &State{Group: Group{Generation: e.state.Group.Generation + 1, From: e.state.Index}, Records: records}
}

// wantedVoters returns one voter in each location, and more if no location then holds half of the votes.
// With fewer than three locations that cannot be avoided.
func (e *Election) wantedVoters() (wanted []Voter) {
	for _, p := range e.profiles {
		if !p.Current && p.view.hasGateways() { // a rebuilt node would seem to know what its predecessor did
			return nil
		}
	}
	byLocation := e.possibleVoters()
	var seconds []Voter
	for _, location := range slices.Sorted(maps.Keys(byLocation)) {
		all := byLocation[location]
		wanted, seconds = append(wanted, all[0]), append(seconds, all[1:min(len(all), 2)]...)
		if len(byLocation) == 1 && len(all) > 2 {
			return all[:3]
		}
	}
	e.sortByTenure(seconds)
	if missing := preferredVoters - len(wanted); len(byLocation) == 2 {
		return append(wanted, seconds...)
	} else if missing > 0 && missing <= len(seconds) {
		return append(wanted, seconds[:missing]...)
	}
	return wanted
}

// possibleVoters lists the running nodes of each location that could vote, the present voters first. A location
// without any keeps one of its voters for as long as it has registered nodes.
func (e *Election) possibleVoters() map[routing.LocationName][]Voter {
	all := map[routing.LocationName][]Voter{}
	for _, m := range e.members {
		s := e.statusOf(m.ID)
		v := Voter{s.ReplicaID, m.ID, m.Location}
		running := e.responds(m.ID) && s.Group == e.state.Group && v.ID != 0
		if i := slices.IndexFunc(e.state.Voters, func(o Voter) bool { return o.Node == m.ID }); i >= 0 && !running {
			v.ID, running = e.state.Voters[i].ID, e.now.Sub(latest(e.peer(m.ID).running, e.majorityAt)) < replaceTime
		}
		if running && m.MayVote {
			all[m.Location] = append(all[m.Location], v)
		}
	}
	for _, v := range e.state.Voters {
		if all[v.Location] == nil && e.anyMember(func(m Member) bool { return m.Location == v.Location && m.MayVote }) {
			all[v.Location] = []Voter{v}
		}
		e.sortByTenure(all[v.Location])
	}
	return all
}

func (e *Election) sortByTenure(voters []Voter) {
	tenure := func(v Voter) int { return min(slices.Index(e.state.Voters, v), 0) }
	slices.SortStableFunc(voters, func(a, b Voter) int { return cmp.Compare(tenure(b), tenure(a)) })
}

// successor returns a voter that hears a node which is out of contact with the leader, and more nodes in all.
// If the leader is shutting down, any voter will do.
func (e *Election) successor() uint64 {
	isAbsent := func(id NodeID) bool { return !e.present(id) }
	for _, v := range e.state.Voters {
		s := e.statusOf(v.Node)
		hearsMore := len(s.Hears) > len(e.status.Hears) && slices.ContainsFunc(s.Hears, isAbsent)
		if v.Node != e.self.ID && e.heardWithin(v.Node, minSilence) && !s.Leaving && (hearsMore || e.leaving) {
			return v.ID
		}
	}
	return 0
}

// Quorum describes the voters.
type Quorum struct {
	Locations  Locations // those that have voters
	ByMajority bool      // there are at least three
	// Unresponsive lists the locations none of whose voters has replied for longer than a restart takes.
	Unresponsive Locations
	// Rebuilt lists the names of the voters whose place another node has taken.
	Rebuilt []string
}

// Quorum follows a Step.
func (e *Election) Quorum() Quorum {
	const unresponsiveTime = 30 * time.Second
	q := Quorum{Locations: e.state.locations(), ByMajority: e.byMajority}
	q.Unresponsive = q.Locations.without(e.self.Location)
	for _, v := range e.state.Voters {
		if i := slices.IndexFunc(e.replaced, func(m Member) bool { return m.ID == v.Node }); i >= 0 {
			q.Rebuilt = append(q.Rebuilt, e.replaced[i].Name)
		}
		if e.now.Sub(latest(e.peer(v.Node).replied, e.started)) < unresponsiveTime {
			q.Unresponsive = q.Unresponsive.without(v.Location)
		}
	}
	return q
}
