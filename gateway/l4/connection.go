package l4

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/sampling"
	"meridian/internal/network/tcp"
)

// connection is a TCP connection of a client.
type connection struct {
	flow
	p      *Proxy
	record Connection // for Options.Done; its own goroutine fills it in
	opening

	accepted net.Conn // the client's socket; nil if another node relays the connection
	schedule sampling.Schedule

	mu         sync.Mutex
	client     net.Conn
	far        net.Conn // to a backend or another node; nil: not yet
	ended      Reason   // the side whose stream ended first, by what its failure is called; "": none has
	noResponse bool     // the backend's stream ended first, without any data
	over       bool     // nothing is copied any more
	release    func()   // gives it back from the loop that copies for it; nil: none does
	reason     Reason   // why it was cut off; "": it was not
	err        error
}

// serve handles a connection until it has ended. relayed is what another location
// has learnt about it; nil: it comes from a client.
func (p *Proxy) serve(client net.Conn, l *listener, relayed *opening) {
	c := &connection{flow: flow{listener: l, opened: time.Now()}, p: p, client: client}
	c.owner = c
	if relayed == nil {
		c.accepted = client
	}
	if !l.enter(&c.flow) {
		reset(client)
		return
	}
	err := c.begin(relayed)
	var refused *refusal
	switch {
	case err == nil:
		if c.carry() {
			return
		}
	case errors.Is(err, errCheck):
		c.record.Outcome = OutcomeCheck
	case errors.As(err, &refused):
		c.record.Outcome = OutcomeRefused
		c.cut(refused.reason, refused.err)
	}
	c.finish()
}

// errCut ends a connection that was cut off before anything could be copied.
var errCut = errors.New("cut off meanwhile")

// refusal is the error of a connection that is not served.
type refusal struct {
	reason Reason
	err    error
}

func (r *refusal) Error() string { return fmt.Sprintf("%s: %v", r.reason, r.err) }
func (r *refusal) Unwrap() error { return r.err }

// begin does all that comes before the copying.
func (c *connection) begin(relayed *opening) error {
	if relayed != nil {
		c.opening, c.record.Outcome = *relayed, OutcomeRelayedIn
	} else {
		c.record.Outcome = OutcomeHere
		c.from = backend.Client{Addr: addrOf(c.client.RemoteAddr()), Local: addrOf(c.client.LocalAddr())}
		if err := c.readOpening(); err != nil {
			return err
		}
	}
	far, err := c.connect()
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.far = far
	over := c.over
	c.mu.Unlock()
	if over {
		return errCut
	}
	if err := c.forward(far); err != nil {
		return &refusal{ReasonBackend, err}
	}
	return nil
}

// connect connects to whoever serves the connection.
func (c *connection) connect() (net.Conn, error) {
	d := Decision{Here: true}
	if c.record.Outcome == OutcomeHere {
		d = c.p.o.Route(c.from.ServerName, c.from.Addr.Addr())
	}
	switch {
	case d.Here:
		return c.dial()
	case len(d.Nodes) > 0:
		return c.relay(d.Nodes)
	}
	return nil, &refusal{d.Reason, nil}
}

// dial connects to the backend for the server name.
func (c *connection) dial() (net.Conn, error) {
	target := c.listener.target(c.from.ServerName)
	if target == "" {
		return nil, &refusal{ReasonNoRoute, nil}
	}
	far, err := c.p.o.Dial(c.p.running(), target, c.from)
	if err != nil {
		return nil, &refusal{ReasonBackend, err}
	}
	c.record.Backend, c.record.Address = far.Backend, far.Addr
	return far, nil
}

