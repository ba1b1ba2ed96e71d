package backend

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// race is the context of a first attempt. It starts a second one if that stalls, and ends if the second wins.
// A transport that waits for long has to call Done, so prompt responses need neither a timer nor a channel.
type race struct {
	context.Context //nolint:containedctx // the parent
	first           firstAttempt
	waiting         atomic.Pointer[raceWait] // nil until Done is called

	mu     sync.Mutex
	second *secondAttempt // nil unless it has begun
	over   bool           // the first attempt has ended
	lost   atomic.Bool    // the second attempt has succeeded before that
}

type raceWait struct {
	context.Context //nolint:containedctx // implements the race
	timer           *time.Timer
}

func (r *race) current() context.Context {
	if w := r.waiting.Load(); w != nil {
		return w.Context
	}
	return r.Context
}

// Err implements context.Context.
func (r *race) Err() error { return r.current().Err() }

// Value implements context.Context.
func (r *race) Value(key any) any { return r.current().Value(key) }

// Done implements context.Context.
func (r *race) Done() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.over && r.waiting.Load() == nil {
		ctx, cancel := context.WithCancel(r.Context) // the parent ends with the request
		r.waiting.Store(&raceWait{ctx, time.AfterFunc(r.first.repeater.StallAfter(), func() { r.stalled(cancel) })})
	}
	return r.current().Done()
}

func (r *race) stalled(cancelFirst func()) {
	r.mu.Lock()
	if !r.over {
		r.second = r.first.repeat(true)
	}
	s := r.second
	r.mu.Unlock()
	if s == nil {
		return
	}
	s.run()
	r.mu.Lock()
	won := !r.over && s.Response != nil
	r.lost.Store(won)
	r.mu.Unlock()
	if won {
		cancelFirst()
	}
}

// finish is called when the first attempt has ended. It returns the second, which may still be running, or nil.
func (r *race) finish() *secondAttempt {
	r.mu.Lock()
	defer r.mu.Unlock()
	if w := r.waiting.Load(); w != nil {
		w.timer.Stop()
	}
	r.over = true
	return r.second
}

// isLost reports whether the first attempt is being cancelled. r may be nil.
func (r *race) isLost() bool { return r != nil && r.lost.Load() }
