package active

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/gateway"
	"meridian/gateway/disposition"
	"meridian/node/state/election"
)

const (
	// holdMargin plus the failover delay is how long requests wait for a gateway that serves them. After a
	// shutdown, the delay begins only when the last gateway has drained and left, and a vote follows it.
	holdMargin = election.DrainTime + 3*time.Second
	// retryInterval is how often a waiting request tries again if nothing has changed.
	retryInterval = 250 * time.Millisecond
)

// gate implements gateway.Activity for one profile.
type gate struct {
	wake func() // asks for a step of the election

	mu          sync.Mutex
	openUntil   time.Time
	serving     []gateway.Peer
	holdTime    time.Duration
	changed     chan struct{} // closed when the gate opens, or serving changes
	admitted    time.Time     // when it last admitted a request
	gapSince    time.Time     // when the first request found no gateway; zero if there is one
	abortAt     time.Time     // when open requests are aborted, unless the gate is open
	cancelledAt time.Time     // when a request last ended before its backend had finished
	abortedAt   time.Time     // when the gate last began to abort requests, which is late if the process was suspended
	unleased    bool          // see election.Result
	apart       bool          // see election.Result
	doubted     bool          // a request waits for checked
	checkedAt   time.Time     // see checked
	tickets     map[*ticket]bool
}

// ticket is a request or connection that the gate has admitted.
type ticket struct {
	mu    sync.Mutex
	abort func() // nil once it has ended or has been aborted
}

func newGate(wake func()) *gate {
	return &gate{wake: wake, holdTime: holdMargin, changed: make(chan struct{}), tickets: map[*ticket]bool{}}
}

func (g *gate) Facts() (disposition.Facts, []gateway.Peer) {
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case now.Before(g.openUntil) && g.doubts(now):
		return disposition.Inactive | disposition.Switching, nil
	case now.Before(g.openUntil):
		return disposition.Active, nil
	case len(g.serving) > 0:
		return disposition.Inactive | disposition.ActiveElsewhere, g.serving
	case g.gapSince.IsZero():
		g.gapSince = now
	}
	return disposition.Inactive | disposition.Switching.If(now.Sub(g.gapSince) < g.holdTime), nil
}

// doubts reports whether a request has to wait for a call to the silent nodes. A pause in the traffic may have been
// the loss of this location's own network, during which another location took over.
func (g *gate) doubts(now time.Time) bool {
	idle := g.apart && now.Sub(g.admitted) >= election.Lease && now.Sub(g.checkedAt) >= time.Second
	if idle && !g.doubted {
		g.doubted = true
		g.wake()
	}
	return idle
}

func (g *gate) isDoubted() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.doubted
}

// checked records that the silent nodes have just been called.
func (g *gate) checked() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.doubted, g.checkedAt = false, time.Now()
	g.notify()
}

func (g *gate) notify() {
	close(g.changed)
	g.changed = make(chan struct{})
}

func (g *gate) Wait(ctx context.Context, since time.Time) bool {
	g.mu.Lock()
	changed, expired := g.changed, time.Since(since) >= g.holdTime
	g.mu.Unlock()
	if expired {
		return false
	}
	timer := time.NewTimer(retryInterval)
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func (g *gate) Enter(abort func()) (leave func(cancelled bool), ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if !now.Before(g.openUntil) || g.doubts(now) {
		return nil, false
	}
	t := &ticket{abort: abort}
	g.tickets[t], g.admitted = true, now
	return func(cancelled bool) { g.leave(t, cancelled) }, true
}

func (g *gate) Fence() func() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.unleased {
		return nil
	}
	return g.fence
}

// fence treats data on an open connection like a new request, except that it passes while the gate drains.
func (g *gate) fence() error {
	for since := time.Now(); ; {
		g.mu.Lock()
		now := time.Now()
		passes := !g.unleased || now.Before(g.abortAt) && !g.doubts(now)
		aborted := !g.abortedAt.Before(g.abortAt)
		if passes {
			g.admitted = now
		}
		g.mu.Unlock()
		if passes {
			return nil
		}
		if aborted || !g.Wait(context.Background(), since) {
			return errors.New("another location may be active")
		}
	}
}

// liftFence lets open connections continue, because the profile no longer has singleActive.
func (g *gate) liftFence() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.unleased, g.apart = false, false
}

func (g *gate) leave(t *ticket, cancelled bool) {
	t.end(false)
	g.mu.Lock()
	if delete(g.tickets, t); cancelled {
		g.cancelledAt = time.Now()
	}
	drained := len(g.tickets) == 0 && !time.Now().Before(g.openUntil)
	g.mu.Unlock()
	if drained {
		g.wake()
	}
}

// end makes sure that abort is called at most once, and never after the request has ended.
func (t *ticket) end(abort bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if abort && t.abort != nil {
		t.abort()
	}
	t.abort = nil
}

// gateState is the result of gate.set.
type gateState struct {
	open, busy bool
	overdue    []*ticket // to be aborted
}

// set applies a result of the election.
func (g *gate) set(now time.Time, r *election.Result, serving []gateway.Peer, delay time.Duration) (s gateState) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.unleased, g.apart = r.Unleased, r.Apart
	wasOpen := now.Before(g.openUntil)
	s.open = now.Before(r.OpenUntil)
	if s.open {
		g.abortAt = r.OpenUntil.Add(election.LeaseGrace)
	} else if drained := now.Add(drainTime(r)); drained.Before(g.abortAt) {
		g.abortAt = drained
	}
	if s.open != wasOpen || !slices.Equal(serving, g.serving) {
		g.notify()
	}
	g.openUntil, g.serving, g.holdTime = r.OpenUntil, serving, holdTime(now, r, delay)
	if s.open || len(serving) > 0 {
		g.gapSince = time.Time{}
	}
	if s.busy = s.open; !s.open {
		s.busy, s.overdue = g.drain(now)
	}
	return s
}

// drain reports whether the backends of a closed gate may still have requests, and lists those to abort.
func (g *gate) drain(now time.Time) (busy bool, overdue []*ticket) {
	if !now.Before(g.abortAt) {
		overdue = slices.Collect(maps.Keys(g.tickets))
	}
	if len(overdue) > 0 && g.abortedAt.Before(g.abortAt) {
		g.abortedAt = now
	}
	working := len(g.tickets) > 0 || now.Sub(g.cancelledAt) < election.AbortTime
	stopping := now.Sub(g.abortAt) < election.AbortTime || now.Sub(g.abortedAt) < election.AbortTime
	return working && stopping, overdue
}

// drainTime returns how long open requests may continue at a closed gate.
func drainTime(r *election.Result) time.Duration {
	if r.DeposedHere {
		return 0
	}
	return election.DrainTime
}

// holdTime returns how long requests wait for a gateway that serves them.
func holdTime(now time.Time, r *election.Result, delay time.Duration) time.Duration {
	// A switchover that a primaryCheck completes has CausePrimary. Its requests are still waiting then.
	paused := r.Switchover.To != "" || r.Cause == election.CauseSwitchover || r.Cause == election.CausePrimary
	if paused && now.Sub(r.Since) < election.PauseTime+holdMargin {
		return max(delay+holdMargin, election.PauseTime)
	}
	return delay + holdMargin
}

func (g *gate) lastAdmitted() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.admitted
}
