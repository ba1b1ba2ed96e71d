package h1

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// conn is one connection. It is used by one exchange at a time.
type conn struct {
	nc      net.Conn
	t       *Transport
	in      *buffer         // nil while it is idle
	raw     syscall.RawConn // nil: not a socket of the operating system
	layered bool            // nc has layers above the socket, such as TLS
	state   *tls.ConnectionState
	reused  bool
	timed   bool      // a read deadline may be set
	due     time.Time // deadline set by soon; zero: another read deadline is set, or none
	idle    time.Time // start of the idle time
	abort   func()    // closes nc; may be called by others than the owner
	turn    turn
	talk    func(fd uintptr) bool // turn.step
	look    func(fd uintptr)
	noData  bool // result of look: open and no data
	once    sync.Once
}

// newConn takes nc over.
func newConn(t *Transport, nc net.Conn) *conn {
	c := &conn{nc: nc, t: t}
	c.abort = func() { nc.Close() }
	c.talk = c.turn.step
	c.look = func(fd uintptr) { c.noData = nothingCame(fd) }
	if s, ok := nc.(interface{ ConnectionState() tls.ConnectionState }); ok {
		state := s.ConnectionState()
		c.state = &state
	}
	socket := nc
	for range 4 {
		inner, ok := socket.(interface{ NetConn() net.Conn })
		if !ok {
			break
		}
		socket, c.layered = inner.NetConn(), true
	}
	if s, ok := socket.(syscall.Conn); ok {
		c.raw, _ = s.SyscallConn() // if it fails, quiet does the check
	}
	return c
}

// fresh reports whether an idle connection can be used for another request: it
// is open and has received no unexpected data.
func (c *conn) fresh() bool {
	if c.raw != nil {
		c.noData = false
		if c.raw.Control(c.look) != nil || !c.noData {
			return false
		}
	}
	return c.raw != nil && !c.layered || c.quiet()
}

// soon makes reads time out after patience to twice that time, so that the
// socket's deadline need not be set for each read.
func (c *conn) soon(now time.Time) error {
	if left := c.due.Sub(now); left >= patience && left <= 2*patience {
		return nil
	}
	c.timed, c.due = true, now.Add(2*patience)
	return c.nc.SetReadDeadline(c.due)
}

// quiet reports whether a read would block. It covers layers above the socket,
// which may hold data that the socket no longer has.
func (c *conn) quiet() bool {
	c.timed, c.due = true, time.Time{}
	if c.nc.SetReadDeadline(time.Unix(1, 0)) != nil {
		return false
	}
	var one [1]byte
	n, err := c.nc.Read(one[:])
	return n == 0 && errors.Is(err, os.ErrDeadlineExceeded)
}

// close ends the connection.
func (c *conn) close() {
	c.once.Do(func() {
		c.nc.Close()
		c.t.buffers.put(c.in)
		c.in = nil
	})
}

// buffer holds octets that were received or are to be sent.
type buffer struct {
	b    []byte
	r, w int // b[r:w] has been received and not yet read
}

func (b *buffer) waiting() []byte { return b.b[b.r:b.w] }

// room makes space for more data: the buffer grows up to limit octets. It
// reports whether there is space.
func (b *buffer) room(limit int) bool {
	switch {
	case b.r == b.w:
		b.r, b.w = 0, 0
	case b.w == len(b.b) && b.r > 0:
		b.w = copy(b.b, b.waiting())
		b.r = 0
	}
	if b.w == len(b.b) && len(b.b) < limit {
		grown := make([]byte, min(2*len(b.b), limit))
		copy(grown, b.b)
		b.b = grown
	}
	return b.w < len(b.b)
}

// buffers is a pool of buffers of one size.
type buffers struct {
	size int
	pool sync.Pool
}

func (s *buffers) get() *buffer {
	if b, ok := s.pool.Get().(*buffer); ok {
		return b
	}
	return &buffer{b: make([]byte, s.size)}
}

// put returns a buffer to the pool, unless it has grown too large.
func (s *buffers) put(b *buffer) {
	if b == nil || len(b.b) > 4*s.size {
		return
	}
	b.b, b.r, b.w = b.b[:cap(b.b)], 0, 0
	s.pool.Put(b)
}
