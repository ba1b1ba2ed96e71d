package election

import (
	"maps"
	"slices"
	"time"

	"meridian/routing"
)

// Nodes learn of added and removed nodes at different times, so the voters change by joint consensus.
// Every Status has a sorted list of electorates, and a quorum needs all of them.
//
//  1. If a majority wants other voters, any node appends them to its list.
//  2. Lists are merged whenever two nodes are in contact.
//  3. A node that gets its own list from a majority of each electorate drops all but the last.
//
// Whoever still uses a dropped electorate therefore learns of the next one before it has a quorum.

// votersByLocation lists the registered voters, oldest first. If there are none, this node is the only one.
func (e *Election) votersByLocation() map[routing.LocationName][]NodeID {
	out := map[routing.LocationName][]NodeID{}
	for _, m := range e.members {
		if m.Voter {
			out[m.Location] = append(out[m.Location], m.ID)
		}
	}
	if len(out) == 0 {
		out[e.self.Location] = []NodeID{e.self.ID}
	}
	return out
}

// LacksWitness reports whether a partition can leave two locations active, because too few locations vote.
// A location with only gateways has no vote, but it can be one of the two.
func (e *Election) LacksWitness() bool {
	involved := map[routing.LocationName]bool{}
	for _, m := range e.members {
		if m.Gateway || m.Voter {
			involved[m.Location] = true
		}
	}
	return len(involved) > 1 && !e.registered.hasMajorities()
}

// updateQuorum sets e.registered and e.quorum, and takes the steps above.
func (e *Election) updateQuorum() {
	e.registered = Electorate{WholeVotes: true}
	for _, location := range slices.Sorted(maps.Keys(e.voters)) {
		e.registered.Locations = append(e.registered.Locations, e.voters[location])
	}
	merged := e.agreed
	for _, p := range e.peers {
		merged = merge(merged, p.status.Electorates)
	}
	e.setAgreed(merged)
	e.wanted = e.wantedVoters()
	if !e.settled {
		return
	}
	e.propose()
	hasList := func(s *Status) bool { return slices.EqualFunc(s.Electorates, e.agreed, Electorate.equal) }
	if len(e.agreed) > 1 && e.agreed.reaches(majority, e.consents(hasList)) {
		e.setAgreed(e.agreed[len(e.agreed)-1:])
	}
}

// merge returns the electorates of both lists, apart from those that one of them has dropped.
func merge(a, b quorum) quorum {
	if len(a) == 0 || slices.EqualFunc(a, b, Electorate.equal) {
		return b
	}
	all := slices.DeleteFunc(slices.Concat(a, b), func(e Electorate) bool {
		return e.compare(a[0]) < 0 || len(b) > 0 && e.compare(b[0]) < 0
	})
	slices.SortFunc(all, Electorate.compare)
	return slices.CompactFunc(all, Electorate.equal)
}

func (e *Election) setAgreed(q quorum) {
	if len(q) > 0 && (len(e.agreed) == 0 || !q[0].equal(e.agreed[0])) {
		e.votersChanged = e.now
	}
	if e.agreed, e.quorum = q, q; !q.hasMajorities() {
		e.quorum = append(slices.Clip(q), e.registered)
	}
}

// silentVoters lists the voters that do not reply to this node although another in their location does.
func (e *Election) silentVoters() (out []NodeID) {
	for _, voters := range e.registered.Locations {
		var last time.Time
		for _, id := range voters {
			last = latest(last, e.lastReply(id))
		}
		for _, id := range voters {
			if last.Sub(e.lastReply(id)) > Lease {
				out = append(out, id)
			}
		}
	}
	return out
}

// wantedVoters returns the registered voters, apart from those that all nodes in contact find silent. The
// rest of their location then has its whole vote, so the loss of another location is tolerated too.
func (e *Election) wantedVoters() (out Electorate) {
	if !e.registered.hasMajorities() {
		return out
	}
	mayDrop := e.quorum.reaches(majority, e.present) // removed nodes consent on both sides of a partition
	silent := func(id NodeID) bool {
		if e.agreed.hasMajorities() && !slices.Contains(slices.Concat(e.agreed[len(e.agreed)-1].Locations...), id) {
			return mayDrop && !e.present(id) // a node that has just started finds nobody silent
		}
		return mayDrop && !slices.ContainsFunc(e.members, func(m Member) bool {
			return e.present(m.ID) && !slices.Contains(e.statusOf(m.ID).Silent, id)
		})
	}
	for _, voters := range e.registered.Locations {
		if count(voters, silent) < len(voters) {
			voters = slices.DeleteFunc(slices.Clone(voters), silent)
		}
		out.Locations = append(out.Locations, voters)
	}
	return out
}

func (e *Election) propose() {
	next, list := e.wanted, slices.Clip(e.agreed)
	var last Electorate
	if len(list) > 0 {
		last = list[len(list)-1]
	}
	if next.Number = last.Number; next.equal(last) {
		return
	}
	if !list.hasMajorities() {
		list = append(list, Electorate{last.Number + 1, e.registered.Locations, true})
	}
	next.Number += 2
	list = append(list, next)
	if list.reaches(majority, e.consents(func(s *Status) bool { return s.Wanted.equal(e.wanted) })) {
		e.setAgreed(list)
	}
}

// consents returns whether a voter's status meets a condition for a change of the voters. Removed nodes
// consent, because they confirm nothing any more.
func (e *Election) consents(meets func(*Status) bool) func(NodeID) bool {
	return func(id NodeID) bool {
		if _, registered := e.member(id); registered {
			return e.present(id) && meets(e.statusOf(id))
		}
		for other, p := range e.peers { // this node may only not have learned of it yet
			if (e.present(other) || !e.seen[id]) && slices.Contains(slices.Concat(p.status.Wanted.Locations...), id) {
				return false
			}
		}
		return true
	}
}
