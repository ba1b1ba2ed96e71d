package tunnel

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"
)

// Options describes a tunnel.
type Options struct {
	Client, Backend io.ReadWriteCloser
	WebSocket       bool
	HalfOpen        time.Duration // how long one direction may outlast the other
	Evicted         func() string // returns why the client must be disconnected, or ""; may be nil
}

// Result describes a tunnel that has ended.
type Result struct {
	Received, Sent int64  // bytes from and to the client
	Evicted        string // why it was evicted, or ""
}

// Set holds the open tunnels. The zero value is ready to use.
type Set struct {
	mu      sync.Mutex
	open    map[*tunnel]struct{}
	running sync.WaitGroup // counts the tunnels in open
	closed  bool

	evictionTimer *time.Timer // nil unless a call to evict is scheduled or running
}

// Run copies data in both directions until both have ended or ctx is done.
func (s *Set) Run(ctx context.Context, o Options) Result {
	t := &tunnel{Options: o}
	t.down = direction{to: o.Client, from: o.Backend, framed: o.WebSocket}
	t.up = direction{to: o.Backend, from: o.Client, framed: o.WebSocket, masked: true}
	if !s.add(t) { // Drain has closed all tunnels since the upgrade began
		_ = errors.Join(t.down.requestClose(), t.up.requestClose())
		return Result{}
	}
	defer s.remove(t)
	defer context.AfterFunc(ctx, t.close)()
	var up sync.WaitGroup
	up.Go(func() { t.run(&t.up) })
	t.run(&t.down)
	up.Wait()
	t.close()
	return Result{Received: t.up.bytes, Sent: t.down.bytes, Evicted: *cmp.Or(t.evicted.Load(), new(""))}
}

// add adds a tunnel. It returns false if Drain has been called.
func (s *Set) add(t *tunnel) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	if s.open == nil {
		s.open = map[*tunnel]struct{}{}
	}
	s.open[t] = struct{}{}
	s.running.Add(1)
	s.scheduleEviction()
	return true
}

func (s *Set) remove(t *tunnel) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, t)
	s.scheduleEviction()
	s.running.Done()
}

// Drain shuts down all tunnels and closes those that remain after Grace. Once ctx is
// done, they get only shortGrace.
func (s *Set) Drain(ctx context.Context) {
	s.mu.Lock()
	s.closed = true
	open := slices.Collect(maps.Keys(s.open))
	s.mu.Unlock()
	var leaving sync.WaitGroup
	for _, t := range open {
		leaving.Go(func() { t.shutdown() })
	}
	empty, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		s.running.Wait()
	}()
	select {
	case <-empty.Done():
	case <-ctx.Done():
		select {
		case <-empty.Done():
		case <-time.After(shortGrace):
			for _, t := range open {
				t.close()
			}
		}
	}
	leaving.Wait()
}

// Grace is how long both ends of a WebSocket may take for the closing
// handshake.
const Grace = 2 * time.Second

// shortGrace replaces Grace once the shutdown deadline has passed.
const shortGrace = 500 * time.Millisecond

// evictable is implemented by the body of a 101 response whose backend can be taken out
// of service.
type evictable interface {
	// Evicted returns why the tunnel must be closed now, or "" if it may stay open.
	Evicted(now time.Time) string
}

// evictionInterval is the time between two checks of the open tunnels.
const evictionInterval = time.Second

// scheduleEviction arranges the next check if any tunnel is open, and cancels it
// otherwise. The caller holds mu.
func (s *Set) scheduleEviction() {
	switch {
	case s.evictionTimer == nil && len(s.open) > 0:
		s.evictionTimer = time.AfterFunc(evictionInterval, s.evict)
	case s.evictionTimer != nil && len(s.open) == 0 && s.evictionTimer.Stop():
		s.evictionTimer = nil
	}
}

// evict shuts down the tunnels that must not stay open any longer. Only one call runs at a
// time.
func (s *Set) evict() {
	s.mu.Lock()
	var candidates []*tunnel
	for t := range s.open {
		if t.evicted.Load() == nil {
			candidates = append(candidates, t)
		}
	}
	s.mu.Unlock()
	now := time.Now()
	for _, t := range candidates {
		if why := t.evictionReason(now); why != "" {
			t.evicted.Store(&why)
			go t.shutdown() // it may block on a dead backend, until the tunnel is closed after Grace
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.evictionTimer = nil
	s.scheduleEviction()
}

// evictionReason returns why the tunnel must be closed now, or "" if it may stay open.
func (t *tunnel) evictionReason(now time.Time) string {
	if t.Evicted != nil {
		if why := t.Evicted(); why != "" {
			return why
		}
	}
	if backend, ok := t.Backend.(evictable); ok {
		return backend.Evicted(now)
	}
	return ""
}
