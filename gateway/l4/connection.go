package l4

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/disposition"
	"meridian/gateway/sampling"
	"meridian/internal/network/rawio"
	"meridian/internal/network/tcp"
)

// connection is one client's TCP connection, together with its upstream connection.
type connection struct {
	flow
	proxy *Proxy

	clientInfo backend.Client
	buffered   *bufio.Reader // data read ahead from the client; nil if there is none

	accepted net.Conn // the client's socket; nil if another node relays the connection
	schedule sampling.Schedule

	mu         sync.Mutex
	client     net.Conn
	upstream   net.Conn // connection to a backend or another node; nil until it is established
	firstEOF   Reason   // the side that sent EOF first, identified by its reset Reason; empty if neither has
	noResponse bool     // the backend sent EOF first, without any data
	stopped    bool     // copying has stopped
	release    func()   // removes the connection from its event loop; nil if it is not in one
	reason     Reason   // why the connection was aborted; empty if it was not
	err        error
}

// serve handles a new connection. If another node relayed it, relayed holds what that
// node has learned about the client. Otherwise relayed is nil.
func (p *Proxy) serve(client net.Conn, l *listener, relayed *backend.Client) {
	c := &connection{listener: l, opened: time.Now(), proxy: p, client: client}
	c.owner = c
	if relayed == nil {
		c.accepted = client
	}
	if !l.add(&c.flow) {
		reset(client)
		return
	}
	err := c.setUp(relayed)
	var refused *refusal
	switch {
	case err == nil:
		if c.transfer() {
			return
		}
	case errors.Is(err, errPortCheck):
		c.record.Outcome = OutcomeCheck
	case errors.As(err, &refused):
		c.record.Outcome = OutcomeRefused
		c.abort(refused.reason, refused.err)
	}
	c.finish()
}

// errAborted means that a connection was aborted before copying began.
var errAborted = errors.New("the connection was aborted during setup")

// refusal is the error for a connection that is refused.
type refusal struct {
	reason Reason
	err    error
}

func (r *refusal) Error() string { return fmt.Sprintf("%s: %v", r.reason, r.err) }
func (r *refusal) Unwrap() error { return r.err }

// setUp reads the client's preamble, connects upstream and forwards the data that was
// read ahead.
func (c *connection) setUp(relayed *backend.Client) error {
	if relayed != nil {
		c.clientInfo, c.record.Outcome = *relayed, OutcomeRelayedIn
	} else {
		c.record.Outcome = OutcomeHere
		c.clientInfo = backend.Client{Addr: addrOf(c.client.RemoteAddr()), Local: addrOf(c.client.LocalAddr())}
		if err := c.readPreamble(); err != nil {
			return err
		}
	}
	c.clientInfo.Listener = c.listener.Name
	upstream, err := c.connect()
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.upstream = upstream
	stopped := c.stopped
	c.mu.Unlock()
	if stopped {
		return errAborted
	}
	if err := c.forwardPreamble(upstream); err != nil {
		return &refusal{ReasonBackend, err}
	}
	return nil
}

// connect routes the connection, and connects to a backend or to another node.
func (c *connection) connect() (net.Conn, error) {
	var d Decision
	switch o := &c.proxy.opts; {
	case !c.relayedIn():
		d = o.Route(c.listener.Name, c.clientInfo.ServerName, c.clientInfo.Addr.Addr())
	case o.RouteRelayed != nil:
		d = o.RouteRelayed(c.listener.Name, c.clientInfo.ServerName)
	}
	for {
		upstream, err := c.follow(d)
		retry := d.Action == disposition.Hold || d.Reason.FollowsActive() || errors.Is(err, ErrInactive)
		if err == nil || !retry || d.Again == nil {
			return upstream, err
		}
		if d, retry = d.Again(); !retry {
			return nil, err
		}
	}
}

// relayedIn reports whether a peer has relayed the connection to this node.
func (c *connection) relayedIn() bool { return c.accepted == nil }

