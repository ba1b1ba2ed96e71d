package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"meridian/internal/backoff"
	"meridian/internal/loglimit"
)

// A load balancer may choose a node that is starting, stopping or dead, so a connection is
// tried several times.
const (
	forwardAttempts = 8
	forwardTimeout  = 2 * time.Second        // per attempt, which takes two round trips
	forwardStagger  = 500 * time.Millisecond // delay before the next parallel attempt
)

// departureGrace is how long connections stay open after gossip reports a node as gone. The delay
// leaves time to learn that the node left cleanly or is still alive.
const departureGrace = time.Second

// router reaches other nodes, either directly or through their load balancer.
type router struct {
	network  Network
	guard    *guard // set by assemble
	own      string // this node's load balancer, if it has one
	log      *slog.Logger
	failures loglimit.Limiter
	running  sync.WaitGroup
	done     chan struct{} // closed by close

	mu        sync.Mutex
	closed    bool
	tunnels   map[string]*packetTunnel // by load balancer
	failed    map[string]tunnelFailure // by load balancer
	forwarded map[*forwardedConn]bool
}

func newRouter(o Options) *router {
	return &router{
		network: o.Network, own: o.LoadBalancer, log: o.Logger, done: make(chan struct{}),
		tunnels: map[string]*packetTunnel{}, failed: map[string]tunnelFailure{}, forwarded: map[*forwardedConn]bool{},
	}
}

// direct reports whether a peer can be dialled directly. That is the case if it has no load
// balancer or shares ours.
// The choice is made for each peer, so a cluster can mix regions with and without a load balancer.
func direct(own, other string) bool { return other == "" || other == own }

// dial connects to a node that has the given address and load balancer.
func (r *router) dial(ctx context.Context, address, balancer string, request forwardRequest) (net.Conn, error) {
	if direct(r.own, balancer) {
		return r.network.Dial(ctx, address)
	}
	conn, err := r.dialBalancer(ctx, balancer, request)
	if err != nil {
		return nil, fmt.Errorf("through load balancer %s: %w", balancer, err)
	}
	return conn, nil
}

type dialResult struct {
	conn net.Conn
	err  error
}

// dialBalancer makes up to forwardAttempts connections to a load balancer, and returns the first
// one that a node agrees to forward. It starts the next attempt after forwardStagger even if the
// previous one is still pending, so that an unresponsive node cannot use up the caller's deadline.
func (r *router) dialBalancer(ctx context.Context, balancer string, request forwardRequest) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	var attempts sync.WaitGroup
	defer attempts.Wait()
	results := make(chan dialResult)
	started, finished := 0, 0
	defer func() {
		cancel()
		for range started - finished {
			if late := <-results; late.err == nil {
				late.conn.Close()
			}
		}
	}()
	for {
		if started < forwardAttempts {
			started++
			attempts.Go(func() {
				conn, err := r.attempt(ctx, balancer, request)
				results <- dialResult{conn, err}
			})
		}
		select {
		case <-time.After(forwardStagger):
		case got := <-results:
			finished++
			if got.err == nil || errors.Is(got.err, errTargetUnreachable) || ctx.Err() != nil || finished == forwardAttempts {
				return got.conn, got.err
			}
		}
	}
}

func (r *router) attempt(ctx context.Context, balancer string, request forwardRequest) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	conn, err := r.network.Dial(ctx, balancer)
	if err != nil {
		return nil, err
	}
	c := &forwardedConn{Conn: conn, router: r, target: request.target}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	if _, err = conn.Write(r.guard.sealForwardRequest(request)); err == nil {
		c.forwarder, err = readForwardReply(conn)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forwarded[c] = true
	return c, nil
}

// departed prevents the reuse of connections that are forwarded by a node that has left or failed.
// It does not block.
//
// If the node has failed, departed also closes the connections forwarded by or to it, after
// departureGrace. They might never time out otherwise, because a load balancer keeps acknowledging
// data.
func (r *router) departed(node NodeID, failed func(NodeID) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var affected []*forwardedConn
	for c := range r.forwarded {
		if c.forwarder == node {
			c.retired = true
			c.notify()
		}
		if c.forwarder == node || c.target == node {
			affected = append(affected, c)
		}
	}
	if r.closed || len(affected) == 0 {
		return
	}
	r.running.Go(func() {
		if backoff.Sleep(r.done, departureGrace) && failed(node) {
			for _, c := range affected {
				_ = c.Close() // its owner may have closed it already
			}
		}
	})
}

// close ends the packet tunnels. Other connections belong to the code that dialled them.
func (r *router) close() {
	r.mu.Lock()
	if !r.closed {
		close(r.done)
	}
	r.closed = true
	for _, t := range r.tunnels {
		t.cancel()
	}
	r.mu.Unlock()
	r.running.Wait()
}

// forwardedConn is a connection through a load balancer and a forwarder.
type forwardedConn struct {
	net.Conn
	router    *router
	forwarder NodeID
	target    NodeID // empty for a packet tunnel

	retired  bool // the forwarding node has left or failed; router.mu guards this and onRetire
	onRetire func()
}

// notify starts the onRetire callback if the forwarding node has left or failed. router.mu must be
// held.
func (c *forwardedConn) notify() {
	if c.retired && c.onRetire != nil && !c.router.closed {
		c.router.running.Go(c.onRetire)
		c.onRetire = nil
	}
}

// NetConn returns the connection to the load balancer.
func (c *forwardedConn) NetConn() net.Conn { return c.Conn }

func (c *forwardedConn) Close() error {
	c.router.mu.Lock()
	delete(c.router.forwarded, c)
	c.router.mu.Unlock()
	return c.Conn.Close()
}

// OnRetire arranges for f to run in its own goroutine when the node that forwards conn
// leaves or fails. The owner should then finish the current request and close conn. For a
// direct connection, f never runs.
func OnRetire(conn net.Conn, f func()) {
	switch c := conn.(type) {
	case *forwardedConn:
		c.router.mu.Lock()
		defer c.router.mu.Unlock()
		c.onRetire = f
		c.notify()
	case interface{ NetConn() net.Conn }:
		OnRetire(c.NetConn(), f)
	}
}
