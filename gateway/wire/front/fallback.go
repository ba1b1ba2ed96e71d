package front

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// fallback is a net/http server that receives connections from a Server. It is also that
// server's listener.
type fallback struct {
	server *http.Server
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
	open   atomic.Int32 // connections that were passed to the server, and are neither closed nor hijacked

	connState func(net.Conn, http.ConnState) // the server's original hook; may be nil
}

func newFallback(server *http.Server) *fallback {
	f := &fallback{server: server, conns: make(chan net.Conn), closed: make(chan struct{})}
	f.connState, server.ConnState = server.ConnState, f.track
	return f
}

// track implements http.Server.ConnState.
func (f *fallback) track(nc net.Conn, state http.ConnState) {
	if c, ok := nc.(interface{ markHijacked() }); ok && state == http.StateHijacked {
		c.markHijacked()
	}
	if state == http.StateHijacked || state == http.StateClosed {
		f.open.Add(-1)
	}
	if f.connState != nil {
		f.connState(nc, state)
	}
}

// serve runs the server until it is shut down.
func (f *fallback) serve(addr net.Addr) {
	f.addr = addr
	if err := f.server.Serve(f); !errors.Is(err, http.ErrServerClosed) {
		f.server.ErrorLog.Printf("serving HTTP: %v", err)
	}
}

// take passes a connection to the server, or closes it if the server has been shut down.
func (f *fallback) take(c net.Conn) {
	f.open.Add(1)
	select {
	case f.conns <- c:
	case <-f.closed:
		f.open.Add(-1)
		_ = c.Close()
	}
}

// Accept implements net.Listener.
func (f *fallback) Accept() (net.Conn, error) {
	select {
	case c := <-f.conns:
		return c, nil
	case <-f.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (f *fallback) Close() error {
	f.once.Do(func() { close(f.closed) })
	return nil
}

// Addr implements net.Listener.
func (f *fallback) Addr() net.Addr { return f.addr }

// replayConn is a connection that first returns the bytes that were already read from
// it.
type replayConn struct {
	net.Conn
	origin       *conn
	hijacked     atomic.Bool
	unread       []byte
	headDeadline time.Time   // deadline for the head of the request in unread
	reading      atomic.Bool // net/http has begun to read that head
}

// Read implements net.Conn.
func (c *replayConn) Read(p []byte) (int, error) {
	c.reading.Store(true)
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	if c.unread = c.unread[n:]; len(c.unread) == 0 {
		c.unread = nil
	}
	return n, nil
}

// SetReadDeadline implements net.Conn. A deadline that is set before the first read
// applies to the request head. It is limited to the original one, so that a slow client
// gains no time from the change of servers.
func (c *replayConn) SetReadDeadline(t time.Time) error {
	if !c.reading.Load() && t.After(c.headDeadline) {
		t = c.headDeadline
	}
	return c.Conn.SetReadDeadline(t)
}

// NetConn returns the wrapped connection.
func (c *replayConn) NetConn() net.Conn { return c.Conn }

// replayTLSConn is a replayConn over TLS.
type replayTLSConn struct {
	*replayConn
	state *tls.ConnectionState
}

// ConnectionState is used by net/http to fill in Request.TLS.
func (c replayTLSConn) ConnectionState() tls.ConnectionState { return *c.state }

func closeWrite(c net.Conn) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
