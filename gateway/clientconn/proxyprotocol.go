package clientconn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"meridian/gateway/wire/proxyheader"
)

// proxyAcceptor accepts the connections of a listener that expects the PROXY protocol.
// It reads each header in a separate goroutine, so that a slow sender does not delay
// other connections. Connections count towards Options.Connections while they wait.
type proxyAcceptor struct {
	listener *Listener
	log      *slog.Logger
	start    func() // starts the accept loop on its first call
	stop     context.CancelFunc
	stopped  <-chan struct{}
	results  chan acceptResult
	running  sync.WaitGroup
}

type acceptResult struct {
	conn net.Conn
	err  error
}

func newProxyAcceptor(l *Listener, log *slog.Logger) *proxyAcceptor {
	ctx, cancel := context.WithCancel(context.Background())
	a := &proxyAcceptor{listener: l, log: log, stop: cancel, stopped: ctx.Done(), results: make(chan acceptResult)}
	a.start = sync.OnceFunc(func() { a.running.Go(func() { a.run(ctx) }) })
	return a
}

// accept returns the next connection whose header has been read.
func (a *proxyAcceptor) accept() (net.Conn, error) {
	a.start()
	select {
	case r := <-a.results:
		return r.conn, r.err
	case <-a.stopped:
		return nil, net.ErrClosed
	}
}

// close closes the connections that accept has not returned yet. The listening socket
// must already be closed.
func (a *proxyAcceptor) close() {
	a.stop()
	a.start() // so that a concurrent accept cannot start the loop during Wait
	a.running.Wait()
}

// run is the accept loop. It passes errors to the caller of accept, who decides whether
// to pause or give up.
func (a *proxyAcceptor) run(ctx context.Context) {
	for ctx.Err() == nil {
		c, err := a.listener.acceptSocket()
		if err != nil {
			a.deliver(acceptResult{err: err})
			continue
		}
		a.running.Go(func() { a.admit(ctx, c) })
	}
}

// deliver hands r to a caller of accept. It returns false if the listener was closed
// first.
func (a *proxyAcceptor) deliver(r acceptResult) bool {
	select {
	case a.results <- r:
		return true
	case <-a.stopped:
		return false
	}
}

// admit reads the header of c, and then either delivers or closes the connection.
func (a *proxyAcceptor) admit(ctx context.Context, c *Conn) {
	keep := context.AfterFunc(ctx, func() { _ = c.Conn.Close() })
	err := c.readProxyHeader()
	if keep() && err == nil && a.deliver(acceptResult{conn: c}) {
		return
	}
	if err != nil && ctx.Err() == nil && !errors.Is(err, proxyheader.ErrNoData) {
		a.listener.group.ProxyHeaderErrors.Add(1)
		a.log.Debug("proxy protocol header rejected", "peer", c.Address, "error", err)
	}
	_ = c.Close()
}

// readProxyHeader replaces the address of the socket's peer with that of the client in
// the PROXY protocol header. A connection without a header is marked, so that it can be
// used for the status paths only.
//
// Forwarding headers are trusted only if the client in the PROXY header is also a trusted proxy. If the
// header names no client, as with LOCAL or UNKNOWN, the load balancer's address is used as the client's,
// and forwarding headers are not trusted.
func (c *Conn) readProxyHeader() error {
	if err := c.Conn.SetReadDeadline(c.opened.Add(c.listener.group.opts.Header)); err != nil {
		return err
	}
	h, err := proxyheader.Read(c.Conn)
	if err == nil {
		c.listener.group.ProxySenders.Note(c.Conn.LocalAddr(), h, c.Client.Addr(), c.Trusted)
	}
	switch {
	case errors.Is(err, proxyheader.ErrMissing):
		c.StatusOnly = true
	case err != nil:
		return err
	case !c.Trusted:
		return fmt.Errorf("%s is not a trusted proxy", c.Address)
	case h.Client.IsValid():
		c.setClient(h.Client)
	default:
		c.Trusted = false // the load balancer may be forwarding a client whose address it does not know
	}
	return c.Conn.SetReadDeadline(time.Time{})
}

// BehindBalancer reports whether the connection's listener expects the PROXY protocol, in
// which case the socket's peer is not the client.
func (c *Conn) BehindBalancer() bool { return c.listener.proxy != nil }