// relay connects to the first node that can be reached.
func (c *connection) relay(nodes []string) (net.Conn, error) {
	var errs []error
	for _, node := range nodes {
		far, err := c.p.o.Relay(c.p.running(), node, c.listener.Name, c.from, c.from.ServerName)
		if err == nil {
			c.record.Outcome, c.record.Node = OutcomeRelayed, node
			return far, nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", node, err))
	}
	return nil, &refusal{ReasonRelay, errors.Join(errs...)}
}

// carry copies in both directions until both have ended. lent: a loop does so, and
// calls finish.
func (c *connection) carry() (lent bool) {
	far := c.far
	if served, ok := far.(*backend.Conn); ok {
		far = served.Conn
	}
	if c.record.Outcome != OutcomeRelayedIn && c.p.loops.add(c, far) { // Relayed returns at the end
		return true
	}
	up := lane{from: c.client, to: far, moved: &c.received, reading: ReasonClientReset, writing: ReasonBackendReset, buffers: &c.p.buffers}
	down := lane{from: far, to: c.client, moved: &c.sent, reading: ReasonBackendReset, writing: ReasonClientReset, buffers: &c.p.buffers}
	var back sync.WaitGroup
	back.Go(func() { c.run(&down) })
	c.run(&up)
	back.Wait()
	return false
}

// run copies one direction, and passes its end on. The end of the second one
// closes both sides.
func (c *connection) run(l *lane) {
	why, err := l.copy()
	if err != nil {
		c.cut(why, err)
		return
	}
	c.mu.Lock()
	goes := c.ends(l.reading)
	c.mu.Unlock()
	if goes {
		_ = closeWrite(l.to) // if that side has gone, the other direction fails
	}
}

// ends notes the end of a side's stream, and reports whether the other one goes on.
// The caller holds mu.
func (c *connection) ends(side Reason) (goesOn bool) {
	if c.ended != "" {
		return false
	}
	c.ended, c.noResponse = side, side == ReasonBackendReset && c.sent.Load() == 0
	return true
}

// end implements owner.
func (c *connection) end(why Reason) { c.cut(why, nil) }

// watch implements owner.
func (c *connection) watch() {
	c.mu.Lock()
	defer c.mu.Unlock()
	peer := c.p.o.Limits.Peer
	for _, side := range []net.Conn{c.client, c.far} {
		if socket := socketOf(side); socket != nil {
			_ = socket.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: peer / 2, Interval: peer / 6, Count: 3})
			tcp.Watch(socket, peer)
		}
	}
}

// cut breaks the connection off. Only the first reason counts.
func (c *connection) cut(why Reason, err error) {
	c.sample(time.Now())
	c.mu.Lock()
	if c.over {
		c.mu.Unlock()
		return
	}
	if why != ReasonClientReset || c.ended != ReasonClientReset { // otherwise the client had finished sending, and closed the connection
		c.reason, c.err = why, err
	}
	c.over = true
	if why != ReasonHandshake { // the client should get the alert that says why
		reset(c.client)
	}
	if c.far != nil {
		reset(c.far)
	}
	lent := c.release != nil
	c.mu.Unlock()
	if lent {
		c.finish()
	}
}

// finish closes and reports a connection that has ended.
func (c *connection) finish() {
	c.sample(time.Now())
	c.mu.Lock()
	c.over = true
	c.mu.Unlock()
	if c.release != nil {
		defer c.release()
	}
	_ = c.client.Close()
	failed := c.noResponse || c.reason == ReasonBackendReset || c.reason == ReasonBackend
	if served, ok := c.far.(*backend.Conn); ok && failed && c.sent.Load() == 0 {
		served.Failed(c.err)
	}
	if c.far != nil {
		_ = c.far.Close()
	}
	r := &c.record
	c.listener.leave(&c.flow, r.Outcome, c.reason)
	if r.Outcome == OutcomeCheck {
		return
	}
	r.Listener, r.Protocol, r.Client, r.ServerName = c.listener.Name, TCP, c.from.Addr, c.from.ServerName
	r.Reason, r.Err = c.reason, c.err
	r.Duration = time.Since(c.opened)
	r.Received, r.Sent = c.received.Load(), c.sent.Load()
	c.p.o.Done(*r)
}

// reset closes a connection so that the other side learns that something is
// missing.
func reset(c net.Conn) {
	if t := socketOf(c); t != nil {
		_ = t.SetLinger(0)
		_ = t.Close()
	}
	_ = c.Close()
}

// closeWrite ends the sending direction of a connection.
func closeWrite(c net.Conn) error {
	half, ok := c.(interface{ CloseWrite() error })
	if !ok {
		return errors.ErrUnsupported
	}
	err := half.CloseWrite()
	if t := socketOf(c); t != nil && t != c {
		return errors.Join(err, t.CloseWrite()) // TLS leaves it open after its own end
	}
	return err
}

// socketOf returns the TCP connection below c; nil: there is none.
func socketOf(c net.Conn) *net.TCPConn {
	for {
		switch v := c.(type) {
		case *net.TCPConn:
			return v
		case *backend.Conn:
			c = v.Conn
		case interface{ NetConn() net.Conn }:
			c = v.NetConn()
		default:
			return nil
		}
	}
}

// addrOf converts an address of package net; the zero value if it has none.
func addrOf(a net.Addr) netip.AddrPort {
	t, ok := a.(interface{ AddrPort() netip.AddrPort })
	if !ok {
		return netip.AddrPort{}
	}
	p := t.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap().WithZone(""), p.Port())
}
