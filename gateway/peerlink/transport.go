package peerlink

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"meridian/gateway/tunnel"
)

// Settings of relay connections.
const (
	bufferSize             = 32 << 10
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
func NewTransport(dial func(ctx context.Context) (net.Conn, error)) *http.Transport {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	return &http.Transport{
		Protocols: protocols,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, ConnectTimeout)
			defer cancel()
			c, err := dial(ctx)
			if err != nil {
				return nil, &ConnectError{Err: err}
			}
			return &relayConn{Conn: c}, nil
		},
		DisableCompression:     true,
		MaxIdleConnsPerHost:    maxIdleRelayConns,
		IdleConnTimeout:        relayClientIdleTimeout,
		ResponseHeaderTimeout:  relayResponseTimeout,
		ExpectContinueTimeout:  relayContinueTimeout,
		MaxResponseHeaderBytes: 256 << 10,
		ReadBufferSize:         bufferSize,
		WriteBufferSize:        bufferSize,
	}
}

// relayConn is an outgoing relay connection. Closing it closes the request body that is
// being sent, because http.Transport does not report a lost connection while it waits for
// more of the body.
type relayConn struct {
	net.Conn
	sending atomic.Pointer[io.ReadCloser]
	tracked atomic.Bool // it has been added to peerHealth.conns
	closed  atomic.Bool
}

// Close implements net.Conn.
func (c *relayConn) Close() error {
	c.closed.Store(true)
	if body := c.sending.Swap(nil); body != nil {
		_ = (*body).Close()
	}
	return c.Conn.Close()
}

// abort makes all reads and writes fail, so that the connection's owner closes it. Unlike
// closing a TLS connection, that cannot block.
func (c *relayConn) abort() { _ = c.SetDeadline(time.Unix(1, 0)) }

// CloseWrite half-closes the connection. Tunnels use it.
func (c *relayConn) CloseWrite() error { return tunnel.CloseWrite(c.Conn) }

// NetConn returns the underlying connection.
func (c *relayConn) NetConn() net.Conn { return c.Conn }
