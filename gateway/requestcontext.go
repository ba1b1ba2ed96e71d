package gateway

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// requestContext is the context of a forwarded request. It is cancelled when the
// server's request context is, or when the client disconnects.
//
// net/http detects disconnects with a background read on every request. To avoid that
// cost, requestContext borrows the socket and starts reading from it only when Done is
// first called, so a request that completes quickly never pays for it. The socket
// cannot be borrowed with TLS, HTTP/2 or a request body. In those cases net/http
// watches it as usual.
type requestContext struct {
	server *http.Request     // the incoming request, which holds the parent context
	lookup func(key any) any // looks up the context values of the exchange and the server
	reader *socketReader

	mu          sync.Mutex
	borrowed    bool
	inner       atomic.Pointer[context.Context] // nil until Done starts the watcher
	cancel      context.CancelFunc              // cancels inner
	watcherDone chan struct{}                   // closed when the watcher has exited; nil if it was never started
}

// setup initializes the context and borrows the socket from reader if possible.
func (c *requestContext) setup(server *http.Request, lookup func(key any) any, reader *socketReader) {
	c.server, c.lookup, c.reader = server, lookup, reader
	canBorrow := server.ProtoMajor < 2 && server.TLS == nil && (server.Body == nil || server.Body == http.NoBody)
	c.borrowed = canBorrow && reader.socket != nil && reader.lend()
}

// Done implements context.Context.
func (c *requestContext) Done() <-chan struct{} {
	if inner := c.inner.Load(); inner != nil {
		return (*inner).Done()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.borrowed && c.inner.Load() == nil {
		c.startWatcher()
	}
	return c.current().Done()
}

// startWatcher starts the goroutine that detects a disconnect. The caller holds mu.
func (c *requestContext) startWatcher() {
	inner, cancel := context.WithCancel(c.server.Context())
	c.cancel, c.watcherDone = cancel, make(chan struct{})
	c.inner.Store(&inner)
	go func() {
		defer close(c.watcherDone)
		if c.reader.awaitDisconnect() {
			cancel()
		}
	}()
}

// current returns the context that Done and Err currently delegate to.
func (c *requestContext) current() context.Context {
	if inner := c.inner.Load(); inner != nil {
		return *inner
	}
	return c.server.Context()
}

// Deadline implements context.Context.
func (c *requestContext) Deadline() (time.Time, bool) { return c.server.Context().Deadline() }

// Err implements context.Context.
func (c *requestContext) Err() error { return c.current().Err() }

// Value implements context.Context.
func (c *requestContext) Value(key any) any {
	if inner := c.inner.Load(); inner != nil {
		if v := (*inner).Value(key); v != nil { // package context uses Value to find the parent to attach to
			return v
		}
	}
	return c.lookup(key)
}

// release stops the watcher and returns the socket to net/http. The context and its
// children are still cancelled when the server's context is.
func (c *requestContext) release() {
	c.mu.Lock()
	lent := c.borrowed
	c.borrowed = false
	c.mu.Unlock()
	if !lent {
		return
	}
	if c.watcherDone != nil {
		c.reader.interrupt()
		<-c.watcherDone
	}
	c.reader.giveBack()
}

// close releases the socket and cancels the context.
func (c *requestContext) close() {
	c.release()
	if c.inner.Load() != nil {
		c.cancel()
	}
}
