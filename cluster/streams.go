package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"
)

// handshakeTimeout is for dialling and for the TLS handshake.
const handshakeTimeout = 5 * time.Second

// Limits of connections during their handshake.
const (
	maxHandshakesEach = 1024 // of one address
	maxHandshakes     = 2048
)

// streams are the connections between nodes: calls and relays.
type streams struct {
	o          Options
	proof      proof
	listener   net.Listener
	handshakes *limiter[string]
	calls      *callServer
	relay      *relays
	pool       *pool
	metrics    *streamMetrics
	refusals   logLimiter

	running    sync.WaitGroup
	stopAccept context.CancelFunc // no more connections, handshakes, requests
	stopWork   context.CancelFunc // no more handlers
}

// newStreams binds. The options are complete.
func newStreams(o Options) (*streams, error) {
	p, err := newTLSProof(o.Identity, o.Trusted)
	if err != nil {
		return nil, err
	}
	return newProvedStreams(o, p)
}

func newProvedStreams(o Options, p proof) (*streams, error) {
	listener, err := o.Network.Listen(o.Streams)
	if err != nil {
		return nil, fmt.Errorf("listening for peer streams on %q: %w", o.Streams, err)
	}
	s := &streams{
		o: o, proof: p, listener: listener, handshakes: newLimiter[string](maxHandshakesEach, maxHandshakes), relay: newRelays(listener.Addr()),
		stopAccept: func() {}, stopWork: func() {},
	}
	s.metrics = newStreamMetrics(s.relay.inside.count)
	if err := s.metrics.register(o.Registerer); err != nil {
		listener.Close()
		return nil, fmt.Errorf("registering metrics of peer streams: %w", err)
	}
	s.calls = newCallServer(o.Handlers, o.Logger, s.metrics)
	s.pool = newPool(func(ctx context.Context, to NodeID) (net.Conn, error) { return s.dial(ctx, to, callProtocol) })
	return s, nil
}

// addr is where streams are bound.
func (s *streams) addr() string { return s.listener.Addr().String() }

// relays accepts relay connections.
func (s *streams) relays() net.Listener { return s.relay }

// start serves until shutdown.
func (s *streams) start() {
	accepting, stopAccept := context.WithCancel(context.Background())
	working, stopWork := context.WithCancel(context.Background())
	s.stopAccept, s.stopWork = stopAccept, stopWork
	s.running.Go(func() { s.accept(accepting, working) })
}

// shutdown accepts no more connections and calls, waits until ctx ends for the
// handlers that run, then cancels them. Relay connections stay open: they
// belong to the code that accepted or dialled them.
func (s *streams) shutdown(ctx context.Context) error {
	s.stopAccept()
	err := s.listener.Close()
	if errors.Is(err, net.ErrClosed) {
		err = nil
	}
	_ = s.relay.Close() // never fails
	s.pool.close()
	done := make(chan struct{})
	go func() { s.running.Wait(); close(done) }()
	select {
	case <-done:
	case <-ctx.Done():
		err = errors.Join(err, fmt.Errorf("waiting for calls of other nodes: %w", ctx.Err()))
	}
	s.stopWork()
	<-done
	return err
}

// streamPause is how long to wait after a failed accept, which happens at a
// limit of the system.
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
		if skipped, ok := s.refusals.allow(); ok {
			s.o.Logger.Warn("accepting peer connection failed", "error", err, "lines_skipped", skipped)
		}
		select {
		case <-time.After(streamPause):
		case <-accepting.Done():
			return
		}
	}
}

// serve authenticates a connection and passes it on by its protocol.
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

var errTooManyHandshakes = errors.New("too many connections at their handshake")

func (s *streams) admit(ctx context.Context, raw net.Conn) (conn net.Conn, from NodeID, protocol string, err error) {
	host, _, err := net.SplitHostPort(raw.RemoteAddr().String())
	if err != nil {
		host = "" // addresses of any other form count as one
	}
	if !s.handshakes.acquire(host) {
		return nil, "", "", errTooManyHandshakes
	}
	defer s.handshakes.release(host)
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	return s.proof.server(ctx, raw)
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
	if skipped, ok := s.refusals.allow(); ok {
		s.o.Logger.LogAttrs(context.Background(), slog.LevelWarn, "peer stream refused",
			slog.String("address", raw.RemoteAddr().String()), slog.String("reason", reason), slog.Any("error", err), slog.Int("lines_skipped", skipped))
	}
}

