package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"meridian/internal/await"
	"meridian/internal/backoff"
)

// Limits of the transport.
const (
	maxStreams     = 64       // concurrent inbound streams
	maxFromOne     = 16       // concurrent inbound streams per address
	maxBytes       = 16 << 20 // total memory for inbound streams
	packetQueue    = 256
	bindAttempts   = 16
	messageTimeout = 5 * time.Second // time allowed for a stream to deliver its message
	acceptPause    = 50 * time.Millisecond
)

// transport connects memberlist to the network. It validates all incoming packets and streams
// before passing them to memberlist (see guard).
type transport struct {
	network   Network
	guard     *guard
	router    *router
	members   *members
	forwarder *forwarder // nil unless this node is behind a load balancer
	refused   func(path, from string, why error)
	sent      func(kind byte, body []byte) // called for each message in a sent packet
	received  func(kind byte, body []byte) // called for each message in a received packet
	advertise netip.AddrPort

	packets net.PacketConn
	streams net.Listener

	packetCh chan *memberlist.Packet
	streamCh chan net.Conn
	done     chan struct{}
	stop     sync.Once
	wg       sync.WaitGroup
	table    *streamTable
}

// bindTransport binds one port for packets and streams.
func bindTransport(o Options, r *router, m *members) (*transport, error) {
	t := &transport{
		network: o.Network, guard: r.guard, router: r, members: m,
		packetCh: make(chan *memberlist.Packet, packetQueue), streamCh: make(chan net.Conn),
		done: make(chan struct{}), table: newStreamTable(o.LoadBalancer != ""),
	}
	if err := t.bind(o.Bind); err != nil {
		return nil, fmt.Errorf("binding gossip: %w", err)
	}
	bound, err := netip.ParseAddrPort(t.streams.Addr().String())
	if err == nil {
		t.advertise, err = advertised(o.Advertise, bound)
	}
	if err != nil {
		t.streams.Close()
		t.packets.Close()
		return nil, fmt.Errorf("choosing the gossip address to advertise: %w", err)
	}
	return t, nil
}

// bind finds a port that is free for both packets and streams.
func (t *transport) bind(at string) error {
	host, port, err := net.SplitHostPort(at)
	if err != nil {
		return err
	}
	for range bindAttempts {
		if t.streams, err = t.network.Listen(at); err != nil {
			return err
		}
		_, chosen, _ := net.SplitHostPort(t.streams.Addr().String())
		if t.packets, err = t.network.ListenPacket(net.JoinHostPort(host, chosen)); err == nil {
			return nil
		}
		t.streams.Close()
		if port != "0" {
			return err
		}
	}
	return err
}

// advertised returns the configured address, or derives one from the listen address.
func advertised(configured string, bound netip.AddrPort) (netip.AddrPort, error) {
	if configured != "" {
		return netip.ParseAddrPort(configured)
	}
	ip := bound.Addr().Unmap()
	if ip.IsUnspecified() {
		own, err := interfaceAddress()
		if err != nil {
			return netip.AddrPort{}, err
		}
		ip = own
	}
	return netip.AddrPortFrom(ip, bound.Port()), nil
}

// interfaceAddress returns an address of this machine that others may reach.
func interfaceAddress() (netip.Addr, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return netip.Addr{}, err
	}
	for _, a := range all {
		prefix, err := netip.ParsePrefix(a.String())
		if err == nil && prefix.Addr().IsGlobalUnicast() {
			return prefix.Addr().Unmap(), nil
		}
	}
	return netip.Addr{}, errors.New("no network interface has an address that other nodes can reach; set advertise")
}

// serve receives packets and streams until Shutdown.
func (t *transport) serve() {
	t.wg.Go(t.readPackets)
	t.wg.Go(t.accept)
}

func (t *transport) readPackets() {
	b := make([]byte, 64<<10)
	for {
		n, from, err := t.packets.ReadFrom(b)
		switch {
		case t.closed():
			return
		case err != nil:
			t.pause()
			continue
		}
		if err := t.guard.packet(b[:n], t.received); err != nil {
			t.refused("packet", from.String(), err)
			continue
		}
		p := &memberlist.Packet{Buf: append([]byte(nil), b[:n]...), From: from, Timestamp: time.Now()}
		select {
		case t.packetCh <- p:
		default:
			// The queue can also overflow without an attack, for example after this process was paused.
			t.refused("packet", from.String(), refusedFlood)
		}
	}
}

