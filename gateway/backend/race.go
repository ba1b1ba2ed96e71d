package backend

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"meridian/internal/await"
)

// race is the context of a first attempt. It starts a second one if that stalls, and ends if the second wins.
type race struct {
	context.Context //nolint:containedctx // the parent
	first           firstAttempt
	cancelable      atomic.Pointer[cancelableContext] // nil until it is needed

	mu     sync.Mutex
	timer  *time.Timer    // nil until a transport waits
	hook   *await.Hook    // of the latest transport that has called Notify
	second *secondAttempt // nil unless it has begun
	over   bool           // the first attempt has ended
	lost   atomic.Bool    // the second attempt has succeeded before that
}

type cancelableContext struct {
	context.Context //nolint:containedctx // implements the race
	cancel          func()
}

func (r *race) current() context.Context {
	if c := r.cancelable.Load(); c != nil {
		return c.Context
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
	if !r.over {
		r.startTimer()
		r.makeCancelable()
	}
	return r.current().Done()
}

// Notify implements await.Notifier.
func (r *race) Notify(h *await.Hook) {
	h.Attach(r.Context)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hook = h; r.lost.Load() {
		h.Fire()
	}
	r.startTimer()
}

// startTimer starts waiting for a stall. The caller holds mu.
func (r *race) startTimer() {
	if r.timer == nil && !r.over {
		r.timer = time.AfterFunc(r.first.repeater.StallAfter(), r.stalled)
	}
}

// makeCancelable returns the function that cancels the first attempt. The caller holds mu.
func (r *race) makeCancelable() (cancel func()) {
	if r.cancelable.Load() == nil {
		ctx, cancel := context.WithCancel(r.Context) // the parent ends with the request
		r.cancelable.Store(&cancelableContext{ctx, cancel})
	}
	return r.cancelable.Load().cancel
}

func (r *race) stalled() {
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
	defer r.mu.Unlock()
	if r.over || s.Response == nil {
		return
	}
	r.lost.Store(true)
	cancel := r.makeCancelable()
	cancel()
	if r.hook != nil {
		r.hook.Fire()
	}
}

// finish is called when the first attempt has ended. It returns the second, which may still be running, or nil.
func (r *race) finish() *secondAttempt {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.timer != nil {
		r.timer.Stop()
	}
	r.over = true
	return r.second
}

// isLost reports whether the first attempt is being cancelled. r may be nil.
func (r *race) isLost() bool { return r != nil && r.lost.Load() }
