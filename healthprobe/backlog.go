package healthprobe

import (
	"cmp"
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const (
	manySuspects = 8 // different probes of one server that are being confirmed
	manyLate     = 4 // late successes that are not yet a sign of a queue

	// A server that both loses probes and responds more slowly than this probably has a full queue.
	promptResponse = time.Second

	// This node is overloaded if a timer was recently later than lateTimer, and more than manyProbes are running.
	lateTimer  = 250 * time.Millisecond
	manyProbes = 128

	// This node is starved from this strain on. The maximum limits how long that outlasts the cause.
	starvedStrain, maxStrain = 6, 16
)

// congestion limits the probes while a server or this node is overloaded.
type congestion struct {
	slots  chan struct{} // semaphore for in-flight probes
	strain atomic.Int64  // rises with each second in which this process is slow, and falls with the others

	mu       *sync.Mutex                 // Monitor.mu, which guards all below
	backlogs map[netip.AddrPort]*backlog // by server
	late     time.Time                   // when a timer last exceeded lateTimer
}

// enter waits until the concurrency limit allows another probe.
func (c *congestion) enter(ctx context.Context) bool {
	select {
	case c.slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// tick updates the strain once a second, given the delay of that timer. The lock is held.
func (c *congestion) tick(now time.Time, delay time.Duration, slow bool) {
	step := int64(-1)
	if delay > lateTimer || now.Sub(c.late) < beatEvery {
		step = 2
	} else if slow {
		step = 1
	}
	c.strain.Store(min(max(c.strain.Load()+step, 0), maxStrain))
}

// starved reports whether this process has been slow for several seconds. It then sends only the scheduled
// probes, because every target looks suspect to it, and more probes would slow it down further.
func (c *congestion) starved() bool { return c.strain.Load() >= starvedStrain }

// backlog holds the confirmations that are running for the targets of one server.
//
// Overlapping probes help if packets or requests get lost. If the first probes are waiting in a queue, they
// only make it longer, until healthy targets time out. So a server with many suspects gets only a sample of
// the overlapping probes, until a probe overtakes an earlier one and so shows that there is no queue.
// A full queue drops probes, so once some are lost, only a prompt response shows that.
type backlog struct {
	server   netip.AddrPort
	suspects map[TargetID]int // targets that share their probes have one entry
	sampled  time.Time        // when the sample last got a probe
	newest   time.Time        // the latest start of a probe that has succeeded, for any target

	cleared     int // suspects that have turned out to be healthy
	lastCleared time.Time
	lossy       bool // a probe of one of them was lost although the server was responding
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
	congestion *congestion
	target     *Target
	backlog    *backlog
	began      time.Time // start of its first probe
	cleared    int       // of the backlog, when it joined
	crowded    bool      // it has been one of more than manySuspects
}

// server identifies the backlog of w. Names that have not been resolved yet share one. The lock is held.
func (w *watch) server() netip.AddrPort {
	return netip.AddrPortFrom(cmp.Or(w.target.Addr, w.last.Addr), w.target.Check.Port)
}

// noteSuccess records the last result of w in its server's backlog. A gateway answers its own check without
// the servers behind it, so that says nothing about their queue. The lock is held.
func (c *congestion) noteSuccess(w *watch) {
	b := c.backlogs[w.server()]
	if b == nil || b.lossy && w.last.Phases.Total > promptResponse {
		return
	}
	if w.last.OK() && w.last.At.After(b.newest) && !w.target.probesGateway() {
		b.newest = w.last.At
	}
}

// joinBacklog adds w to the backlog of its server.
func (c *congestion) joinBacklog(w *watch, began time.Time) suspect {
	c.mu.Lock()
	defer c.mu.Unlock()
	t, server := &w.target, w.server()
	b := c.backlogs[server]
	if b == nil {
		b = &backlog{server: server, suspects: map[TargetID]int{}}
		c.backlogs[server] = b
	}
	b.suspects[cmp.Or(t.Shared, t.ID)]++
	return suspect{congestion: c, target: t, backlog: b, began: began, cleared: b.cleared}
}

func (s *suspect) leave() {
	s.congestion.mu.Lock()
	defer s.congestion.mu.Unlock()
	b, id := s.backlog, cmp.Or(s.target.Shared, s.target.ID)
	b.suspects[id]--
	if b.suspects[id] == 0 {
		delete(b.suspects, id)
	}
	if len(b.suspects) == 0 {
		delete(s.congestion.backlogs, b.server)
	}
}

// clear records that the target has turned out to be healthy.
func (s *suspect) clear(a *attempt) {
	s.congestion.mu.Lock()
	defer s.congestion.mu.Unlock()
	b := s.backlog
	b.lossy = b.lossy || a.repeated && s.cleared > 0
	b.cleared++
	b.lastCleared = time.Now()
}

// state diagnoses the server from what has happened since the first probe of s began.
func (s *suspect) state() serverState {
	s.congestion.mu.Lock()
	defer s.congestion.mu.Unlock()
	b, fast := s.backlog, s.target.Check.FastInterval
	s.crowded = s.crowded || len(b.suspects) > manySuspects
	overtaken := b.newest.Sub(s.began) >= fast
	switch {
	case !s.crowded, s.target.probesGateway(), overtaken:
		return responsive
	case b.cleared-s.cleared > manyLate && time.Since(b.lastCleared) < 2*fast:
		return queueing
	}
	return silent
}

// respondedSince reports whether another suspect of the server has been found healthy.
func (s *suspect) respondedSince(t time.Time) bool {
	s.congestion.mu.Lock()
	defer s.congestion.mu.Unlock()
	return s.backlog.lastCleared.After(t)
}

// nodeOverloaded reports whether the probe is probably waiting for this node's CPU, and not for the server.
func (s *suspect) nodeOverloaded() bool {
	c := s.congestion
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.slots) > manyProbes && time.Since(c.late) < time.Second && !s.target.probesGateway()
}

// joinSample reports whether a probe is part of the sample, which has as many as a single target would get.
func (s *suspect) joinSample() bool {
	s.congestion.mu.Lock()
	defer s.congestion.mu.Unlock()
	if time.Since(s.backlog.sampled) < s.target.Check.FastInterval {
		return false
	}
	s.backlog.sampled = time.Now()
	return true
}

// probesGateway reports whether t is a gateway's own check, or shares its probes. It is false for the
// checks that services make of the same addresses, of which there can be thousands.
// The gateways' own probes are never limited, because they are few and decide about whole locations.
func (t Target) probesGateway() bool { return t.Check.Gateway && (t.Node != "" || t.Service != "") }
