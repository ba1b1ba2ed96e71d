package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"meridian/gateway/accesslog"
	"meridian/gateway/clientconn"
	"meridian/gateway/clientrules"
	"meridian/gateway/fairshare"
	"meridian/gateway/headers"
	"meridian/gateway/peerlink"
	"meridian/gateway/servercert"
	"meridian/gateway/stats"
	"meridian/gateway/tunnel"
	"meridian/gateway/wire/front"
	"meridian/gateway/wire/proxyheader"
	"meridian/internal/bufpool"
	"meridian/internal/network/arrivals"
	"meridian/internal/panics"
)

// Gateway is the HTTP gateway of one node.
type Gateway struct {
	opts          Options
	frontends     []*frontend
	relayFrontend *frontend // nil if the node accepts no relayed requests
	certs         *servercert.Store
	stats         *stats.Recorder
	conns         *clientconn.Group
	shares        *fairshare.Ledger
	peers         *peerlink.Table
	availability  availability
	log           *slog.Logger
	access        *accesslog.Log // nil if the access log is disabled
	loops         headers.LoopGuard
	compressor    *clientrules.Compressor
	buffers       bufpool.Pool[[bufferSize]byte]
	bulk          bulkBuffers
	tunnels       tunnel.Set
	inFlight      atomic.Int64 // number of in-flight requests
	relaying      atomic.Int64 // number of in-flight requests that are being relayed to a peer
	awaited       awaitedRequests
	serving       sync.WaitGroup
	cancel        context.CancelFunc // cancels all requests and tunnels
	closing       chan struct{}      // closed by Shutdown
	shutdown      sync.Once
	shutdownErr   error
}

// New validates the options and binds the listeners. If it fails, it closes the
// listeners that it has bound. It does not close Options.Relays, which the caller owns
// until New succeeds.
func New(o Options) (*Gateway, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	certs, err := servercert.Load(servercert.Options{
		Files: o.Certificates, Issued: o.Issued, Retry: o.RetryCertificates, Names: o.ServedNames, Logger: o.Logger,
	})
	if err != nil {
		return nil, err
	}
	g := &Gateway{
		opts: o, certs: certs, stats: stats.New(), log: o.Logger,
		closing: make(chan struct{}), compressor: clientrules.NewCompressor(),
		loops:  headers.NewLoopGuard(o.Node, o.Location),
		access: accesslog.New(o.AccessLog, o.Limits.LogRate),
	}
	g.peers = peerlink.New(peerlink.Options{
		Transport: o.Peers.RelayTransport, PingPath: StatusPath, Go: g.background, Logger: o.Logger,
	})
	g.conns = clientconn.NewGroup(clientconn.Options{
		Connections: o.Limits.Connections, HeaderBytes: o.Limits.HeaderBytes, Header: o.Limits.Header, Stall: o.Limits.Stall,
		Trusted: o.Trusted, Samples: o.Samples, Backups: o.Routed.Backups, Unpin: g.unpinAt, Logger: o.Logger,
		Random: o.Random, Streams: o.Limits.Streams,
	})
	g.shares = fairshare.NewLedger(o.OpenFiles, &g.conns.Open)
	ctx, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	if err := g.bind(ctx); err != nil {
		return nil, errors.Join(err, g.unbind())
	}
	if o.Registerer != nil {
		metrics := stats.CollectorOptions{Location: o.Location, Counts: g.Counts, HasAPI: o.HasAPI, HasProfile: o.HasProfile}
		if err := o.Registerer.Register(g.stats.Collector(metrics)); err != nil {
			return nil, errors.Join(fmt.Errorf("registering gateway metrics: %w", err), g.unbind())
		}
	}
	return g, nil
}

func (g *Gateway) bind(ctx context.Context) error {
	for _, l := range g.opts.Listen {
		bound, err := g.opts.Bind(l.Address, func() (net.Listener, error) { return (&net.ListenConfig{}).Listen(ctx, "tcp", l.Address) })
		if err != nil {
			return fmt.Errorf("binding gateway listener %q: %w", l.Address, err)
		}
		g.frontends = append(g.frontends, g.newFrontend(ctx, bound, l, false))
	}
	if g.opts.Relays != nil {
		g.relayFrontend = g.newFrontend(ctx, g.opts.Relays, Listener{}, true)
	}
	return nil
}

// unbind closes the client listeners after New has failed.
func (g *Gateway) unbind() error {
	g.cancel()
	var errs []error
	for _, f := range g.frontends {
		errs = append(errs, f.listener.Close())
	}
	return errors.Join(errs...)
}

