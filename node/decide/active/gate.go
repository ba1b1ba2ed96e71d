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
	// holdMargin plus the failover delay is how long requests wait for a gateway that serves them.
	holdMargin = 5 * time.Second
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
	asked       time.Time     // when a request last arrived
	gapSince    time.Time     // when the first request found no gateway; zero if there is one
	closedAt    time.Time     // when the gate last admitted requests
	cancelledAt time.Time     // when a request last ended before its backend had finished
	abortedAt   time.Time     // when the gate last began to abort requests, which is late if the process was suspended
	tickets     map[*ticket]bool
	alone       bool // see election.Result
	unfenced    bool // see liftFence
}

// ticket is a request or connection that the gate has admitted.
type ticket struct {
	mu     sync.Mutex
	fenced bool
	abort  func() // nil once it has ended or has been aborted
}

func newGate(wake func()) *gate {
	return &gate{wake: wake, holdTime: holdMargin, changed: make(chan struct{}), tickets: map[*ticket]bool{}}
}

func (g *gate) Facts() (disposition.Facts, []gateway.Peer) {
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case now.Before(g.openUntil):
		return disposition.Active, nil
	case len(g.serving) > 0:
		return disposition.Inactive | disposition.ActiveElsewhere, g.serving
	case g.gapSince.IsZero():
		g.gapSince = now
	}
	return disposition.Inactive | disposition.Switching.If(now.Sub(g.gapSince) < g.holdTime), nil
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
	if !time.Now().Before(g.openUntil) {
		return nil, false
	}
	t := &ticket{abort: abort, fenced: g.alone}
	g.tickets[t] = true
	return func(cancelled bool) { g.leave(t, cancelled) }, true
}

func (g *gate) Fence() func() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.alone {
		return nil
	}
	return g.fence
}

// fence treats data on an open connection like a new request, unless the connection is being drained.
func (g *gate) fence() error {
	for since := time.Now(); ; {
		g.noteAsked()
		g.mu.Lock()
		open := g.unfenced || time.Now().Before(g.openUntil)
		alone, draining := g.alone, time.Since(g.closedAt) < election.DrainTime
		g.mu.Unlock()
		if open || draining && !alone {
			return nil
		}
		if !alone || !g.Wait(context.Background(), since) {
			return errors.New("another location may be active")
		}
	}
}

// liftFence lets open connections continue without a lease, because the profile no longer has singleActive.
func (g *gate) liftFence() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.alone, g.unfenced = false, true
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
	g.alone, g.unfenced = r.Alone, false
	wasOpen := now.Before(g.openUntil)
	if s.open = now.Before(r.OpenUntil); wasOpen {
		g.closedAt = now
	} else if g.openUntil.After(g.closedAt) {
		g.closedAt = g.openUntil
	}
	if s.open != wasOpen || !slices.Equal(serving, g.serving) {
		close(g.changed)
		g.changed = make(chan struct{})
	}
	if g.openUntil, g.serving, g.holdTime = r.OpenUntil, serving, holdTime(now, r, delay); s.open || len(serving) > 0 {
		g.gapSince = time.Time{}
	}
	if s.busy = s.open; !s.open {
		s.busy, s.overdue = g.drain(now)
	}
	return s
}

// drain reports whether the backends of a closed gate may still have requests, and lists those to abort.
func (g *gate) drain(now time.Time) (busy bool, overdue []*ticket) {
	closedFor := now.Sub(g.closedAt)
	if closedFor >= election.DrainTime {
		overdue = slices.DeleteFunc(slices.Collect(maps.Keys(g.tickets)), func(t *ticket) bool { return g.alone && t.fenced })
	}
	if len(overdue) > 0 && g.abortedAt.Before(g.closedAt) {
		g.abortedAt = now
	}
	working := len(g.tickets) > 0 || now.Sub(g.cancelledAt) < election.AbortTime
	stopping := closedFor < election.DrainTime+election.AbortTime || now.Sub(g.abortedAt) < election.AbortTime
	return working && (g.alone || stopping), overdue
}

// holdTime returns how long requests wait for a gateway that serves them.
func holdTime(now time.Time, r *election.Result, delay time.Duration) time.Duration {
	if r.Cause == election.CauseSwitchover && now.Sub(r.Since) < election.PauseTime+holdMargin {
		return max(delay+holdMargin, election.PauseTime)
	}
	return delay + holdMargin
}

func (g *gate) noteAsked() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.asked = time.Now(); g.alone && !g.asked.Before(g.openUntil) {
		g.wake()
	}
}

func (g *gate) lastAsked() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.asked
}
