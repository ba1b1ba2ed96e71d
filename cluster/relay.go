package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"meridian/internal/await"
)

// Limits of open relay connections from other nodes.
const (
	maxRelaysEach = 4096 // per node
	maxRelays     = 16384
)

// The server accepts or refuses a relay connection by sending one of these bytes. The client waits
// for it before sending data.
const (
	greetAccepted = 1
	greetBusy     = 2
	greetUnserved = 3
)

// relayWait is how long an incoming relay connection may wait to be returned by relays.Accept.
const relayWait = 10 * time.Second

// relays is the net.Listener of relay connections.
type relays struct {
	address net.Addr
	slots   *limiter[NodeID]
	wanted  atomic.Bool // Accept has been called
	conns   chan net.Conn
	closed  chan struct{}
	close   sync.Once
}

func newRelays(address net.Addr) *relays {
	return &relays{address: address, slots: newLimiter[NodeID](maxRelaysEach, maxRelays), conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept returns the next connection, a *relayConn.
func (r *relays) Accept() (net.Conn, error) {
	r.wanted.Store(true)
	select {
	case <-r.closed:
		return nil, net.ErrClosed
	case c := <-r.conns:
		return c, nil
	}
}

// Close stops accepting connections. It leaves accepted ones open.
func (r *relays) Close() error {
	r.close.Do(func() { close(r.closed) })
	return nil
}

// Addr returns the listen address for peer streams.
func (r *relays) Addr() net.Addr { return r.address }

// offer passes an incoming relay connection to Accept, or refuses and closes it. It sends the
// client one of the greet constants, and returns that constant. If an accepted
// connection cannot be passed on, it returns greetUnserved instead.
func (r *relays) offer(accepting context.Context, conn net.Conn, from NodeID) (greeting byte) {
	switch {
	case !r.serves():
		greeting = greetUnserved
	case !r.slots.acquire(from):
		greeting = greetBusy
	default:
		c := &relayConn{Conn: conn, peer: from, release: sync.OnceFunc(func() { r.slots.release(from) })}
		if greet(conn, greetAccepted) != nil || !r.deliver(accepting, c) {
			_ = c.Close()
			return greetUnserved
		}
		return greetAccepted
	}
	_ = greet(conn, greeting) // if this fails, the client still sees the connection close
	conn.Close()
	return greeting
}

// serves reports whether the listener is open and Accept has been called.
func (r *relays) serves() bool { return !await.Closed(r.closed) && r.wanted.Load() }

func (r *relays) deliver(accepting context.Context, c *relayConn) bool {
	select {
	case r.conns <- c:
		return true
	case <-r.closed:
	case <-time.After(relayWait):
	case <-accepting.Done():
	}
	return false
}

func greet(conn net.Conn, greeting byte) error {
	if err := conn.SetWriteDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	if _, err := conn.Write([]byte{greeting}); err != nil {
		return err
	}
	return conn.SetWriteDeadline(time.Time{})
}

// relayConn is a relay connection, at either end.
type relayConn struct {
	net.Conn
	peer    NodeID
	release func()
}

// Peer returns the authenticated node at the other end.
func (c *relayConn) Peer() NodeID { return c.peer }

// NetConn returns the underlying connection.
func (c *relayConn) NetConn() net.Conn { return c.Conn }

// Close ends the connection.
func (c *relayConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}

// CloseWrite shuts down the sending side of the connection.
func (c *relayConn) CloseWrite() error {
	half, ok := c.Conn.(interface{ CloseWrite() error })
	if !ok {
		return errors.ErrUnsupported
	}
	return half.CloseWrite()
}

// dialRelay opens a relay connection and waits for the other node to accept it. If the node
// refuses, the error is ErrRelayRefused.
func (s *streams) dialRelay(ctx context.Context, to NodeID) (net.Conn, error) {
	conn, err := s.dial(ctx, to, relayProtocol)
	if err != nil {
		return nil, fmt.Errorf("opening relay connection to node %s: %w", to, err)
	}
	greeting, err := readGreeting(ctx, conn)
	if err == nil && greeting != greetAccepted {
		err = fmt.Errorf("%w (%d)", ErrRelayRefused, greeting)
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("opening relay connection to node %s: %w", to, err)
	}
	return &relayConn{Conn: conn, peer: to, release: func() {}}, nil
}

func readGreeting(ctx context.Context, conn net.Conn) (byte, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Unix(1, 0)) }) // interrupts the read
	var b [1]byte
	_, err := io.ReadFull(conn, b[:])
	if !stop() {
		return 0, ctx.Err()
	}
	return b[0], err
}