// follow connects to a backend or to another node, as d says.
func (c *connection) follow(d Decision) (net.Conn, error) {
	switch d.Action {
	case disposition.Refuse, disposition.Hold:
		return nil, &refusal{d.Refusal, nil}
	case disposition.Relay:
		return c.relay(d.Reason, d.Nodes)
	case disposition.Serve, disposition.PreferRelay:
	}
	if c.relayedIn() {
		return c.dial()
	}
	if relayed := c.tryRelay(d.Decision); relayed != nil {
		return relayed, nil
	}
	usable := c.proxy.opts.Usable(c.listener.target(c.clientInfo.ServerName), c.clientInfo)
	if relayed := c.tryRelay(d.Then(disposition.NoBackend.If(!usable))); relayed != nil {
		return relayed, nil
	}
	upstream, err := c.dial()
	if err != nil && usable {
		if relayed := c.tryRelay(d.Then(disposition.NoBackend)); relayed != nil {
			return relayed, nil
		}
	}
	return upstream, err
}

// tryRelay returns a connection to another node if d prefers that and one accepts, or else nil.
func (c *connection) tryRelay(d disposition.Decision) net.Conn {
	if d.Action != disposition.PreferRelay {
		return nil
	}
	upstream, _ := c.relay(d.Reason, nil) // the caller continues on this node
	return upstream
}

// dial connects to the backend for the client's server name.
func (c *connection) dial() (net.Conn, error) {
	target := c.listener.target(c.clientInfo.ServerName)
	if target == "" {
		return nil, &refusal{ReasonNoRoute, nil}
	}
	upstream, err := c.proxy.opts.Dial(c.proxy.baseContext(), target, c.clientInfo)
	if err != nil {
		return nil, &refusal{ReasonBackend, err}
	}
	c.record.Backend, c.record.Address = upstream.Backend, upstream.Addr
	c.attached.Store(upstream)
	return upstream, nil
}

// relay connects to the first node that is reachable, of the alternatives and then of fallbacks.
func (c *connection) relay(why disposition.Reason, fallbacks []string) (net.Conn, error) {
	nodes := c.proxy.opts.Alternatives(c.listener.Name, c.listener.target(c.clientInfo.ServerName), c.clientInfo, why)
	for _, node := range fallbacks {
		if !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	var errs []error
	for _, node := range nodes {
		upstream, err := c.proxy.opts.Relay(c.proxy.baseContext(), node, c.listener.Name, c.clientInfo, c.clientInfo.ServerName)
		if err == nil {
			c.record.Outcome, c.record.Node, c.record.RelayReason = OutcomeRelayed, node, why.Code()
			return upstream, nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", node, err))
	}
	return nil, &refusal{ReasonRelay, errors.Join(errs...)}
}

// transfer copies data in both directions until both have ended. If an event loop takes
// over the connection, transfer returns true immediately, and the loop calls finish
// later.
func (c *connection) transfer() (inLoop bool) {
	var fence func() error
	upstream := c.upstream
	if backendConn, ok := upstream.(*backend.Conn); ok {
		upstream, fence = backendConn.Conn, backendConn.Fence
	}
	// Proxy.Relayed must block until the connection ends, and an event loop must not block.
	if !c.relayedIn() && fence == nil && c.proxy.loops.add(c, upstream) {
		return true
	}
	up := copier{from: c.client, to: upstream, copied: &c.received, onReadError: ReasonClientReset, onWriteError: ReasonBackendReset, buffers: &c.proxy.buffers}
	down := copier{from: upstream, to: c.client, copied: &c.sent, onReadError: ReasonBackendReset, onWriteError: ReasonClientReset, buffers: &c.proxy.buffers}
	up.fence = fence
	var back sync.WaitGroup
	back.Go(func() { c.run(&down) })
	c.run(&up)
	back.Wait()
	return false
}

// run copies one direction and then forwards the EOF. After the second EOF there is no
// need to, because finish closes both sides.
func (c *connection) run(cp *copier) {
	why, err := cp.copy()
	if err != nil {
		c.abort(why, err)
		return
	}
	c.mu.Lock()
	stillOpen := c.recordEOF(cp.onReadError)
	c.mu.Unlock()
	if stillOpen {
		_ = closeWrite(cp.to) // if that side is gone, the other direction fails
	}
}

// recordEOF records that one side has sent EOF, and reports whether the other side is
// still open. The caller holds mu.
func (c *connection) recordEOF(side Reason) (stillOpen bool) {
	if c.firstEOF != "" {
		return false
	}
	c.firstEOF, c.noResponse = side, side == ReasonBackendReset && c.sent.Load() == 0
	return true
}

// end implements flowOwner.
func (c *connection) end(why Reason) { c.abort(why, nil) }

// enableKeepAlive implements flowOwner.
func (c *connection) enableKeepAlive() {
	c.mu.Lock()
	defer c.mu.Unlock()
	peer := c.proxy.opts.Limits.Peer
	for _, side := range []net.Conn{c.client, c.upstream} {
		if socket := socketOf(side); socket != nil {
			_ = socket.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: peer / 2, Interval: peer / 6, Count: 3})
			tcp.Watch(socket, peer)
		}
	}
}

