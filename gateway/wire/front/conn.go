package front

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/wire/h1"
)

// The states of a connection.
const (
	stateNew    int32 = iota // waiting for its first request
	stateActive              // receiving or serving a request
	stateIdle                // waiting for another request
	stateClosed
)

const (
	// maxHead is the size of the largest request head that is not left to net/http.
	maxHead = 16 << 10

	// maxHeadReads is the number of pieces in which a head may arrive before it is left to
	// net/http. The head is parsed again after each of them.
	maxHeadReads = 16

	// minRequest is the number of bytes after a request that net/http needs to see before
	// it treats them as the start of another one.
	minRequest = 4

	// newConnGrace is how long Shutdown waits for a new connection's first request.
	newConnGrace = 5 * time.Second
)

// conn is a client connection. At most one goroutine serves it at a time.
type conn struct {
	server     *Server
	id         uint64
	accepted   net.Conn             // the connection as the listener returned it
	nc         net.Conn             // accepted, or the TLS connection on top of it
	tls        *tls.ConnectionState // nil without TLS
	values     valueSource          // the context that Server.ConnContext returned
	remoteAddr string
	opened     time.Time
	state      atomic.Int32
	current    atomic.Pointer[exchange] // nil between requests
	polled     atomic.Bool              // the poller will report when the client hangs up

	header    http.Header // reused for responses until the connection is parked
	in        *readBuffer // nil while the connection is parked, or its handler has nothing to read
	used      bool        // a request has been served
	afterPost bool        // the previous request was a POST
	woken     bool        // the connection has just been resumed, so data is probably waiting
	waitUntil time.Time   // when to close the connection if no request has begun

	mu       sync.Mutex  // guards the following fields
	deadline time.Time   // the read deadline of nc
	parked   *time.Timer // expires at waitUntil; nil unless the connection is parked
}

// valueSource is the part of a context that outlives requests.
type valueSource interface{ Value(key any) any }

// readBuffer holds bytes that were received but not yet consumed.
type readBuffer struct {
	b    []byte
	r, w int // b[r:w] is unread
}

func (b *readBuffer) unread() []byte { return b.b[b.r:b.w] }

// space moves the unread bytes to the front, and returns the room behind them. It is
// empty only if there are maxHead unread bytes.
func (b *readBuffer) space() []byte {
	if b.r > 0 {
		b.r, b.w = 0, copy(b.b, b.unread())
	}
	if b.w == len(b.b) && b.w < maxHead {
		b.b = append(b.b, make([]byte, max(4<<10, b.w))...)
	}
	return b.b[b.w:]
}

// start performs the TLS handshake, if there is one, and serves the connection.
func (c *conn) start(base context.Context, config *tls.Config) {
	s := c.server
	if config != nil && !c.handshake(base, config) {
		s.http2.take(c.nc) // net/http serves HTTP/2, or reports the failed handshake
		s.remove(c)
		return
	}
	c.values, c.remoteAddr = s.config.ConnContext(base, c.nc), c.nc.RemoteAddr().String()
	c.waitUntil = time.Now().Add(s.config.ReadHeaderTimeout)
	if closer, ok := c.accepted.(interface{ OnClose(func()) }); ok {
		closer.OnClose(c.ready)
	}
	c.serve()
}

// handshake performs the TLS handshake, and reports whether it has selected HTTP/1.1.
func (c *conn) handshake(ctx context.Context, config *tls.Config) (ok bool) {
	secure := tls.Server(c.accepted, config)
	c.nc = secure
	defer func() {
		if c.recovered(recover()) {
			_ = c.accepted.Close()
		}
	}()
	_ = secure.SetDeadline(time.Now().Add(c.server.config.ReadHeaderTimeout)) // if this fails, so does the handshake
	if secure.HandshakeContext(ctx) != nil {
		return false
	}
	_ = secure.SetDeadline(time.Time{})
	c.tls = new(secure.ConnectionState())
	return c.tls.NegotiatedProtocol == "" || c.tls.NegotiatedProtocol == "http/1.1"
}

// recovered logs the result of recover, and reports whether there was a panic.
func (c *conn) recovered(value any) bool {
	if value != nil && value != http.ErrAbortHandler { //nolint:errorlint // recover returns the unwrapped value
		// The message is that of net/http, which panics.ServerLog recognizes.
		c.server.config.ErrorLog.Printf("http: panic serving %v: %v\n%s", c.accepted.RemoteAddr(), value, debug.Stack())
	}
	return value != nil
}

