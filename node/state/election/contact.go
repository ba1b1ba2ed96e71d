package election

import (
	"slices"
	"time"

	"meridian/routing"
)

// minSilence is how long a node must have sent nothing to count as silent. Nodes call each other every second.
const minSilence = 2 * time.Second

// NodeID identifies a node.
type NodeID string

// Member describes a registered node.
type Member struct {
	ID         NodeID
	Name       string
	Location   routing.LocationName
	Gateway    bool
	NameServer bool
	MayVote    bool

	Alive    bool // gossip has news of it
	Left     bool // it has shut down
	Replaced bool // it is out of contact, and another node has taken its name
}

// peer is what this node knows about another.
type peer struct {
	member  Member
	listed  time.Time // when it was last a member
	status  Status
	heard   time.Time // when it last sent a status
	running time.Time // when any node last had news of it
	called  bool      // a call has ended
	replied time.Time // when the latest call that it answered was sent
}

// Reply is the response to a call with a Status.
type Reply struct {
	Status *Status
	// Lease is the rest of the node's lease. It is valid for the State in Status, and for every later one.
	Lease time.Duration
}

func (e *Election) peer(id NodeID) *peer {
	if e.peers[id] == nil {
		e.peers[id] = &peer{listed: e.now, running: e.started}
	}
	return e.peers[id]
}

// Receive records the status with which another node has called.
func (e *Election) Receive(now time.Time, from NodeID, s *Status) {
	p := e.peer(from)
	p.heard = now
	if !s.Started.Equal(p.status.Started) || s.Sequence > p.status.Sequence {
		p.status = *s
		e.adopt(s)
	}
}

// Called records the result of a call, whose reply has no status if it has failed.
func (e *Election) Called(to NodeID, sent, now time.Time, r Reply) {
	p := e.peer(to)
	p.called = true
	if r.Status == nil {
		return
	}
	e.Receive(now, to, r.Status)
	p.replied = sent
	if r.Lease > 0 && r.Status.Group == e.state.Group {
		e.leaseUntil = latest(e.leaseUntil, sent.Add(min(r.Lease, Lease)))
	}
}

func (e *Election) setMembers(all []Member) {
	e.members, e.replaced = nil, nil
	for _, m := range all {
		if m.Replaced {
			e.replaced = append(e.replaced, m)
		} else {
			e.members = append(e.members, m)
		}
	}
	if !slices.ContainsFunc(e.members, func(m Member) bool { return m.ID == e.self.ID }) {
		e.members = append(e.members, e.self)
	}
	for _, m := range e.members {
		p := e.peer(m.ID)
		p.member, p.listed = m, e.now
		if m.Alive || e.heardByAny(m.ID) {
			p.running = e.now
		}
	}
	for id, p := range e.peers {
		if e.now.Sub(latest(p.listed, p.heard)) > stopTime {
			delete(e.peers, id)
		}
	}
	e.settled = e.settled || !e.anyMember(func(m Member) bool { return m.ID != e.self.ID && !e.peer(m.ID).called })
}

// Settled reports whether every other node has been asked for its State since the start.
func (e *Election) Settled() bool { return e.settled }

func (e *Election) anyMember(meets func(Member) bool) bool {
	return slices.ContainsFunc(e.members, meets)
}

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

func (e *Election) heardWithin(id NodeID, d time.Duration) bool {
	return id == e.self.ID || e.now.Sub(e.peer(id).heard) < d
}

// present reports whether a node is this one, or is in contact.
func (e *Election) present(id NodeID) bool { return e.heardWithin(id, Lease) }

// responds is like present, but only replies count. Other nodes' calls may have been queued for a long time.
func (e *Election) responds(id NodeID) bool {
	return id == e.self.ID || e.now.Sub(e.peer(id).replied) < Lease
}

// heardByAny reports whether this node, or another that it hears, has just heard from a node.
func (e *Election) heardByAny(id NodeID) bool {
	return e.heardWithin(id, minSilence) || e.anyMember(func(m Member) bool {
		return m.ID != e.self.ID && e.heardWithin(m.ID, minSilence) && slices.Contains(e.peer(m.ID).status.Hears, id)
	})
}

// isSilent reports whether no node hears from any gateway of a location.
func (e *Election) isSilent(location routing.LocationName) bool {
	return !e.anyMember(func(m Member) bool { return m.Gateway && m.Location == location && e.heardByAny(m.ID) })
}

// anyGateway reports whether a gateway of a location is in contact, and its status meets a condition.
func (e *Election) anyGateway(location routing.LocationName, meets func(*Status) bool) bool {
	return e.anyMember(func(m Member) bool {
		return m.Gateway && m.Location == location && e.present(m.ID) && meets(e.statusOf(m.ID))
	})
}

func (e *Election) inContact(location routing.LocationName) bool {
	return e.anyGateway(location, func(*Status) bool { return true })
}

// lastHeard returns when any node of a location was last in contact.
func (e *Election) lastHeard(location routing.LocationName) (heard time.Time) {
	for _, m := range e.members {
		switch {
		case m.Location != location:
		case m.ID == e.self.ID:
			return e.now
		default:
			heard = latest(heard, e.peer(m.ID).heard)
		}
	}
	return heard
}

// blockers lists the names of the gateways that meet a condition. It includes those that have just been removed
// from the cluster, because they may still serve.
func (e *Election) blockers(meets func(*peer) bool) (names []string) {
	for _, other := range e.peers {
		if m := other.member; m.Gateway && (!m.Left || e.present(m.ID)) && meets(other) {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return names
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
