package front

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// watchDelay is the time from the first call of Done until the connection is watched.
// Most requests have ended by then.
const watchDelay = 10 * time.Millisecond

// requestContext is the context of a request. It is cancelled when the handler returns,
// the client disconnects or the server is closed.
//
// A disconnect can be detected only by a read in the background. That read starts after
// Done has been called and the request body has been read.
type requestContext struct {
	conn      *conn
	cancelled atomic.Bool
	waiters   atomic.Pointer[waiters] // nil until Done is called

	mu          sync.Mutex
	bodyPending bool // the request body has not been read to its end
}

// waiters is the part of a requestContext that is needed only if something waits for
// it.
type waiters struct {
	done    func() <-chan struct{}
	value   func(key any) any // lets package context attach children without a goroutine
	cancel  context.CancelFunc
	timer   *time.Timer   // starts watch; nil while the request body is pending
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
	if w := r.waiters.Load(); w != nil {
		w.cancel() // the channel must be closed before Err reports an error
	}
	return context.Canceled
}

// Value implements context.Context.
func (r *requestContext) Value(key any) any {
	if v := r.conn.values.Value(key); v != nil {
		return v
	}
	if w := r.waiters.Load(); w != nil {
		return w.value(key)
	}
	return nil
}

// Done implements context.Context.
func (r *requestContext) Done() <-chan struct{} {
	if w := r.waiters.Load(); w != nil {
		return w.done()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waiters.Load() == nil {
		inner, cancel := context.WithCancel(context.Background())
		r.waiters.Store(&waiters{done: inner.Done, value: inner.Value, cancel: cancel})
		if r.cancelled.Load() {
			cancel()
		}
		r.scheduleWatch()
	}
	return r.waiters.Load().done()
}

func (r *requestContext) cancel() {
	r.cancelled.Store(true)
	if w := r.waiters.Load(); w != nil {
		w.cancel()
	}
}

// bodyDone records that the request body has been read, so the connection can be
// watched.
func (r *requestContext) bodyDone() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bodyPending = false
	r.scheduleWatch()
}

// scheduleWatch starts the timer for watch if it is needed. The caller holds mu.
func (r *requestContext) scheduleWatch() {
	if w := r.waiters.Load(); w != nil && !r.bodyPending && !r.cancelled.Load() {
		w.timer = time.AfterFunc(watchDelay, r.watch)
	}
}

// watch cancels the context if the client disconnects before it sends anything else.
// A half-close counts as a disconnect, because TCP does not show the difference.
func (r *requestContext) watch() {
	w := r.waiters.Load()
	r.mu.Lock()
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
	w := r.waiters.Load()
	if w == nil {
		return
	}
	r.mu.Lock()
	if w.timer != nil {
		w.timer.Stop()
	}
	stopped := w.stopped
	r.mu.Unlock()
	if stopped == nil {
		return
	}
	_ = r.conn.setReadDeadline(longAgo()) // if the connection is closed, the read has failed already
	<-stopped
	in := r.conn.in
	in.w += copy(in.space(), w.next[:w.n]) // there is room, because this request's head has been consumed
}
