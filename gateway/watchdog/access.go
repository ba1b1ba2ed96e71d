package watchdog

import (
	"sync"
	"sync/atomic"
	"time"
)

// accessInterval is the time between two checks.
const accessInterval = time.Second

// Access ends a streamed response or a gRPC call when its client loses access. Tunnels
// are checked by package tunnel instead.
// A gRPC call ends with UNAUTHENTICATED, and a response without Content-Length is aborted.
type Access struct {
	Allowed func() bool
	revoked atomic.Bool

	mu    sync.Mutex
	timer *time.Timer // nil unless the watch is running
}

// Start checks the access periodically. It calls abort at most once, and never after Stop.
func (w *Access) Start(abort func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(accessInterval, func() {
		allowed := w.Allowed()
		w.mu.Lock()
		defer w.mu.Unlock()
		switch {
		case w.timer == nil:
		case allowed:
			w.timer.Reset(accessInterval)
		default:
			w.revoked.Store(true)
			abort()
		}
	})
}

// Stop ends the checks. w may be nil.
func (w *Access) Stop() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}

// Revoked reports whether the request was aborted. w may be nil.
func (w *Access) Revoked() bool { return w != nil && w.revoked.Load() }