// dial opens a connection to a node and authenticates it.
func (s *streams) dial(ctx context.Context, to NodeID, protocol string) (net.Conn, error) {
	at, err := s.addressOf(to)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	raw, err := s.o.Network.Dial(ctx, at)
	if err != nil {
		return nil, fmt.Errorf("connecting to node %s: %w", to, err)
	}
	conn, err := s.proof.client(ctx, raw, to, protocol)
	if err != nil {
		raw.Close()
		return nil, fmt.Errorf("connecting to node %s at %s: %w", to, at, err)
	}
	s.metrics.dialled.WithLabelValues(protocol).Inc()
	return conn, nil
}

func (s *streams) addressOf(to NodeID) (string, error) {
	for _, p := range s.o.Roster() {
		if p.ID == to && p.Streams != "" {
			return p.Streams, nil
		}
	}
	return "", fmt.Errorf("node %s: %w", to, ErrUnknownPeer)
}

// Limits of the streams to one node.
const (
	maxCallsEach = 64 // at once; more wait
	maxIdle      = 4
	idleTime     = 60 * time.Second
)

// pool keeps call streams to other nodes.
type pool struct {
	dial    func(ctx context.Context, to NodeID) (net.Conn, error)
	readers sync.WaitGroup

	mu     sync.Mutex
	closed bool
	peers  map[NodeID]*peerStreams
	open   map[*callConn]struct{}
}

// peerStreams are those to one node.
type peerStreams struct {
	slots chan struct{} // one for each call that runs
	idle  []*callConn   // the one used last is the last
}

func newPool(dial func(ctx context.Context, to NodeID) (net.Conn, error)) *pool {
	return &pool{dial: dial, peers: map[NodeID]*peerStreams{}, open: map[*callConn]struct{}{}}
}

// enter waits until a call to a node may run; the caller calls leave after it.
func (p *pool) enter(ctx context.Context, to NodeID) (leave func(), err error) {
	slots := p.slots(to)
	select {
	case slots <- struct{}{}:
		return func() { <-slots }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (p *pool) slots(to NodeID) chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.peer(to).slots
}

// peer returns the streams to a node; the lock is held.
func (p *pool) peer(to NodeID) *peerStreams {
	s, ok := p.peers[to]
	if !ok {
		s = &peerStreams{slots: make(chan struct{}, maxCallsEach)}
		p.peers[to] = s
	}
	return s
}

// take returns an idle stream, or nil.
func (p *pool) take(to NodeID) *callConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peer(to)
	for len(s.idle) > 0 {
		last := len(s.idle) - 1
		c := s.idle[last]
		s.idle[last] = nil
		s.idle = s.idle[:last]
		if c.idle.Stop() && c.alive() {
			return c
		}
	}
	return nil
}

// fresh opens a stream.
func (p *pool) fresh(ctx context.Context, to NodeID) (*callConn, error) {
	conn, err := p.dial(ctx, to)
	if err != nil {
		return nil, err
	}
	c := newCallConn(conn)
	if !p.adopt(c, to) {
		conn.Close()
		return nil, ErrStopped
	}
	return c, nil
}

// adopt starts to read from a stream; false: the pool is closed.
func (p *pool) adopt(c *callConn, to NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	p.open[c] = struct{}{}
	p.readers.Go(func() {
		c.read()
		p.forget(c, to)
	})
	return true
}

func (p *pool) forget(c *callConn, to NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.open, c)
	s := p.peer(to)
	if i := slices.Index(s.idle, c); i >= 0 {
		c.idle.Stop()
		s.idle = slices.Delete(s.idle, i, i+1)
	}
}

// put keeps a stream for the next call, or closes it.
func (p *pool) put(c *callConn, to NodeID) {
	if !p.keep(c, to) {
		c.conn.Close()
	}
}

func (p *pool) keep(c *callConn, to NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peer(to)
	if p.closed || len(s.idle) >= maxIdle || !c.alive() {
		return false
	}
	c.idle = time.AfterFunc(idleTime, func() { c.conn.Close() })
	s.idle = append(s.idle, c)
	return true
}

// close ends all streams, and with them the calls that run on them.
func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	open := make([]*callConn, 0, len(p.open))
	for c := range p.open {
		open = append(open, c)
	}
	p.mu.Unlock()
	for _, c := range open {
		c.conn.Close()
	}
	p.readers.Wait()
}
