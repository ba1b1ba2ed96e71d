package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Gateway is the HTTP side of one node.
type Gateway struct {
	o         Options
	fronts    []*front
	relays    *front // nil: none
	certs     *certificates
	account   *account
	members   *members
	presence  presence
	log       *slog.Logger
	access    *accessLog // nil: none
	via       via
	buffers   buffers
	tunnels   tunnels
	under     atomic.Int64 // requests in progress
	relaying  atomic.Int64 // relays in progress
	serving   sync.WaitGroup
	cancel    context.CancelFunc // cancels every request, tunnels included
	closing   chan struct{}      // closed by Shutdown
	shutdown  sync.Once
	shutdownE error
}

// New validates the options and binds the listeners. If it fails, nothing stays
// bound except Options.Relays, which the caller owns until New succeeds.
func New(o Options) (*Gateway, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	certs, err := loadCertificates(&o)
	if err != nil {
		return nil, err
	}
	g := &Gateway{
		o: o, certs: certs, account: newAccount(), members: newMembers(), log: o.Logger,
		closing: make(chan struct{}),
		via:     newVia(o.Node, o.Location),
		access:  newAccessLog(o.AccessLog, o.Limits.LogRate),
	}
	ctx, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	if err := g.bind(ctx); err != nil {
		cancel()
		return nil, errors.Join(err, g.unbind())
	}
	if o.Registerer != nil {
		if err := o.Registerer.Register(newCollector(g)); err != nil {
			cancel()
			return nil, errors.Join(fmt.Errorf("registering gateway metrics: %w", err), g.unbind())
		}
	}
	return g, nil
}

func (g *Gateway) bind(ctx context.Context) error {
	for _, l := range g.o.Listen {
		bound, err := g.o.Bind(l.Address, func() (net.Listener, error) { return (&net.ListenConfig{}).Listen(ctx, "tcp", l.Address) })
		if err != nil {
			return fmt.Errorf("binding gateway listener %q: %w", l.Address, err)
		}
		g.fronts = append(g.fronts, g.newFront(ctx, bound, l.TLS, false))
	}
	if g.o.Relays != nil {
		g.relays = g.newFront(ctx, g.o.Relays, false, true)
	}
	return nil
}

// unbind closes what bind opened, but not the relay listener.
func (g *Gateway) unbind() error {
	var errs []error
	for _, f := range g.fronts {
		errs = append(errs, f.listener.Close())
	}
	return errors.Join(errs...)
}

// Start serves until Shutdown.
func (g *Gateway) Start() error {
	for _, f := range g.all() {
		g.serving.Go(func() { f.serve(g.log) })
	}
	g.access.start()
	if len(g.certs.files) > 0 {
		g.serving.Go(func() { g.certs.watch(g.o.Limits.Reload, g.closing) })
	}
	return nil
}

// Addrs returns the bound addresses, in the order of Options.Listen.
func (g *Gateway) Addrs() []net.Addr {
	var out []net.Addr
	for _, f := range g.fronts {
		out = append(out, f.listener.Addr())
	}
	return out
}

func (g *Gateway) all() []*front {
	if g.relays == nil {
		return g.fronts
	}
	return append(slices.Clip(g.fronts), g.relays)
}

// Leave takes the node out of service while other nodes replace it. Its status
// paths report that it is leaving, open connections are closed with a response,
// spread over the time, and new requests are relayed as Router decides. This
// lasts for the largest TTL of our names plus Limits.Linger, or until ctx ends.
// Then the client listeners close and Leave returns; Shutdown comes next.
func (g *Gateway) Leave(ctx context.Context, ttl time.Duration) error {
	wait := ttl + g.o.Limits.Linger
	g.presence.leave(time.Now(), wait)
	timer := time.NewTimer(wait)
	defer timer.Stop()
	var err error
	select {
	case <-timer.C:
	case <-g.closing:
	case <-ctx.Done():
		err = fmt.Errorf("leaving as a gateway: %w", ctx.Err())
	}
	for _, f := range g.fronts {
		f.stop()
	}
	return err
}

// Shutdown drains the gateway: it accepts no new connections, closes those that
// send a request within Limits.Farewell with the response, completes the
// requests in progress and then closes the tunnels. When ctx ends, the rest is
// cut off, but tunnels still get a Close frame. A second call returns the
// result of the first.
func (g *Gateway) Shutdown(ctx context.Context) error {
	g.shutdown.Do(func() { g.shutdownE = g.drain(ctx) })
	return g.shutdownE
}

// front is one listener and its server.
type front struct {
	listener *limitedListener
	server   *http.Server
	tls      bool
	stopped  atomic.Bool
}

// newFront returns a server for clients, or for authenticated peers, which send
// HTTP/1.1 only.
func (g *Gateway) newFront(ctx context.Context, l net.Listener, secure, relays bool) *front {
	limits := g.o.Limits
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(!secure && !relays)
	f := &front{listener: newLimitedListener(l, g.o, &g.account.conns), tls: secure, server: &http.Server{
		Handler:           g.handler(relays),
		Protocols:         protocols,
		ReadHeaderTimeout: limits.Header,
		IdleTimeout:       limits.Idle,
		MaxHeaderBytes:    limits.HeaderBytes,
		ErrorLog:          slog.NewLogLogger(g.log.Handler(), slog.LevelDebug), // net/http's messages about clients
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ConnContext:       connContext,
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: limits.Streams,
			SendPingTimeout:      limits.Stall / 2,
			PingTimeout:          limits.Stall / 4,
			WriteByteTimeout:     limits.Stall,
		},
	}}
	if relays {
		f.server.IdleTimeout = relayIdle
	}
	if secure {
		f.server.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: g.GetCertificate, NextProtos: []string{"h2", "http/1.1"}}
	}
	return f
}

// serve returns when the listener is closed.
func (f *front) serve(log *slog.Logger) {
	var err error
	if f.tls {
		err = f.server.ServeTLS(f.listener, "", "")
	} else {
		err = f.server.Serve(f.listener)
	}
	if !errors.Is(err, http.ErrServerClosed) && !f.stopped.Load() {
		log.Error("gateway listener failed", "address", f.listener.Addr().String(), "error", err)
	}
}

// stop closes the listener, even if Serve was never called; open connections
// stay.
func (f *front) stop() {
	f.stopped.Store(true)
	_ = f.listener.Close()
}

// connKey is the context key of a request's *conn.
type connKey struct{}

// connContext is an http.Server's ConnContext.
func connContext(ctx context.Context, c net.Conn) context.Context {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn()
	}
	return context.WithValue(ctx, connKey{}, c)
}
