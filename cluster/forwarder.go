package cluster

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"meridian/internal/backoff"
)

const (
	maxForwarded       = 2 * maxRelays    // maximum open sockets; each forwarded call or relay uses two
	forwardDialTimeout = time.Second      // short, because the target is on the local network
	forwardDrain       = 30 * time.Second // how long a stopping node waits for forwarded calls and relays
)

// forwarder proxies cluster traffic from this node's load balancer to the destination node.
// Destination addresses come from the membership list and the registry, never from a request.
// If this node crashes or freezes, the requests that it is forwarding can fail, although another node serves them.
type forwarder struct {
	self      NodeID
	transport *transport
	members   *members
	streams   *streams

	active sync.WaitGroup // forwarded calls and relays in progress

	mu      sync.Mutex
	leaving bool
	conns   map[net.Conn]bool
}

// serve handles a connection that began with wireForward. It returns an error only if the
// data is invalid.
func (f *forwarder) serve(in *inboundStream) error {
	r, err := f.transport.guard.readForwardRequest(in.Conn)
	if err != nil {
		return err
	}
	if !f.admit(in.Conn, r) {
		f.reply(in.Conn, forwardDeclined)
		return nil
	}
	defer f.untrack(in.Conn)
	switch r.service {
	case forwardGossip:
		return f.gossip(in, r.target)
	case forwardStream:
		defer f.active.Done()
		in.release() // this connection may last for hours
		f.stream(in.Conn, r.target)
		return nil
	case forwardPackets:
		in.release()
		return f.packets(in.Conn)
	}
	return refusedMalformed
}

func (f *forwarder) admit(c net.Conn, r forwardRequest) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.leaving || len(f.conns) >= maxForwarded {
		return false
	}
	f.conns[c] = true
	if r.service == forwardStream {
		f.active.Add(1)
	}
	return true
}

// reply sends a status to the client and reports whether the write succeeded.
func (f *forwarder) reply(c net.Conn, status byte) bool {
	return writeForwardReply(c, status, f.self) == nil
}

// connect dials address and tells the client whether that succeeded. It returns nil if the dial
// fails or address is empty.
func (f *forwarder) connect(client net.Conn, address string) net.Conn {
	if address == "" {
		f.reply(client, forwardDeclined)
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), forwardDialTimeout)
	defer cancel()
	target, err := f.transport.network.Dial(ctx, address)
	if err != nil {
		f.reply(client, forwardUnreachable)
		return nil
	}
	if !f.reply(client, forwardAccepted) {
		target.Close()
		return nil
	}
	return target
}

// gossip forwards one gossip message and its response, and checks that both are valid gossip.
// Otherwise, anyone with the gossip key could change a member's address and use this node as a
// proxy to any server.
func (f *forwarder) gossip(in *inboundStream, to NodeID) error {
	address, _ := f.members.addresses(to)
	target := f.connect(in.Conn, address)
	if target == nil {
		return nil
	}
	defer target.Close()
	g := f.transport.guard
	message, err := g.readStream(in.Conn, true, in.grow)
	if err != nil {
		return err
	}
	_ = target.SetDeadline(time.Now().Add(messageTimeout)) // fails only if the connection is closed
	_, _ = target.Write(message)                           // if this fails, so does the read
	if response, err := g.readStream(target, false, in.grow); err == nil {
		_, _ = in.Conn.Write(response) // the client notices a missing response
	}
	return nil
}

// stream forwards a call or relay connection until both sides have closed it.
func (f *forwarder) stream(client net.Conn, to NodeID) {
	peer, _ := f.streams.peer(to) // an unknown node has an empty address
	target := f.connect(client, peer.Streams)
	if target == nil {
		return
	}
	defer target.Close()
	if client.SetDeadline(time.Time{}) != nil || !f.track(target) {
		return
	}
	defer f.untrack(target)
	var copying sync.WaitGroup
	copying.Go(func() { pipe(target, client) })
	pipe(client, target)
	copying.Wait()
}

// track registers c to be closed on shutdown. It returns false if shutdown has already run.
func (f *forwarder) track(c net.Conn) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.conns != nil {
		f.conns[c] = true
	}
	return f.conns != nil
}

func (f *forwarder) untrack(c net.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.conns, c)
}

// pipe copies one direction of a connection, and propagates EOF as a half-close.
func pipe(to, from net.Conn) {
	_, err := io.Copy(to, from)
	if half, ok := to.(interface{ CloseWrite() error }); err != nil || !ok || half.CloseWrite() != nil {
		to.Close()
		from.Close()
	}
}

// packets sends the packets of a tunnel to their targets over UDP.
func (f *forwarder) packets(client net.Conn) error {
	if !f.reply(client, forwardAccepted) {
		return nil
	}
	done := make(chan struct{})
	var heartbeats sync.WaitGroup
	heartbeats.Go(func() {
		for backoff.Sleep(done, tunnelHeartbeat) {
			_, _ = client.Write([]byte{0}) // the reader notices a broken connection
		}
	})
	defer func() {
		close(done)
		client.Close()
		heartbeats.Wait()
	}()
	from, buf := bufio.NewReader(client), make([]byte, maxPacket)
	for client.SetDeadline(time.Now().Add(2*tunnelIdle)) == nil {
		to, packet, err := readPacketFrame(from, buf)
		if err != nil {
			break
		}
		if err := f.transport.guard.packet(packet, nil); err != nil {
			return err
		}
		address, _ := f.members.addresses(to)
		if at, err := netip.ParseAddrPort(address); err == nil {
			_, _ = f.transport.packets.WriteTo(packet, net.UDPAddrFromAddrPort(at)) // gossip tolerates loss
		}
	}
	return nil
}

// leave makes this node decline all further forwarding requests, so that clients retry and reach
// another node behind the load balancer.
func (f *forwarder) leave() (alreadyLeft bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	alreadyLeft, f.leaving = f.leaving, true
	return alreadyLeft
}

// shutdown closes all forwarded connections. After a graceful leave, it first waits up to
// forwardDrain for clients to finish their calls and relays.
func (f *forwarder) shutdown(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, forwardDrain)
	defer cancel()
	if !f.leave() {
		cancel()
	}
	var waiting sync.WaitGroup
	defer waiting.Wait()
	waiting.Go(func() {
		f.active.Wait()
		cancel()
	})
	<-ctx.Done()
	f.mu.Lock()
	conns := f.conns
	f.conns = nil
	f.mu.Unlock()
	for c := range conns {
		c.Close()
	}
}
