package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"meridian/internal/await"
	"meridian/internal/backoff"
	"meridian/internal/loglimit"
)

// Errors of streams.
var (
	ErrUnknownPeer  = errors.New("node is not registered or has no peer stream address")
	ErrWrongNode    = errors.New("connected to the wrong node")
	ErrTooLarge     = errors.New("body too large")
	ErrRelayRefused = errors.New("node does not accept relay connections")
	errProtocol     = errors.New("malformed stream")
)

// handshakeTimeout limits the time for connecting to a node and for the TLS handshake.
const handshakeTimeout = 5 * time.Second

// Limits on concurrent handshakes.
const (
	maxHandshakesEach = 1024 // per source address
	maxHandshakes     = 2048
)

// streams manages the authenticated connections between nodes, which carry calls and relays.
type streams struct {
	o          Options
	auth       authenticator
	router     *router
	listener   net.Listener
	handshakes *limiter[string]
	calls      *callServer
	relay      *relays
	pool       *pool
	metrics    *streamMetrics
	refusals   loglimit.Limiter

	running    sync.WaitGroup
	stopAccept context.CancelFunc // stops accepting connections and requests
	stopWork   context.CancelFunc // cancels running handlers
}

// newStreams opens the listener. o must already have its defaults applied.
func newStreams(o Options) (*streams, error) {
	p, err := newTLSAuthenticator(o.Identity, o.Trusted)
	if err != nil {
		return nil, err
	}
	return newStreamsWithAuth(o, p)
}

func newStreamsWithAuth(o Options, p authenticator) (*streams, error) {
	listener, err := o.Network.Listen(o.Streams)
	if err != nil {
		return nil, fmt.Errorf("listening for peer streams on %q: %w", o.Streams, err)
	}
	s := &streams{
		o: o, router: newRouter(o), auth: p, listener: listener,
		handshakes: newLimiter[string](maxHandshakesEach, maxHandshakes), relay: newRelays(listener.Addr()),
		stopAccept: func() {}, stopWork: func() {},
	}
	s.metrics = newStreamMetrics(s.relay.slots.count)
	if err := s.metrics.Register(o.Registerer); err != nil {
		listener.Close()
		return nil, fmt.Errorf("registering peer stream metrics: %w", err)
	}
	s.calls = newCallServer(o.Handlers, o.Logger, s.metrics)
	s.pool = newPool(func(ctx context.Context, to NodeID) (net.Conn, error) { return s.dial(ctx, to, callProtocol) })
	return s, nil
}

// start serves until shutdown.
func (s *streams) start() {
	accepting, stopAccept := context.WithCancel(context.Background())
	working, stopWork := context.WithCancel(context.Background())
	s.stopAccept, s.stopWork = stopAccept, stopWork
	s.running.Go(func() { s.accept(accepting, working) })
}

// shutdown stops accepting calls and waits for running handlers, canceling them when ctx is done.
// Relay connections stay open, because they belong to the code that accepted or dialled them.
func (s *streams) shutdown(ctx context.Context) error {
	s.stopAccept()
	err := s.listener.Close()
	if errors.Is(err, net.ErrClosed) {
		err = nil
	}
	_ = s.relay.Close() // never fails
	s.pool.close()
	done := await.Idle(&s.running)
	if await.Done(ctx, done) != nil {
		err = errors.Join(err, fmt.Errorf("waiting for calls from other nodes to finish: %w", ctx.Err()))
	}
	s.stopWork()
	<-done
	return err
}

// streamPause is the delay after Accept fails, for example for lack of file descriptors.
const streamPause = 50 * time.Millisecond

func (s *streams) accept(accepting, working context.Context) {
	for {
		conn, err := s.listener.Accept()
		if err == nil {
			s.running.Go(func() { s.serve(accepting, working, conn) })
			continue
		}
		if accepting.Err() != nil || errors.Is(err, net.ErrClosed) {
			return
		}
		if skipped, ok := s.refusals.Allow(1, time.Second); ok {
			s.o.Logger.Warn("accepting peer connection failed", "error", err, "lines_skipped", skipped)
		}
		if !backoff.Sleep(accepting.Done(), streamPause) {
			return
		}
	}
}

// serve authenticates an incoming connection. Depending on the negotiated protocol, it then passes
// the connection to the relay listener or to the call server.
func (s *streams) serve(accepting, working context.Context, raw net.Conn) {
	conn, from, protocol, err := s.admit(accepting, raw)
	if err != nil {
		raw.Close()
		if accepting.Err() == nil {
			s.refuse(raw, err)
		}
		return
	}
	if protocol == relayProtocol {
		s.metrics.offered(s.relay.offer(accepting, conn, from))
		return
	}
	s.calls.serve(accepting, working, conn, from)
}

var errTooManyHandshakes = errors.New("too many handshakes in progress")

func (s *streams) admit(ctx context.Context, raw net.Conn) (conn net.Conn, from NodeID, protocol string, err error) {
	host := hostOf(raw.RemoteAddr())
	if !s.handshakes.acquire(host) {
		return nil, "", "", errTooManyHandshakes
	}
	defer s.handshakes.release(host)
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	return s.auth.server(ctx, raw)
}

func (s *streams) refuse(raw net.Conn, err error) {
	reason := "handshake"
	switch {
	case errors.Is(err, errTooManyHandshakes):
		reason = "crowded"
	case errors.Is(err, ErrUntrusted):
		reason = "untrusted"
	}
	s.metrics.refuse(reason)
	if skipped, ok := s.refusals.Allow(1, time.Second); ok {
		s.o.Logger.LogAttrs(context.Background(), slog.LevelWarn, "peer stream refused",
			slog.String("address", raw.RemoteAddr().String()), slog.String("reason", reason), slog.Any("error", err), slog.Int("lines_skipped", skipped))
	}
}

// dial opens a connection to a node and authenticates it.
func (s *streams) dial(ctx context.Context, to NodeID, protocol string) (net.Conn, error) {
	peer, err := s.peer(to)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	raw, err := s.connect(ctx, peer)
	if err != nil {
		return nil, fmt.Errorf("connecting: %w", err)
	}
	conn, err := s.auth.client(ctx, raw, to, protocol)
	if err != nil {
		raw.Close()
		return nil, fmt.Errorf("connecting to %s: handshake failed: %w", peer.Streams, err)
	}
	s.metrics.dialled.WithLabelValues(protocol).Inc()
	return conn, nil
}

// connect opens a TCP connection to a node. Behind NAT without hairpinning, the nodes of one location
// reach each other only at their private addresses.
func (s *streams) connect(ctx context.Context, peer Peer) (net.Conn, error) {
	const localTimeout = 250 * time.Millisecond
	request := forwardRequest{forwardStream, peer.ID}
	if self, _ := s.peer(s.o.Identity.ID()); peer.PrivateStreams != "" && peer.Location == self.Location {
		for _, address := range []string{peer.Streams, peer.PrivateStreams} {
			attempt, cancel := context.WithTimeout(ctx, localTimeout)
			conn, err := s.router.dial(attempt, address, peer.LoadBalancer, request)
			if cancel(); err == nil {
				return conn, nil
			}
		}
	}
	return s.router.dial(ctx, peer.Streams, peer.LoadBalancer, request)
}

// peer returns a registered node that accepts streams.
func (s *streams) peer(to NodeID) (Peer, error) {
	for _, p := range s.o.Roster() {
		if p.ID == to && p.Streams != "" {
			return p, nil
		}
	}
	return Peer{}, fmt.Errorf("node %s: %w", to, ErrUnknownPeer)
}