// serve serves requests until the connection is closed, parked or handed to net/http.
func (c *conn) serve() {
	c.in = c.server.buffers.Get()
	for {
		err := c.awaitRequest()
		if errors.Is(err, errParked) {
			return
		}
		if err != nil || !c.activate() {
			break
		}
		x, err := c.readRequest()
		if errors.Is(err, h1.ErrUnusual) {
			c.handOver()
			return
		}
		if err != nil || !x.serve() {
			break
		}
		c.used, c.afterPost = true, x.req.Method == http.MethodPost
		c.waitUntil = time.Time{}
		if !c.state.CompareAndSwap(stateActive, stateIdle) || c.server.draining.Load() {
			break
		}
	}
	_ = c.nc.Close()
	c.release()
}

// activate marks the connection as active, unless the server has closed it.
func (c *conn) activate() bool {
	state := c.state.Load()
	return state != stateClosed && c.state.CompareAndSwap(state, stateActive)
}

// fill reads more bytes into the buffer.
func (c *conn) fill() error {
	n, err := c.nc.Read(c.in.space())
	if c.in.w += n; n > 0 {
		return nil
	}
	return err
}

// readRequest reads the head of a request whose first bytes have arrived. If it returns
// h1.ErrUnusual, it has consumed none of the request.
func (c *conn) readRequest() (*exchange, error) {
	x := &exchange{conn: c}
	limit := min(maxHead, c.server.config.MaxHeaderBytes)
	for reads := 1; ; reads++ {
		b, skip := c.in.unread(), c.lineBreaks()
		n, err := 0, h1.ErrIncomplete
		if len(b) >= minRequest {
			n, err = h1.ParseRequest(b[skip:min(len(b), skip+limit)], &x.req, &x.url)
		}
		if err == nil {
			c.in.r += skip + n
			return x, nil
		}
		if reads == 1 && c.used {
			c.waitUntil = time.Now().Add(c.server.config.ReadHeaderTimeout)
		}
		if errors.Is(err, h1.ErrUnusual) || len(b) >= limit || reads == maxHeadReads {
			return nil, h1.ErrUnusual
		}
		if err := c.fillHead(); err != nil {
			return nil, err
		}
	}
}

// fillHead reads more of a head that has begun.
func (c *conn) fillHead() error {
	err := c.setReadDeadline(c.waitUntil)
	if err == nil {
		err = c.fill()
	}
	if errors.Is(err, io.EOF) {
		return h1.ErrUnusual // net/http decides how to respond to a truncated request
	}
	return err
}

// lineBreaks returns the number of unread bytes to ignore, because some clients send a
// line break before their first request or after the body of a POST (RFC 9112 §2.2).
func (c *conn) lineBreaks() int {
	if c.used && !c.afterPost {
		return 0
	}
	b := c.in.unread()
	b = b[:min(len(b), minRequest)]
	return len(b) - len(bytes.TrimLeft(b, "\r\n"))
}

// handOver passes the connection and its unread bytes to net/http.
func (c *conn) handOver() {
	replay := &replayConn{Conn: c.nc, origin: c, unread: bytes.Clone(c.in.unread()[c.lineBreaks():]), headDeadline: c.waitUntil}
	to, nc := c.server.http1, net.Conn(replay)
	if !c.used && bytes.HasPrefix(c.in.unread(), []byte("PRI ")) { // the HTTP/2 preface (RFC 9113 §3.4)
		to = c.server.http2
	}
	if c.tls != nil {
		nc = replayTLSConn{replay, c.tls}
	}
	to.take(nc)
	c.release()
}

// release ends the server's responsibility for the connection.
func (c *conn) release() {
	c.releaseBuffer()
	c.server.remove(c)
}

func (c *conn) releaseBuffer() {
	c.in.r, c.in.w = 0, 0
	c.server.buffers.Put(c.in)
	c.in, c.header = nil, nil
}

func (c *conn) setReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.Equal(c.deadline) {
		return nil
	}
	c.deadline = t
	return c.nc.SetReadDeadline(t)
}

// closeIfIdle closes the connection unless it has a request, or has waited less than grace
// for its first one. It reports whether the connection is closed.
func (c *conn) closeIfIdle(grace time.Duration) bool {
	if c.state.CompareAndSwap(stateIdle, stateClosed) || time.Since(c.opened) >= grace && c.state.CompareAndSwap(stateNew, stateClosed) {
		c.interrupt()
	}
	return c.state.Load() == stateClosed
}

// abort closes the connection and cancels its request.
func (c *conn) abort() {
	c.state.Store(stateClosed)
	_ = c.accepted.Close()
	if x := c.current.Load(); x != nil {
		x.ctx.cancel()
	}
	c.wake()
}
