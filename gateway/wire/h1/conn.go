package h1

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"meridian/internal/bufpool"
	"meridian/internal/network/rawio"
)

// conn is a connection to the backend. One exchange uses it at a time.
type conn struct {
	nc        net.Conn
	transport *Transport
	in        *buffer          // read buffer; may be nil if nothing is buffered
	raw       syscall.RawConn  // nil if there is no underlying operating system socket
	layered   bool             // nc wraps the socket, for example with TLS
	socket    *rawio.TLSSocket // nil unless nc is a TLS connection on top of one
	probe     [1]byte          // buffer of readWouldBlock
	state     *tls.ConnectionState
	reused    bool
	deadline  time.Time // read deadline of nc; guarded by the mutex of the exchange
	idleSince time.Time // when the connection became idle
	limits    reuseLimits
	abort     func() // closes nc; safe to call from any goroutine
	writeRead writeRead
	stepFunc  func(fd uintptr) bool // step or stepTLS, bound once to avoid an allocation per request
	checkFunc func(fd uintptr)
	quiet     bool // result of checkFunc
	once      sync.Once
}

// newConn takes ownership of nc.
func newConn(t *Transport, nc net.Conn) *conn {
	c := &conn{nc: nc, transport: t, limits: reuseLimits{idleTimeout: max(t.opts.IdleTimeout, 0)}}
	c.abort = func() { nc.Close() }
	c.stepFunc = c.step
	socket := rawio.Innermost(nc)
	if c.socket, _ = socket.(*rawio.TLSSocket); c.socket != nil {
		c.stepFunc = c.stepTLS
	}
	_, c.layered = nc.(interface{ NetConn() net.Conn })
	c.checkFunc = func(fd uintptr) { c.quiet = rawio.Quiet(fd) }
	if s, ok := nc.(interface{ ConnectionState() tls.ConnectionState }); ok {
		state := s.ConnectionState()
		c.state = &state
	}
	if s, ok := socket.(syscall.Conn); ok {
		c.raw, _ = s.SyscallConn() // if this fails, reusable falls back to readWouldBlock
	}
	return c
}

// expired reports whether an idle connection has reached its idle timeout.
func (c *conn) expired(now time.Time) bool {
	return c.limits.idleTimeout > 0 && now.Sub(c.idleSince) >= c.limits.idleTimeout
}

// reusable reports whether an idle connection can be used for another request, which
// requires that it is open and has received no unexpected data.
func (c *conn) reusable() bool {
	if c.raw != nil {
		c.quiet = false
		if c.raw.Control(c.checkFunc) != nil || !c.quiet {
			return false
		}
	}
	return c.raw != nil && !c.layered || c.readWouldBlock()
}

// handshakeInterrupted reports whether a renegotiation has failed. Every later read repeats its error.
func (c *conn) handshakeInterrupted() bool {
	s, ok := c.nc.(interface{ ConnectionState() tls.ConnectionState })
	return ok && c.state.Version < tls.VersionTLS13 && !s.ConnectionState().HandshakeComplete
}

// deadlineSlack is the divisor of a timeout that gives how much too early its deadline may be.
const deadlineSlack = 16

// longAgo is a deadline that has passed.
func longAgo() time.Time { return time.Unix(1, 0) }

// setDeadline makes reads time out at a given time, or up to slack earlier. The slack lets most
// requests keep the deadline that is already set.
func (c *conn) setDeadline(at time.Time, slack time.Duration) {
	if early := at.Sub(c.deadline); early < 0 || early > slack {
		c.deadline = at
		_ = c.nc.SetReadDeadline(at) // if the connection is closed, the next read fails
	}
}

// readWouldBlock reports whether nc has nothing to read. Unlike rawio.Quiet, it also
// detects data that a layer such as TLS has buffered.
func (c *conn) readWouldBlock() bool {
	if c.socket != nil {
		c.socket.Paused = true
		defer func() { c.socket.Paused = false }()
	} else {
		c.setDeadline(longAgo(), 0)
	}
	n, err := c.nc.Read(c.probe[:])
	return n == 0 && errors.Is(err, os.ErrDeadlineExceeded) && !c.handshakeInterrupted()
}

// close closes the connection and releases its buffer.
func (c *conn) close() {
	c.once.Do(func() {
		c.nc.Close()
		c.releaseInput()
	})
}

// input returns the read buffer, taking one from the pool if necessary.
func (c *conn) input() *buffer {
	if c.in == nil {
		c.in = c.transport.buffers.get()
	}
	return c.in
}

// releaseInput returns the read buffer to the pool, and discards its contents.
func (c *conn) releaseInput() {
	c.transport.buffers.put(c.in)
	c.in = nil
}

// buffer holds bytes that were received or are about to be sent.
type buffer struct {
	b    []byte
	r, w int // b[r:w] has been received but not yet read
}

func (b *buffer) unread() []byte { return b.b[b.r:b.w] }

// makeRoom makes space for more data, growing the buffer up to limit bytes. It reports
// whether there is any space.
func (b *buffer) makeRoom(limit int) bool {
	switch {
	case b.r == b.w:
		b.r, b.w = 0, 0
	case b.w == len(b.b) && b.r > 0:
		b.w = copy(b.b, b.unread())
		b.r = 0
	}
	if b.w == len(b.b) && len(b.b) < limit {
		grown := make([]byte, min(2*len(b.b), limit))
		copy(grown, b.b)
		b.b = grown
	}
	return b.w < len(b.b)
}

// bufferPool holds buffers of one initial size.
type bufferPool struct {
	size int
	pool bufpool.Pool[buffer]
}

func (s *bufferPool) get() *buffer {
	b := s.pool.Get()
	if b.b == nil {
		b.b = make([]byte, s.size)
	}
	return b
}

// put returns a buffer to the pool, unless it has grown too large.
func (s *bufferPool) put(b *buffer) {
	if b == nil || len(b.b) > 4*s.size {
		return
	}
	b.b, b.r, b.w = b.b[:cap(b.b)], 0, 0
	s.pool.Put(b)
}
