package cluster

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"meridian/internal/await"
)

// Limits of the streams to one node.
const (
	maxCallsEach = 64 // concurrent calls; further calls wait
	maxIdle      = 4
	idleTime     = 60 * time.Second
)

// pool is a connection pool for calls to other nodes.
type pool struct {
	dial    func(ctx context.Context, to NodeID) (net.Conn, error)
	readers sync.WaitGroup

	mu     sync.Mutex
	closed bool
	peers  map[NodeID]*peerStreams
	open   map[*callConn]struct{}
}

// peerStreams holds the call streams to one node.
type peerStreams struct {
	slots chan struct{} // semaphore for in-flight calls
	idle  []*callConn   // most recently used last
}

func newPool(dial func(ctx context.Context, to NodeID) (net.Conn, error)) *pool {
	return &pool{dial: dial, peers: map[NodeID]*peerStreams{}, open: map[*callConn]struct{}{}}
}

// acquire waits for a free slot for a call to a node. The caller must call release afterwards.
func (p *pool) acquire(ctx context.Context, to NodeID) (release func(), err error) {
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

// peer returns the pool's entry for a node, creating it if necessary. p.mu must be held.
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

// connect opens a stream.
func (p *pool) connect(ctx context.Context, to NodeID) (*callConn, error) {
	conn, err := p.dial(ctx, to)
	if err != nil {
		return nil, err
	}
	discardOnClose(conn) // any unacknowledged data belongs to an abandoned call
	c := newCallConn(conn)
	if !p.adopt(c, to) {
		conn.Close()
		return nil, ErrStopped
	}
	OnRetire(conn, func() { p.retire(c, to) })
	return c, nil
}

// adopt starts reading from a stream. It returns false if the pool is closed.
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

// retire closes a stream as soon as it is idle.
func (p *pool) retire(c *callConn, to NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.retired = true
	if slices.Contains(p.peer(to).idle, c) {
		c.idle.Reset(0)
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
	if p.closed || len(s.idle) >= maxIdle || c.retired || !c.alive() {
		return false
	}
	c.idle = time.AfterFunc(idleTime, func() { c.conn.Close() })
	s.idle = append(s.idle, c)
	return true
}

// close closes all connections, which makes the calls in progress fail.
func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	open := slices.Collect(maps.Keys(p.open))
	p.mu.Unlock()
	for _, c := range open {
		c.conn.Close()
	}
	p.readers.Wait()
}

// callConn is the client side of a call connection, which carries one call at a time. A goroutine
// reads from it continuously, so that a closed connection is noticed before it is reused.
type callConn struct {
	conn    net.Conn
	idle    *time.Timer   // idle timeout; guarded by pool.mu
	retired bool          // must not be reused; guarded by pool.mu
	broken  chan struct{} // closed when nothing more will be read
	reason  error         // read error; valid once broken is closed

	mu      sync.Mutex
	waiting chan callResponse // receives the response to the in-flight call; nil if there is none
}

func newCallConn(conn net.Conn) *callConn {
	return &callConn{conn: conn, broken: make(chan struct{})}
}

// read delivers responses to the waiting callers until the stream ends.
func (c *callConn) read() {
	from := bufio.NewReader(c.conn)
	for c.reason == nil {
		c.reason = c.readOne(from)
	}
	c.conn.Close()
	close(c.broken)
}

func (c *callConn) readOne(from *bufio.Reader) error {
	if _, err := from.Peek(1); err != nil {
		return err
	}
	c.mu.Lock()
	waiting := c.waiting
	c.mu.Unlock()
	if waiting == nil {
		return fmt.Errorf("unsolicited response: %w", errProtocol)
	}
	a, err := readResponse(from)
	if err != nil {
		return err
	}
	c.expect(nil)
	waiting <- a // buffered, so this does not block
	return nil
}

// expect sets the channel for the next response.
func (c *callConn) expect(waiting chan callResponse) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting = waiting
}

// alive reports whether a request may be sent.
func (c *callConn) alive() bool { return !await.Closed(c.broken) }

// roundTrip sends a request and waits for its response. After an error the stream
// is closed; sent reports whether any part of the request was sent.
func (c *callConn) roundTrip(ctx context.Context, r request) (a callResponse, sent bool, err error) {
	waiting := make(chan callResponse, 1)
	c.expect(waiting)
	stop := context.AfterFunc(ctx, func() { c.conn.Close() })
	sent, err = writeFrame(c.conn, r.head(), r.body)
	if err == nil {
		a, err = c.wait(waiting)
	}
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		return a, true, nil
	}
	c.conn.Close()
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return callResponse{}, sent, err
}

func (c *callConn) wait(waiting chan callResponse) (callResponse, error) {
	select {
	case a := <-waiting:
		return a, nil
	case <-c.broken:
	}
	select {
	case a := <-waiting: // the response arrived just before the stream ended
		return a, nil
	default:
		return callResponse{}, c.reason
	}
}
