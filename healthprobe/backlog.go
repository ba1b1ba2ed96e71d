package healthprobe

import (
	"cmp"
	"net/netip"
	"time"
)

const (
	manySuspects = 8 // different probes of one server that are being confirmed
	manyLate     = 4 // late successes, of which a single slow target cannot cause more

	// This node is overloaded if a timer was recently later than lateTimer, and more than manyProbes are running.
	lateTimer  = 250 * time.Millisecond
	manyProbes = 128
)

// backlog holds the confirmations that are running for the targets of one server.
//
// Overlapping probes help if packets or requests get lost. If the first probes are waiting in a queue, they
// only make it longer, until healthy targets time out. So a server with many suspects gets a sample of the
// overlapping probes, and the way in which confirmations end shows which case it is.
type backlog struct {
	server   netip.AddrPort
	suspects map[TargetID]int // targets that share their probes have one entry
	sampled  time.Time        // when the sample last got a probe
	successes
}

// successes counts the confirmations that have found their target healthy.
type successes struct {
	overtaking int // by a probe that was quicker than an earlier one
	late       int // by the oldest probe that was running
}

// serverState is a diagnosis of why a probe has no result yet.
type serverState int

const (
	// responsive means that another probe may succeed, so all are sent.
	responsive serverState = iota
	// silent means that even the sample gets no response. A probe that is not sent is taken to time out
	// like the sample, so detection is not delayed.
	silent
	// queueing means that responses arrive late and in order. After a timeout, the target waits for
	// its next scheduled probe.
	queueing
)

// suspect is a target's entry in the backlog of its server.
type suspect struct {
	monitor *Monitor
	target  *Target
	backlog *backlog
	before  successes // when it joined
	crowded bool      // it has been one of more than manySuspects
}

// joinBacklog adds w to the backlog of its server. Names that have not been resolved yet share one.
func (m *Monitor) joinBacklog(w *watch) suspect {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := &w.target
	server := netip.AddrPortFrom(cmp.Or(t.Addr, w.last.Addr), t.Check.Port)
	b := m.backlogs[server]
	if b == nil {
		b = &backlog{server: server, suspects: map[TargetID]int{}}
		m.backlogs[server] = b
	}
	b.suspects[cmp.Or(t.Shared, t.ID)]++
	return suspect{monitor: m, target: t, backlog: b, before: b.successes}
}

func (s *suspect) leave() {
	s.monitor.mu.Lock()
	defer s.monitor.mu.Unlock()
	b, id := s.backlog, cmp.Or(s.target.Shared, s.target.ID)
	b.suspects[id]--
	if b.suspects[id] == 0 {
		delete(b.suspects, id)
	}
	if len(b.suspects) == 0 {
		delete(s.monitor.backlogs, b.server)
	}
}

// succeeded records how the confirmation has ended.
func (s *suspect) succeeded(overtaking bool) {
	s.monitor.mu.Lock()
	defer s.monitor.mu.Unlock()
	if overtaking {
		s.backlog.overtaking++
	} else {
		s.backlog.late++
	}
}

// state diagnoses the server from what has happened since s joined. The gateways' own checks get all
// their probes, because they are few and decide about whole locations.
func (s *suspect) state() serverState {
	s.monitor.mu.Lock()
	defer s.monitor.mu.Unlock()
	b := s.backlog
	s.crowded = s.crowded || len(b.suspects) > manySuspects
	switch {
	case !s.crowded, s.target.probesGateway(), b.overtaking > s.before.overtaking:
		return responsive
	case b.late-s.before.late > manyLate:
		return queueing
	}
	return silent
}

// nodeOverloaded reports whether the probe is probably waiting for this node's CPU, and not for the server.
func (s *suspect) nodeOverloaded() bool {
	m := s.monitor
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.slots) > manyProbes && time.Since(m.late) < time.Second && !s.target.probesGateway()
}

// joinSample reports whether a probe is part of the sample, which has as many as a single target would get.
func (s *suspect) joinSample() bool {
	s.monitor.mu.Lock()
	defer s.monitor.mu.Unlock()
	if time.Since(s.backlog.sampled) < s.target.Check.FastInterval {
		return false
	}
	s.backlog.sampled = time.Now()
	return true
}

// probesGateway reports whether t is a gateway's own check, or shares its probes. It is false for the
// checks that services make of the same addresses, of which there can be thousands.
func (t Target) probesGateway() bool { return t.Check.Gateway && (t.Node != "" || t.Service != "") }
