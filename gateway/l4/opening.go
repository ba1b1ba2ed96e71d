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
	"sync"
	"syscall"
	"time"

	"github.com/pires/go-proxyproto"

	"meridian/gateway/backend"
)

// opening is what is learnt about a connection before it is routed.
type opening struct {
	from  backend.Client
	ahead *bufio.Reader // octets of the client that were read ahead; nil: none
}

// errCheck ends a connection on which nothing was sent: a load balancer looks
// whether the port is open.
var errCheck = errors.New("closed without an octet")

// maxHello is how much a client may send before it can be routed.
const maxHello = 16 << 10

// readers has the buffers for what clients send first.
type readers struct{ pool sync.Pool }

func (r *readers) get(from io.Reader) *bufio.Reader {
	if b, ok := r.pool.Get().(*bufio.Reader); ok {
		b.Reset(from)
		return b
	}
	return bufio.NewReaderSize(from, maxHello)
}

func (r *readers) put(b *bufio.Reader) {
	b.Reset(nil)
	r.pool.Put(b)
}

// readOpening reads what a client sends before its connection can be routed. It reads
// nothing if nothing depends on that: the server may be the one that speaks first.
func (c *connection) readOpening() error {
	l := c.listener
	if !l.AcceptProxy && !l.reads() {
		return nil
	}
	if err := c.client.SetDeadline(c.opened.Add(c.p.o.Limits.Hello)); err != nil {
		return &refusal{ReasonClientReset, err}
	}
	c.ahead = c.p.readers.get(c.client)
	if l.AcceptProxy {
		if err := c.readProxyHeader(); err != nil {
			return err
		}
	}
	if l.reads() {
		if err := c.readHello(); err != nil {
			return err
		}
	}
	if err := c.client.SetDeadline(time.Time{}); err != nil {
		return &refusal{ReasonClientReset, err}
	}
	return nil
}

// first waits for the client's first octet.
func (c *connection) first(otherwise Reason) (byte, error) {
	b, err := c.ahead.Peek(1)
	switch {
	case err == nil:
		return b[0], nil
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return 0, errCheck
	}
	return 0, &refusal{otherwise, err}
}

// readProxyHeader takes the client's address from the header of a front end.
func (c *connection) readProxyHeader() error {
	if !within(c.p.o.Trusted, c.from.Addr.Addr()) {
		return &refusal{ReasonProxyHeader, fmt.Errorf("%s is not a trusted proxy", c.from.Addr.Addr())}
	}
	if _, err := c.first(ReasonProxyHeader); err != nil {
		return err
	}
	h, err := proxyproto.Read(c.ahead)
	if err != nil {
		return &refusal{ReasonProxyHeader, err}
	}
	if client, local, ok := h.TCPAddrs(); ok && h.Command.IsProxy() {
		c.from = backend.Client{Addr: addrOf(client), Local: addrOf(local)}
	}
	return nil
}

// readHello learns the server name, and decrypts the connection if the listener
// does that.
func (c *connection) readHello() error {
	kind, err := c.first(ReasonHandshake)
	if err != nil {
		return err
	}
	if kind == 0 { // of a length below 2^24
		if kind, err = c.answerPostgres(); err != nil {
			return err
		}
	}
	switch {
	case c.listener.TLS == TLSTerminate:
		return c.decrypt()
	case kind != recordHandshake:
		return nil // not TLS, so that it has no server name
	}
	if c.from.ServerName, err = serverName(c.ahead, c.p.sniffing); err != nil {
		return &refusal{ReasonHandshake, err}
	}
	return nil
}

// recordHandshake is the first octet of a TLS connection (RFC 8446 §5.1).
const recordHandshake = 22

// decrypt completes the TLS handshake with the client. What is copied from then on is plain.
func (c *connection) decrypt() error {
	t := tls.Server(&prefixed{Conn: c.client, ahead: c.ahead, from: &c.p.readers}, c.listener.secure)
	c.ahead = nil
	if err := t.HandshakeContext(c.p.running()); err != nil {
		return &refusal{ReasonHandshake, err}
	}
	done := t.ConnectionState()
	c.from.ServerName, c.from.TLSVersion = strings.ToLower(done.ServerName), done.Version
	c.mu.Lock()
	defer c.mu.Unlock()
	c.client = t
	return nil
}

// forward sends the far side what was read ahead.
func (c *connection) forward(far net.Conn) error {
	if c.ahead == nil {
		return nil
	}
	defer func() {
		c.p.readers.put(c.ahead)
		c.ahead = nil
	}()
	if c.from.Postgres {
		ctx, cancel := context.WithTimeout(c.p.running(), c.p.o.Limits.Hello)
		defer cancel()
		if err := backend.AskPostgres(ctx, far); err != nil {
			return err
		}
	}
	if n := c.ahead.Buffered(); n > 0 {
		b, _ := c.ahead.Peek(n) // they are there
		c.received.Add(int64(n))
		if _, err := far.Write(b); err != nil {
			return err
		}
	}
	return nil
}

// prefixed is a connection of which some octets were read ahead.
type prefixed struct {
	net.Conn
	ahead *bufio.Reader // nil: they have been read
	from  *readers
}

// Read implements net.Conn.
func (p *prefixed) Read(b []byte) (int, error) {
	if p.ahead == nil {
		return p.Conn.Read(b)
	}
	if p.ahead.Buffered() > 0 {
		return p.ahead.Read(b)
	}
	p.from.put(p.ahead)
	p.ahead = nil
	return p.Conn.Read(b)
}

// NetConn returns the connection below.
func (p *prefixed) NetConn() net.Conn { return p.Conn }

// within reports whether one of the networks has the address.
func within(networks []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(a) })
}
