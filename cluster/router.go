package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"meridian/internal/loglimit"
)

// A load balancer may choose a node that is starting, stopping or dead, so a connection is
// tried several times.
const (
	forwardAttempts = 8
	forwardTimeout  = 2 * time.Second // of one attempt, which takes two round trips
)

// router reaches other nodes, either directly or through their load balancer.
type router struct {
	network  Network
	guard    *guard // set by assemble
	own      string // this node's load balancer, if it has one
	log      *slog.Logger
	failures loglimit.Limiter
	running  sync.WaitGroup

	mu        sync.Mutex
	closed    bool
	tunnels   map[string]*packetTunnel // by load balancer
	forwarded map[*forwardedConn]bool
}

func newRouter(o Options) *router {
	return &router{
		network: o.Network, own: o.LoadBalancer, log: o.Logger,
		tunnels: map[string]*packetTunnel{}, forwarded: map[*forwardedConn]bool{},
	}
}

// direct reports whether a node with the load balancer own can connect to the addresses
// of a node with the load balancer other.
func direct(own, other string) bool { return other == "" || other == own }

// dial connects to a node that has the given address and load balancer.
func (r *router) dial(ctx context.Context, address, balancer string, request forwardRequest) (conn net.Conn, err error) {
	if direct(r.own, balancer) {
		return r.network.Dial(ctx, address)
	}
	for range forwardAttempts {
		if conn, err = r.attempt(ctx, balancer, request); err == nil {
			return conn, nil
		}
		if ctx.Err() != nil || errors.Is(err, errTargetUnreachable) {
			break
		}
	}
	return nil, fmt.Errorf("through load balancer %s: %w", balancer, err)
}

func (r *router) attempt(ctx context.Context, balancer string, request forwardRequest) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	conn, err := r.network.Dial(ctx, balancer)
	if err != nil {
		return nil, err
	}
	c := &forwardedConn{Conn: conn, router: r}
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

// retire notifies the owners of the connections that pass through a node, which has left
// or failed. It does not block.
func (r *router) retire(forwarder NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := range r.forwarded {
		if c.forwarder == forwarder {
			c.retired = true
			c.notify()
		}
	}
}

// close ends the packet tunnels. Other connections belong to the code that dialled them.
func (r *router) close() {
	r.mu.Lock()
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

	retired  bool // guarded by router.mu, like onRetire
	onRetire func()
}

// notify starts onRetire if it is due. router.mu is held.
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
