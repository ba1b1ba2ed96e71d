package peerlink

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"meridian/gateway/tunnel"
	"meridian/gateway/wire/h1"
	"meridian/internal/network/rawio"
)

// Settings of relay connections.
const (
	Host                   = "relay"          // host in relay URLs; the Host header stays the client's
	ServerIdleTimeout      = 5 * time.Minute  // on the accepting side
	relayClientIdleTimeout = 30 * time.Second // shorter than the server's, so that no request is sent on a connection that is being closed
	ConnectTimeout         = 3 * time.Second
	relayResponseTimeout   = 5 * time.Minute // time to wait for the response headers
	relayContinueTimeout   = 30 * time.Second
	maxIdleRelayConns      = 256 // idle connections per node
)

// ConnectError means that the connection to a node failed, so no part of the request
// was sent.
type ConnectError struct{ Err error }

func (e *ConnectError) Error() string {
	return fmt.Sprintf("connecting to the relay listener: %v", e.Err)
}

func (e *ConnectError) Unwrap() error { return e.Err }

// IsExhausted reports whether err means that this machine has run out of ports, file
// descriptors or buffers.
func IsExhausted(err error) bool {
	exhausted := []error{syscall.EADDRNOTAVAIL, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS}
	return slices.ContainsFunc(exhausted, func(e error) bool { return errors.Is(err, e) })
}

// NewTransport returns a transport to one node, for use in Options.Transport. It
// speaks HTTP/1.1 with keep-alive over the connections that dial opens. dial must
// authenticate the node within 3 s. Its errors are wrapped in a *ConnectError.
//
// Any other http.RoundTripper works too. But the gateway fails over to another node
// only if the transport returns a *ConnectError when it has sent nothing, and calls
// httptrace.ClientTrace.GotConn before it sends.
func NewTransport(dial func(ctx context.Context) (net.Conn, error)) *h1.Transport {
	return h1.New(h1.Options{
		Dial: func(ctx context.Context) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, ConnectTimeout)
			defer cancel()
			c, err := dial(ctx)
			if err != nil {
				return nil, &ConnectError{Err: err}
			}
			return &relayConn{Conn: c}, nil
		},
		MaxIdle:               maxIdleRelayConns,
		IdleTimeout:           relayClientIdleTimeout,
		ResponseHeaderTimeout: relayResponseTimeout,
		ExpectContinueTimeout: relayContinueTimeout,
		MaxHeaderBytes:        256 << 10,
	})
}

// relayConn is an outgoing relay connection.
type relayConn struct {
	net.Conn
	tracked atomic.Bool // it has been added to peerHealth.conns
	closed  atomic.Bool
	aborted atomic.Bool // it was closed because the node has stopped responding
}

// Close implements net.Conn.
func (c *relayConn) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

// abort makes all reads and writes fail. Unlike closing a TLS connection, that cannot block.
func (c *relayConn) abort() {
	c.aborted.Store(true)
	_ = rawio.Innermost(c.Conn).Close()
	_ = c.Close()
}

// CloseWrite half-closes the connection. Tunnels use it.
func (c *relayConn) CloseWrite() error { return tunnel.CloseWrite(c.Conn) }

// NetConn returns the underlying connection.
func (c *relayConn) NetConn() net.Conn { return c.Conn }