// abort resets both sides of the connection. Only the first reason is recorded.
func (c *connection) abort(why Reason, err error) {
	c.sample(time.Now())
	c.mu.Lock()
	if c.stopped {
		c.mu.Unlock()
		return
	}
	if why != ReasonClientReset || c.firstEOF != ReasonClientReset { // a client that resets after its own EOF has simply closed the connection
		c.reason, c.err = why, err
	}
	c.stopped = true
	if why != ReasonHandshake { // let the client receive the TLS alert that explains the failure
		reset(c.client)
	}
	if c.upstream != nil {
		reset(c.upstream)
	}
	inLoop := c.release != nil
	c.mu.Unlock()
	if inLoop {
		c.finish()
	}
}

// finish closes both sides, updates the counters and calls Options.Done.
func (c *connection) finish() {
	c.sample(time.Now())
	c.mu.Lock()
	c.stopped = true
	c.mu.Unlock()
	if c.release != nil {
		defer c.release()
	}
	_ = c.client.Close()
	failed := c.noResponse || c.reason == ReasonBackendReset || c.reason == ReasonBackend
	if backendConn, ok := c.upstream.(*backend.Conn); ok && failed && c.sent.Load() == 0 {
		backendConn.Failed(c.err)
	}
	if c.upstream != nil {
		_ = c.upstream.Close()
	}
	c.record.Client, c.record.ServerName = c.clientInfo.Addr, c.clientInfo.ServerName
	c.proxy.finishFlow(&c.flow, c.reason, c.err)
}

// reset closes a connection with a TCP reset, so that the peer knows that the stream is
// incomplete.
func reset(c net.Conn) {
	if t := socketOf(c); t != nil {
		_ = t.SetLinger(0)
		_ = t.Close()
	}
	_ = c.Close()
}

// closeWrite half-closes a connection.
func closeWrite(c net.Conn) error {
	half, ok := c.(interface{ CloseWrite() error })
	if !ok {
		return errors.ErrUnsupported
	}
	err := half.CloseWrite()
	if t := socketOf(c); t != nil && t != c {
		return errors.Join(err, t.CloseWrite()) // tls.Conn sends close_notify but leaves the socket open
	}
	return err
}

// socketOf returns the TCP connection underneath c, or nil if there is none.
func socketOf(c net.Conn) *net.TCPConn {
	for {
		switch v := c.(type) {
		case *net.TCPConn:
			return v
		case *rawio.TLSSocket:
			return v.TCPConn
		case *backend.Conn:
			c = v.Conn
		case interface{ NetConn() net.Conn }:
			c = v.NetConn()
		default:
			return nil
		}
	}
}

// addrOf converts a TCP or UDP address to a netip.AddrPort. For other types it returns
// the zero value.
func addrOf(a net.Addr) netip.AddrPort {
	t, ok := a.(interface{ AddrPort() netip.AddrPort })
	if !ok {
		return netip.AddrPort{}
	}
	p := t.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap().WithZone(""), p.Port())
}