// Start starts serving in the background, until Shutdown is called.
func (g *Gateway) Start() error {
	for _, f := range g.allFrontends() {
		g.serving.Go(func() { f.serve(g.log) })
	}
	g.access.Start()
	if len(g.opts.Certificates) > 0 {
		g.serving.Go(func() { g.certs.Watch(g.opts.Limits.Reload, g.closing) })
	}
	return nil
}

// Addrs returns the bound addresses, in the order of Options.Listen.
func (g *Gateway) Addrs() []net.Addr {
	var out []net.Addr
	for _, f := range g.frontends {
		out = append(out, f.listener.Addr())
	}
	return out
}

// Certificates returns the certificates that the gateway presents.
func (g *Gateway) Certificates() *servercert.Store { return g.certs }

// AccessLog returns the access log, which layer 4 listeners share. It is nil if the log is disabled.
func (g *Gateway) AccessLog() *accesslog.Log { return g.access }

// PeerLinks returns the gateway's connections to other nodes.
func (g *Gateway) PeerLinks() *peerlink.Table { return g.peers }

// Arrivals returns the record of when connections last arrived.
func (g *Gateway) Arrivals() *arrivals.Log { return &g.conns.Arrivals }

// ProxySenders returns the record of recent PROXY protocol headers.
func (g *Gateway) ProxySenders() *proxyheader.Senders { return &g.conns.ProxySenders }

// background runs f in a goroutine that Shutdown waits for.
func (g *Gateway) background(f func()) {
	g.inFlight.Add(1)
	go func() {
		defer g.inFlight.Add(-1)
		f()
	}()
}

func (g *Gateway) allFrontends() []*frontend {
	if g.relayFrontend == nil {
		return g.frontends
	}
	return append(slices.Clip(g.frontends), g.relayFrontend)
}

// Shutdown drains the gateway. It stops accepting connections, closes keep-alive
// connections with their next response if a request arrives within Limits.KeepAliveGrace,
// waits for in-flight requests, and then closes the tunnels.
//
// When ctx is done, the remaining requests are aborted, but WebSockets still get a
// Close frame. That is an error, unless the cause is ErrDrainCutShort. Further calls return
// the result of the first.
// HTTP/2 clients get GOAWAY, so that they reconnect without losing requests or gRPC calls.
func (g *Gateway) Shutdown(ctx context.Context) error {
	g.shutdown.Do(func() { g.shutdownErr = g.drain(ctx) })
	return g.shutdownErr
}

// frontend is one listener and its HTTP server.
type frontend struct {
	listener *clientconn.Listener
	server   *http.Server // configures front, and serves the connections that front hands over
	front    *front.Server
	tls      bool
	stopped  atomic.Bool
}

// relayStallFactor lengthens the stall timeout of writes to a peer, which applies its own to the client. A slow
// client has to take megabytes from the buffers between the nodes before a write can continue.
const relayStallFactor = 30

// newFrontend returns the frontend for l. If relays is true, it serves authenticated
// peers, which use only HTTP/1.1.
func (g *Gateway) newFrontend(ctx context.Context, l net.Listener, config Listener, relays bool) *frontend {
	limits, secure := g.opts.Limits, config.TLS
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(!secure && !relays)
	f := &frontend{listener: g.conns.Listen(l, config.AcceptProxy), tls: secure, server: &http.Server{
		Handler:             g.handler(relays),
		Protocols:           protocols,
		ReadHeaderTimeout:   limits.Header,
		IdleTimeout:         limits.Idle,
		MaxHeaderBytes:      limits.HeaderBytes,
		MaxHeaderValueCount: limits.HeaderBytes, // only the size is limited; in HTTP/2, each cookie is a value
		ErrorLog:            panics.ServerLog(g.log),
		BaseContext:         func(net.Listener) context.Context { return ctx },
		ConnContext:         clientconn.NewContext,
		ConnState:           g.trackConn,
		// The gateway pings an HTTP/2 client that has been silent for half of gateway.limits.stallTimeout.
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: limits.Streams,
			SendPingTimeout:      limits.Stall / 2,
			PingTimeout:          limits.Stall / 4,
		},
	}}
	if relays {
		f.server.IdleTimeout = peerlink.ServerIdleTimeout
		f.listener.Stall *= relayStallFactor
	}
	if secure {
		f.server.TLSConfig = g.serverTLSConfig(config.PreferHTTP1)
	}
	f.front = front.New(f.server)
	return f
}

// serve serves requests until the frontend is shut down.
func (f *frontend) serve(log *slog.Logger) {
	f.front.Serve(f.listener, func(err error) {
		if !f.stopped.Load() {
			log.Error("gateway listener failed", "address", f.listener.Addr().String(), "error", err)
		}
	})
}

// stop closes the listener, even if serve was never called. It leaves open connections
// alone.
func (f *frontend) stop() {
	f.stopped.Store(true)
	_ = f.listener.Close()
}
