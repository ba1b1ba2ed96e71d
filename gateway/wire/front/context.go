package front

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"meridian/internal/await"
)

// watchDelay is the time from a sign of a disconnect until the connection is read. A client that
// half-closes its connection after its request still gets a prompt response.
const watchDelay = 25 * time.Millisecond

// requestContext is the context of a request. It is cancelled when the handler returns,
// the client disconnects or the server is closed.
//
// Disconnects are detected while something waits for the context, once the request body has been
// read. The server's poller reports a sign of one, and a read in the background confirms it.
// Without a poller, that read always happens.
type requestContext struct {
	conn      *conn
	cancelled atomic.Bool
	standard  atomic.Pointer[standardContext] // nil until Done is called

	mu          sync.Mutex
	hooks       *await.Hook
	awaited     bool     // Done or Notify has been called
	bodyPending bool     // the request body has not been read to its end
	watcher     *watcher // nil until there is a sign of a disconnect
}

// standardContext provides the channel of a requestContext, and lets package context attach
// children without a goroutine.
type standardContext struct {
	context.Context //nolint:containedctx // implements the requestContext
	cancel          context.CancelFunc
}

// watcher is the state of the read in the background.
type watcher struct {
	timer   *time.Timer   // starts watch
	stopped chan struct{} // closed when watch has returned; nil if it has not started
	next    [1]byte       // the first byte of the next request, if watch has read it
	n       int           // number of bytes in next
}

// Deadline implements context.Context.
func (*requestContext) Deadline() (time.Time, bool) { return time.Time{}, false }

// Err implements context.Context.
func (r *requestContext) Err() error {
	if !r.cancelled.Load() {
		return nil
	}
	if s := r.standard.Load(); s != nil {
		s.cancel() // the channel must be closed before Err reports an error
	}
	return context.Canceled
}

// Value implements context.Context.
func (r *requestContext) Value(key any) any {
	if v := r.conn.values.Value(key); v != nil {
		return v
	}
	if s := r.standard.Load(); s != nil {
		return s.Value(key)
	}
	return nil
}

// Done implements context.Context.
func (r *requestContext) Done() <-chan struct{} {
	if s := r.standard.Load(); s != nil {
		return s.Done()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.standard.Load() == nil {
		inner, cancel := context.WithCancel(context.Background())
		r.standard.Store(&standardContext{inner, cancel})
		if r.cancelled.Load() {
			cancel()
		}
		r.awaited = true
		r.detectDisconnect()
	}
	return r.standard.Load().Done()
}

// Notify implements await.Notifier.
func (r *requestContext) Notify(h *await.Hook) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cancelled.Load() {
		h.Fire()
		return
	}
	h.Next, r.hooks, r.awaited = r.hooks, h, true
	r.detectDisconnect()
}

func (r *requestContext) cancel() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cancelled.Store(true)
	if s := r.standard.Load(); s != nil {
		s.cancel() // first, so that a hook's owner finds child contexts cancelled
	}
	for ; r.hooks != nil; r.hooks = r.hooks.Next {
		r.hooks.Fire()
	}
}

// bodyDone records that the request body has been read, so the connection can be
// watched.
func (r *requestContext) bodyDone() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bodyPending = false
	r.detectDisconnect()
}

// needsWatcher reports whether a sign of a disconnect would start a watcher. The caller holds mu.
func (r *requestContext) needsWatcher() bool {
	return r.awaited && !r.bodyPending && r.watcher == nil && !r.cancelled.Load()
}

// detectDisconnect makes sure that a disconnect will be noticed, if that is needed. The caller holds mu.
func (r *requestContext) detectDisconnect() {
	if r.needsWatcher() && !r.conn.pollForHangUp() {
		r.watcher = &watcher{timer: time.AfterFunc(watchDelay, r.watch)}
	}
}

// hungUp handles a sign of a disconnect.
func (r *requestContext) hungUp() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.needsWatcher() {
		r.watcher = &watcher{timer: time.AfterFunc(watchDelay, r.watch)}
	}
}

// watch cancels the context if the client disconnects before it sends anything else.
// A half-close counts as a disconnect, because TCP does not show the difference.
func (r *requestContext) watch() {
	r.mu.Lock()
	w := r.watcher
	if r.cancelled.Load() {
		r.mu.Unlock()
		return
	}
	w.stopped = make(chan struct{})
	defer close(w.stopped)
	err := r.conn.setReadDeadline(time.Time{})
	r.mu.Unlock()
	if err == nil {
		w.n, err = r.conn.nc.Read(w.next[:])
	}
	if w.n == 0 && !isTimeout(err) {
		r.cancel()
	}
}

// stopWatching ends the background read, and puts what it has read into the
// connection's buffer. The context must have been cancelled.
func (r *requestContext) stopWatching() {
	r.mu.Lock()
	w := r.watcher
	r.mu.Unlock()
	if w == nil || w.timer.Stop() || w.stopped == nil { // watch sets stopped only before the cancellation
		return
	}
	_ = r.conn.setReadDeadline(longAgo()) // if the connection is closed, the read has failed already
	<-w.stopped
	in := r.conn.in
	in.w += copy(in.space(), w.next[:w.n]) // there is room, because this request's head has been consumed
}