// pause waits after an error, so that a persistent error does not cause a busy loop.
func (t *transport) pause() { backoff.Sleep(t.done, acceptPause) }

func (t *transport) closed() bool { return await.Closed(t.done) }

func (t *transport) accept() {
	for {
		c, err := t.streams.Accept()
		switch {
		case t.closed():
			if err == nil {
				c.Close()
			}
			return
		case err != nil:
			t.pause()
			continue
		}
		g := t.table.accept(c)
		if g == nil {
			t.refused("stream", c.RemoteAddr().String(), refusedFlood)
			c.Close()
			continue
		}
		t.wg.Go(func() { t.admit(g) })
	}
}

// admit passes a connection to memberlist or to the forwarder.
func (t *transport) admit(g *inboundStream) {
	var first [1]byte
	err := g.SetDeadline(time.Now().Add(messageTimeout))
	if err == nil {
		_, err = io.ReadFull(g.Conn, first[:])
	}
	switch {
	case err != nil && t.forwarder != nil:
		err = nil // a connection without data is probably the load balancer's health check
	case first[0] == wireForward && t.forwarder != nil:
		err = t.forwarder.serve(g)
	case err == nil:
		var data []byte
		if data, err = t.guard.readStream(io.MultiReader(bytes.NewReader(first[:]), g.Conn), true, g.grow); err == nil {
			t.deliver(g, data)
			return
		}
	}
	if err != nil {
		t.refused("stream", g.RemoteAddr().String(), err)
	}
	_ = g.Close()
}

// deliver passes a stream that has been read and checked to memberlist.
func (t *transport) deliver(g *inboundStream, data []byte) {
	g.data.Reset(data)
	select {
	case t.streamCh <- g:
	case <-t.done:
		_ = g.Close()
	}
}

// FinalAdvertiseAddr implements memberlist.Transport.
func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.advertise.Addr().AsSlice(), int(t.advertise.Port()), nil
}

// WriteTo implements memberlist.Transport.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress implements memberlist.NodeAwareTransport. Errors are returned unchanged,
// because memberlist uses them to distinguish a failed peer from a local failure.
func (t *transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	at, err := netip.ParseAddrPort(a.Addr)
	if err != nil {
		return time.Time{}, fmt.Errorf("writing packet: %w", err)
	}
	if err := t.guard.packet(b, t.sent); err != nil {
		t.refused("own packet", a.Addr, err)
	}
	now := time.Now()
	if _, balancer := t.members.addresses(NodeID(a.Name)); !direct(t.router.own, balancer) {
		t.router.sendPacket(balancer, NodeID(a.Name), b)
		return now, nil
	}
	_, err = t.packets.WriteTo(b, net.UDPAddrFromAddrPort(at))
	return now, err
}

// DialTimeout implements memberlist.Transport.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport. It sets a deadline on the
// connection, because memberlist writes messages without one.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	d := &outboundStream{transport: t}
	if !t.table.dialling(d, cancel) {
		return nil, net.ErrClosed
	}
	_, balancer := t.members.addresses(NodeID(a.Name))
	c, err := t.router.dial(ctx, a.Addr, balancer, forwardRequest{forwardGossip, NodeID(a.Name)})
	if err == nil {
		err = c.SetDeadline(time.Now().Add(max(timeout, messageTimeout)))
	}
	d.Conn = c
	if !t.table.dialled(d, err == nil) && err == nil {
		err = net.ErrClosed
	}
	if err != nil {
		if c != nil {
			c.Close()
		}
		return nil, err
	}
	return d, nil
}

// PacketCh implements memberlist.Transport. The channel is never closed.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packetCh }

// StreamCh implements memberlist.Transport. The channel is never closed.
func (t *transport) StreamCh() <-chan net.Conn { return t.streamCh }

// Shutdown closes everything and waits for the readers.
func (t *transport) Shutdown() error {
	t.stop.Do(func() {
		close(t.done)
		t.packets.Close()
		t.streams.Close()
		t.table.close()
		t.router.close()
	})
	t.wg.Wait()
	return nil
}
