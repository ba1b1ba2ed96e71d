package simnet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"meridian/internal/backoff"
)

// Limits of a host.
const (
	firstPort  = 20000
	backlog    = 128
	maxHeld    = 4096 // packets kept while frozen
	tcpTimeout = 30 * time.Second
)

// Traffic counts what a host has sent.
type Traffic struct{ Packets, PacketBytes, StreamBytes int }

// Host is a machine with one IP address. It implements the network interface
// that a node uses.
type Host struct {
	net    *Network
	ip     string
	frozen atomic.Bool

	mu        sync.Mutex
	port      int
	packets   map[int]*packetConn
	listeners map[int]*listener
	conns     map[*conn]bool
	held      []func()
	forward   *Host // see Forward
	sent      Traffic
}

func newHost(n *Network, ip string) *Host {
	return &Host{
		net: n, ip: ip, port: firstPort,
		packets: map[int]*packetConn{}, listeners: map[int]*listener{}, conns: map[*conn]bool{},
	}
}

// IP returns the host's address.
func (h *Host) IP() string { return h.ip }

// Sent returns what the host has sent so far.
func (h *Host) Sent() Traffic {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sent
}

// Forward passes streams to the listeners of another host if h has none on their port. It
// models NAT, and a machine with several addresses.
func (h *Host) Forward(to *Host) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.forward = to
}

// listener returns the listener that accepts streams to a port, or nil.
func (h *Host) listener(port int) *listener {
	h.mu.Lock()
	l, forward := h.listeners[port], h.forward
	h.mu.Unlock()
	if l == nil && forward != nil {
		return forward.listener(port)
	}
	return l
}

// Freeze stops the host's traffic in both directions. Traffic is delivered at
// Thaw, as for a process that is stopped and resumed. Unlike those of a stopped
// process, its goroutines keep running.
func (h *Host) Freeze() { h.frozen.Store(true) }

// Thaw ends a Freeze.
func (h *Host) Thaw() {
	h.mu.Lock()
	held := h.held
	h.held = nil
	h.frozen.Store(false)
	h.mu.Unlock()
	for _, f := range held {
		f()
	}
}

// Kill closes all sockets, as the kernel does when a process dies.
func (h *Host) Kill() {
	h.mu.Lock()
	var all []func() error
	for _, p := range h.packets {
		all = append(all, p.Close)
	}
	for _, l := range h.listeners {
		all = append(all, l.Close)
	}
	for c := range h.conns {
		all = append(all, c.Close)
	}
	h.mu.Unlock()
	for _, f := range all {
		f() //nolint:errcheck // closing a socket in memory cannot fail
	}
}

// pass calls f now or, if the host is frozen, at Thaw.
func (h *Host) pass(f func()) {
	h.mu.Lock()
	if h.frozen.Load() {
		if len(h.held) < maxHeld {
			h.held = append(h.held, f)
		}
		h.mu.Unlock()
		return
	}
	h.mu.Unlock()
	f()
}

// bind returns the port for a listen address; h.mu is held.
func (h *Host) bind(network, addr string, taken func(int) bool) (int, error) {
	_, text, err := net.SplitHostPort(addr)
	port := 0
	if err == nil {
		port, err = net.LookupPort(network, text)
	}
	if err != nil {
		return 0, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	if port == 0 {
		h.port++
		port = h.port
	}
	if taken(port) {
		return 0, &net.OpError{Op: "listen", Net: network, Err: fmt.Errorf("%s:%d: %w", h.ip, port, syscall.EADDRINUSE)}
	}
	return port, nil
}

// ListenPacket binds a port for packets; the host part of addr is ignored.
func (h *Host) ListenPacket(addr string) (net.PacketConn, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	port, err := h.bind("udp", addr, func(p int) bool { return h.packets[p] != nil })
	if err != nil {
		return nil, err
	}
	p := newPacketConn(h, port)
	h.packets[port] = p
	return p, nil
}

// Listen binds a port for streams; the host part of addr is ignored.
func (h *Host) Listen(addr string) (net.Listener, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	port, err := h.bind("tcp", addr, func(p int) bool { return h.listeners[p] != nil })
	if err != nil {
		return nil, err
	}
	l := newListener(h, port)
	h.listeners[port] = l
	return l, nil
}

// Dial opens a stream. That takes a round trip, and is retried while the link
// is cut.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, tcpTimeout)
	defer cancel()
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	for again := retransmit; ; again = min(2*again, maxRetransmit) {
		c, wait, err := h.try(at)
		if c != nil || err != nil {
			return h.opened(ctx, c, wait, err, at)
		}
		if !backoff.Sleep(ctx.Done(), again) {
			return nil, h.refused(at, os.ErrDeadlineExceeded)
		}
	}
}

// try connects to a listener. If it returns neither a connection nor an error,
// the link is cut. The result is to be delivered after the round trip.
func (h *Host) try(at netip.AddrPort) (c *conn, roundTrip time.Duration, err error) {
	peer := h.net.host(at.Addr().String())
	source, _ := netip.ParseAddr(h.ip)
	if peer == nil || !h.net.allows(flow{netip.AddrPortFrom(source, 0), at}) {
		return nil, 0, nil
	}
	out, there := h.net.segment(h, peer)
	back, here := h.net.segment(peer, h)
	if !there || !here {
		return nil, 0, nil
	}
	l := peer.listener(int(at.Port()))
	if l == nil {
		return nil, out + back, syscall.ECONNREFUSED
	}
	near, far := connect(h, peer, int(at.Port()))
	time.AfterFunc(out, func() { l.arrive(far) })
	return near, out + back, nil
}

func (h *Host) opened(ctx context.Context, c *conn, wait time.Duration, err error, at netip.AddrPort) (net.Conn, error) {
	if !backoff.Sleep(ctx.Done(), wait) {
		if c != nil {
			_ = c.Close()
		}
		return nil, h.refused(at, os.ErrDeadlineExceeded)
	}
	if err != nil {
		return nil, h.refused(at, err)
	}
	return c, nil
}

func (h *Host) refused(at netip.AddrPort, err error) error {
	return &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(at), Err: err}
}

func (h *Host) count(f func(*Traffic)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f(&h.sent)
}
