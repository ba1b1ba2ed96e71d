package gateway

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/sampling"
)

// census counts connections.
type census struct {
	open     atomic.Int64
	rejected atomic.Uint64
	chatter  atomic.Uint64 // closed for sending much without making requests
	resets   atomic.Uint64 // closed for resetting most of their requests
	penalties
}

// mostUnsent limits how much of an answer the kernel buffers beyond the
// client's receive window. Without a limit that is megabytes, and a client that
// does not read is detected only after that.
const mostUnsent = 128 << 10

// limitedListener is a listener with a limit of open connections: further ones
// are closed at once. Close may be called more than once.
type limitedListener struct {
	net.Listener
	limits  Limits
	trusted []netip.Prefix
	samples sampling.Sink
	own     atomic.Int64 // open connections of this listener
	all     *census
	debt    int64 // greatest debt of a connection
	once    sync.Once
	err     error
}

func newLimitedListener(l net.Listener, o Options, all *census) *limitedListener {
	return &limitedListener{Listener: l, limits: o.Limits, trusted: o.Trusted, samples: o.Samples, all: all, debt: maxDebt}
}

// Accept implements net.Listener.
func (c *limitedListener) Accept() (net.Conn, error) {
	for {
		raw, err := c.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if c.own.Load() >= int64(c.limits.Connections) {
			c.all.rejected.Add(1)
			_ = raw.Close()
			continue
		}
		return c.admit(raw), nil
	}
}

// Close implements net.Listener.
func (c *limitedListener) Close() error {
	c.once.Do(func() { c.err = c.Listener.Close() })
	return c.err
}

func (c *limitedListener) admit(raw net.Conn) *conn {
	c.own.Add(1)
	c.all.open.Add(1)
	client := addrOf(raw.RemoteAddr())
	out := &conn{
		Conn: raw, listener: c, opened: time.Now(), client: client,
		address: client.Addr().String(), trusted: within(c.trusted, client.Addr()),
	}
	if tcp, ok := raw.(*net.TCPConn); ok {
		out.side.socket = tcp
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(limitUnsent)
		}
	}
	if !out.trusted {
		out.penalty = c.all.left(client.Addr(), out.opened)
	}
	return out
}

// full reports whether there are so many connections that none should be kept
// open.
func (c *limitedListener) full() bool { return c.own.Load()*10 > int64(c.limits.Connections)*9 }

// conn is an accepted connection. A write that makes no progress within
// Limits.Stall fails, whoever writes.
type conn struct {
	net.Conn
	listener     *limitedListener
	opened       time.Time
	client       netip.AddrPort
	address      string       // of the client
	trusted      bool         // a proxy whose Forwarded fields are used
	askedToClose atomic.Bool  // the client was asked to connect elsewhere
	armed        atomic.Int64 // when the write deadline was set, in ns since opened
	closed       atomic.Bool
	penalty      time.Duration // wait before the first read
	last         atomic.Pointer[cachedElement]
	debt         debt
	resets       resets
	side         readSide
	bounded      atomic.Bool // by a write deadline that Write did not set
	sampled      atomic.Bool // it comes directly from a client, so its round-trip time is measured
	schedule     sampling.Schedule
}

// cachedElement is the element of Forwarded for all requests of a connection.
type cachedElement struct{ host, scheme, text string }

// element returns the element of Forwarded for the connection's client.
func (c *conn) element(host, scheme string) string {
	if last := c.last.Load(); last != nil && last.host == host && last.scheme == scheme {
		return last.text
	}
	element := &cachedElement{host, scheme, forwardedElement(c.client.Addr(), host, scheme)}
	c.last.Store(element)
	return element.text
}

// Read implements net.Conn. It closes the connection of a client that sends
// much without making requests.
func (c *conn) Read(p []byte) (int, error) {
	if c.penalty > 0 {
		time.Sleep(c.penalty)
		c.penalty = 0
	}
	var n int
	var err error
	if c.side.socket != nil {
		n, err = c.side.read(p)
	} else {
		n, err = c.Conn.Read(p)
	}
	if n > 0 && c.overdue(n) {
		c.expel(&c.listener.all.chatter)
		return 0, errChatter
	}
	return n, err
}

// Write implements net.Conn. The deadline is set again only after a quarter of
// it has passed, so that most writes only read the clock.
func (c *conn) Write(p []byte) (int, error) {
	stall := c.listener.limits.Stall
	age := time.Since(c.opened)
	c.resample(age)
	if last := c.armed.Load(); (last == 0 || age-time.Duration(last) > stall/4) && !c.bounded.Load() {
		c.armed.Store(int64(max(1, age)))
		if err := c.Conn.SetWriteDeadline(c.opened.Add(age + stall)); err != nil {
			return 0, err
		}
	}
	if len(p) >= answerPerUpdate {
		c.debt.pay(int64(len(p) / answerPerUpdate))
	}
	n, err := c.Conn.Write(p)
	if t, ok := c.Conn.(*net.TCPConn); ok && errors.Is(err, os.ErrDeadlineExceeded) {
		_ = t.SetLinger(0) // the kernel discards data that the client did not accept, instead of keeping it for minutes
	}
	return n, err
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	if c.side.socket == nil {
		return c.Conn.SetReadDeadline(t)
	}
	return c.side.set(t)
}

// SetWriteDeadline implements net.Conn. The server removes the deadline after
// each answer: the one that Write has set stays, because the next answer may
// begin before Write sets it again.
func (c *conn) SetWriteDeadline(t time.Time) error {
	switch before := c.bounded.Swap(!t.IsZero()); {
	case before && t.IsZero():
		c.armed.Store(0)
	case t.IsZero():
		return nil
	}
	return c.Conn.SetWriteDeadline(t)
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.end()
	return c.Conn.Close()
}

// end takes the connection out of the counts of open ones, and reports whether it
// was among them.
func (c *conn) end() bool {
	first := !c.closed.Swap(true)
	if first {
		c.listener.own.Add(-1)
		c.listener.all.open.Add(-1)
	}
	return first
}

// CloseWrite half-closes, for tunnels.
func (c *conn) CloseWrite() error { return closeWrite(c.Conn) }

// addrOf converts an address of package net; the zero value if it has none.
func addrOf(a net.Addr) netip.AddrPort {
	t, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	p := t.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap().WithZone(""), p.Port())
}
