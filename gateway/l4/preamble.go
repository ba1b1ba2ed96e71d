package l4

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/wire/proxyheader"
	"meridian/internal/bufpool"
)

// errPortCheck means that the client closed the connection without sending anything, as
// a load balancer does when it checks whether the port is open.
var errPortCheck = errors.New("the client closed the connection without sending data")

// maxHello is the maximum number of bytes that are read before a connection is routed.
const maxHello = 16 << 10

// untrustedHeaderTimeout is how long a listener waits for the PROXY protocol header of an untrusted
// address. The header tells a misconfigured load balancer from a probe or a port scan.
const untrustedHeaderTimeout = 100 * time.Millisecond

// readerPool holds the buffered readers for preambles.
type readerPool struct{ pool bufpool.Pool[bufio.Reader] }

func (r *readerPool) get(from io.Reader) *bufio.Reader {
	b := r.pool.Get()
	if b.Size() == 0 {
		*b = *bufio.NewReaderSize(nil, maxHello)
	}
	b.Reset(from)
	return b
}

func (r *readerPool) put(b *bufio.Reader) {
	b.Reset(nil)
	r.pool.Put(b)
}

// readPreamble reads the PROXY protocol header and the TLS ClientHello, if the listener
// needs them. Otherwise it reads nothing, because in some protocols the server speaks
// first.
func (c *connection) readPreamble() error {
	l := c.listener
	if !l.AcceptProxy && !l.needsHello() {
		return nil
	}
	if err := c.client.SetDeadline(c.opened.Add(c.proxy.opts.Limits.Hello)); err != nil {
		return &refusal{ReasonClientReset, err}
	}
	if l.AcceptProxy {
		if err := c.readProxyHeader(); err != nil {
			return err
		}
	}
	if l.needsHello() {
		c.buffered = c.proxy.readers.get(c.client)
		if err := c.readHello(); err != nil {
			return err
		}
	}
	if err := c.client.SetDeadline(time.Time{}); err != nil {
		return &refusal{ReasonClientReset, err}
	}
	return nil
}

// peekByte waits for the next byte from the client without consuming it. If that fails,
// the connection is refused with ReasonHandshake.
func (c *connection) peekByte() (byte, error) {
	b, err := c.buffered.Peek(1)
	switch {
	case err == nil:
		return b[0], nil
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return 0, errPortCheck
	}
	return 0, &refusal{ReasonHandshake, err}
}

// readProxyHeader takes the client's address from the PROXY protocol header.
func (c *connection) readProxyHeader() error {
	from := c.clientInfo.Addr.Addr()
	trusted := containsAddr(c.proxy.opts.Trusted, from)
	if !trusted {
		_ = c.client.SetReadDeadline(c.opened.Add(untrustedHeaderTimeout)) // the connection is refused in any case
	}
	h, err := proxyheader.Read(c.client)
	if err == nil {
		c.proxy.opts.Senders.Note(c.client.LocalAddr(), h, from, trusted)
	}
	switch {
	case !trusted:
		return &refusal{ReasonProxyHeader, fmt.Errorf("%s is not a trusted proxy", from)}
	case errors.Is(err, proxyheader.ErrNoData):
		return errPortCheck
	case err != nil:
		return &refusal{ReasonProxyHeader, err}
	case h.Client.IsValid():
		c.clientInfo = backend.Client{Addr: h.Client, Local: h.Local}
	}
	return nil
}

// readHello determines the server name, and terminates TLS if the listener is
// configured to.
func (c *connection) readHello() error {
	kind, err := c.peekByte()
	if err != nil {
		return err
	}
	if kind == 0 { // a PostgreSQL message starts with a length whose first byte is 0
		if kind, err = c.negotiatePostgres(); err != nil {
			return err
		}
	}
	switch {
	case c.listener.TLS == TLSTerminate:
		return c.terminateTLS()
	case kind != recordHandshake:
		return nil // not TLS, so there is no server name
	}
	if c.clientInfo.ServerName, err = peekServerName(c.buffered, c.proxy.sniConfig); err != nil {
		return &refusal{ReasonHandshake, err}
	}
	return nil
}

// recordHandshake is the first byte of a TLS connection (RFC 8446 §5.1).
const recordHandshake = 22

// terminateTLS performs the TLS handshake with the client, so that plaintext is copied
// from then on.
func (c *connection) terminateTLS() error {
	t := tls.Server(&bufferedConn{Conn: c.client, buffered: c.buffered, pool: &c.proxy.readers, listener: c.listener}, c.listener.serverTLS)
	c.buffered = nil
	if err := t.HandshakeContext(c.proxy.baseContext()); err != nil {
		return &refusal{ReasonHandshake, err}
	}
	done := t.ConnectionState()
	c.clientInfo.ServerName, c.clientInfo.TLSVersion = strings.ToLower(done.ServerName), done.Version
	c.clientInfo.ALPN = done.NegotiatedProtocol
	c.mu.Lock()
	defer c.mu.Unlock()
	c.client = t
	return nil
}

// forwardPreamble sends the data that was read ahead to the upstream connection.
func (c *connection) forwardPreamble(upstream net.Conn) error {
	if c.buffered == nil {
		return nil
	}
	defer func() {
		c.proxy.readers.put(c.buffered)
		c.buffered = nil
	}()
	if c.clientInfo.Postgres {
		ctx, cancel := context.WithTimeout(c.proxy.baseContext(), c.proxy.opts.Limits.Hello)
		defer cancel()
		if err := backend.RequestPostgresTLS(ctx, upstream); err != nil {
			return err
		}
	}
	if n := c.buffered.Buffered(); n > 0 {
		b, _ := c.buffered.Peek(n) // cannot fail, because the bytes are buffered
		c.received.Add(int64(n))
		if _, err := upstream.Write(b); err != nil {
			return err
		}
	}
	return nil
}

// bufferedConn is a connection whose first bytes have already been read into a buffer.
type bufferedConn struct {
	net.Conn
	buffered *bufio.Reader // nil once the buffered bytes have been consumed
	pool     *readerPool
	listener *listener // the listener that accepted the connection
}

// Read implements net.Conn.
func (p *bufferedConn) Read(b []byte) (int, error) {
	if p.buffered != nil {
		if p.buffered.Buffered() > 0 {
			return p.buffered.Read(b)
		}
		p.pool.put(p.buffered)
		p.buffered = nil
	}
	return p.Conn.Read(b)
}

// NetConn returns the underlying connection.
func (p *bufferedConn) NetConn() net.Conn { return p.Conn }

// containsAddr reports whether any of the networks contains a.
func containsAddr(networks []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(a) })
}
