package election

import (
	"cmp"
	"time"

	"meridian/routing"
)

const (
	// A node that does not respond is taken to be gone, rather than this one to be cut off, once calls
	// have failed for minSilence although traffic arrived before each. That is longer than one call, which
	// may fail on a connection that an outage has broken.
	minSilence = 2500 * time.Millisecond
	// maxRoundTrip is how long before an outage a call can have been sent that fails because of it.
	maxRoundTrip = 750 * time.Millisecond
	// maxStartup is how long to wait for a starting node, which may know that this location was replaced.
	maxStartup = 4 * time.Second
	// dialMargin is how long a new connection may take beyond its round trips.
	dialMargin = 150 * time.Millisecond
	// publicMemory is how long public traffic shows that a node usually has some. Traffic from private
	// addresses then proves nothing, because it continues in a region that is cut off.
	publicMemory = 10 * time.Minute
)

// Arrivals says when traffic last arrived at this node. Its own probes do not count.
type Arrivals struct {
	Public  time.Time // anything from a public address
	Query   time.Time // a DNS query from any other machine
	Request time.Time // a request for a profile with singleActive
}

// Call describes a call of another node that has ended.
type Call struct {
	To          NodeID
	Sent, Ended time.Time
	Arrivals    Arrivals // when it was sent
	Reply       *Status  // nil if the call has failed
	Refused     bool     // the node's machine has refused the connection
	Declined    bool     // the node returned an error, because it is starting
	NoHandshake bool     // the connection was accepted, but the node did not complete the handshake
}

// peer is what this node knows about another.
type peer struct {
	status  Status
	heard   time.Time // when it last sent a status
	known   time.Time // when this node learned of it
	called  bool      // a call has ended
	replied time.Time // when the latest call that it answered was sent

	roundTrip time.Duration                 // of its fastest call
	confirmed map[routing.ProfileName]Saved // its latest reply

	silence       silence // is enough to continue to serve
	publicSilence silence // is needed to take over
	hang          silence // calls with NoHandshake
}

// silence is a run of calls that have failed although this node's network worked.
type silence struct {
	since, until time.Time

	firstFailure time.Time // when the first call that failed was sent, with or without traffic
	outlasted    bool      // traffic has arrived after that, so it has not ended together with the contact
}

func (s *silence) add(c *Call, arrival time.Time) {
	if s.firstFailure.IsZero() {
		s.firstFailure = c.Sent
	}
	switch {
	case c.Refused, c.Declined:
		s.since, s.until, s.outlasted = c.Ended.Add(-minSilence), c.Ended, true
	case c.Reply != nil:
		*s = silence{}
	case c.Sent.Sub(arrival) < Lease:
		if c.Sent.Sub(s.until) > Lease {
			s.since = c.Sent
		}
		s.until, s.outlasted = c.Ended, s.outlasted || arrival.Sub(s.firstFailure) > maxRoundTrip
	}
}

// shownAt returns when the silence was last seen, if it has lasted long enough, and otherwise the zero time.
func (s silence) shownAt() time.Time {
	if !s.outlasted || s.until.Sub(s.since) < minSilence {
		return time.Time{}
	}
	return s.until
}

func (e *Election) peer(id NodeID) *peer {
	if e.peers[id] == nil {
		e.peers[id] = &peer{known: latest(e.now, e.started)}
	}
	return e.peers[id]
}

// Receive records the status with which another node has called.
func (e *Election) Receive(now time.Time, from NodeID, s *Status) {
	p := e.peer(from)
	if p.heard = now; !s.Started.Equal(p.status.Started) || s.Sequence > p.status.Sequence {
		p.status = *s
	}
}

// Heard returns the latest status of another node, which must not be modified.
func (e *Election) Heard(from NodeID) *Status { return &e.peer(from).status }

