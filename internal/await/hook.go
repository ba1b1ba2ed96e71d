package await

import (
	"context"
	"sync/atomic"
)

// Hook is like context.AfterFunc, but allocates nothing if the context is a Notifier. It can be used once.
type Hook struct {
	Next *Hook // lets the Notifier that can cancel the work keep a list

	f      func()
	detach func() bool // nil unless context.AfterFunc is used
	ended  atomic.Bool
}

// Notifier is a context that can report its cancellation without a channel.
type Notifier interface {
	// Notify arranges for h.Fire to be called once the context is cancelled. A context that wraps
	// another one passes that to h.Attach.
	Notify(h *Hook)
}

// Start arranges for f to run in its own goroutine once ctx is cancelled.
func (h *Hook) Start(ctx context.Context, f func()) {
	h.f = f
	h.Attach(ctx)
}

// Attach makes the cancellation of ctx fire the hook.
func (h *Hook) Attach(ctx context.Context) {
	if n, ok := ctx.(Notifier); ok {
		n.Notify(h)
	} else if ctx.Done() != nil {
		h.detach = context.AfterFunc(ctx, h.Fire)
	}
}

// Fire starts the hook's function, unless it has been started or stopped.
func (h *Hook) Fire() {
	if !h.ended.Swap(true) {
		go h.f()
	}
}

// Stop reports whether it has prevented the hook's function from running.
func (h *Hook) Stop() bool {
	if h.detach != nil {
		h.detach()
	}
	return !h.ended.Swap(true)
}