// Called records the result of a call.
func (e *Election) Called(c *Call) {
	p := e.peer(c.To)
	public := c.Arrivals.Public
	if public.IsZero() || p.heard.Sub(public) > publicMemory {
		public = latest(c.Arrivals.Query, c.Arrivals.Request)
	}
	p.called = true
	if e.awaitsStartup(c) {
		return
	}
	p.silence.add(c, latest(c.Arrivals.Public, c.Arrivals.Request))
	p.publicSilence.add(c, public)
	if c.NoHandshake {
		p.hang.add(c, c.Sent)
	} else {
		p.hang = silence{}
	}
	if c.Reply == nil {
		return
	}
	if took := max(c.Ended.Sub(c.Sent), 1); p.roundTrip == 0 || took < p.roundTrip {
		p.roundTrip = took
	}
	e.Receive(c.Ended, c.To, c.Reply)
	p.replied, p.confirmed = c.Sent, map[routing.ProfileName]Saved{}
	for name, s := range c.Reply.Profiles {
		p.confirmed[name] = s.Saved
	}
}

// awaitsStartup reports whether to wait for a node that has declined a call. There is no need to if this
// node has recently checked that it was not replaced. All nodes share one time limit.
func (e *Election) awaitsStartup(c *Call) bool {
	if c.Ended.Sub(e.checkedOthers()) < Lease {
		e.startupEnd = time.Time{}
	} else if c.Declined && e.startupEnd.IsZero() {
		e.startupEnd = c.Ended.Add(maxStartup)
	}
	return c.Declined && c.Ended.Before(e.startupEnd)
}

// present reports whether a node is this one, or is in contact.
func (e *Election) present(id NodeID) bool {
	return id == e.self.ID || e.now.Sub(e.peer(id).heard) < Lease
}

// responds reports whether a node is this one, or has replied within some time, or is newer than that.
func (e *Election) responds(id NodeID, within time.Duration) bool {
	return e.now.Sub(e.lastReply(id)) < within
}

func (e *Election) lastReply(id NodeID) time.Time {
	if id == e.self.ID {
		return e.now
	}
	return latest(e.peer(id).replied, e.peer(id).known)
}

// gone reports whether a node is silent, and there is good evidence that this one is not cut off.
func (e *Election) gone(id NodeID) bool {
	return e.now.Sub(e.peer(id).publicSilence.shownAt()) < Lease
}

// checkedOthers returns when this node last made sure that the other location has not taken over, or
// cannot be asked. A node that was cut off must do that before it serves again.
func (e *Election) checkedOthers() time.Time {
	var replied time.Time
	silent := e.now
	for _, m := range e.members {
		if p := e.peer(m.ID); m.Location != e.self.Location && (m.Gateway || m.Voter) {
			replied = latest(replied, p.replied)
			if at := p.silence.shownAt(); at.Before(silent) {
				silent = at
			}
		}
	}
	return latest(latest(replied, silent), e.unreachable)
}

// Successor is a node that would know if this one had been replaced.
type Successor struct {
	ID NodeID
	// Hung is true if its kernel or load balancer has been accepting connections on which it does not respond.
	Hung bool
}

// Successors lists the nodes to ask, and returns how long a new connection to them may take.
// There are none until their calls have had time to fail.
func (e *Election) Successors() (all []Successor, timeout time.Duration) {
	for _, m := range e.members {
		if p := e.peer(m.ID); m.Location != e.self.Location && (m.Gateway || m.Voter) {
			if e.present(m.ID) || e.now.Sub(p.known) < minSilence {
				return nil, 0
			}
			all = append(all, Successor{ID: m.ID, Hung: e.now.Sub(p.hang.shownAt()) < Lease})
			timeout = max(timeout, dialMargin+3*cmp.Or(p.roundTrip, dialMargin))
		}
	}
	return all, timeout
}

// Unreachable records that none of the Successors responded at a time when a request had just arrived.
// Without traffic, failed calls do not show which side is cut off.
func (e *Election) Unreachable(at time.Time) { e.unreachable = at }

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

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
