package cluster

import (
	"context"
	"net"
	"time"

	"meridian/internal/network/tcp"
)

// Network opens a node's listeners and connections.
type Network interface {
	ListenPacket(addr string) (net.PacketConn, error)
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// ackTimeout is how long sent data may go without a TCP acknowledgment before the connection is
// closed. It detects nodes that have lost power or connectivity. It does not affect a node that is
// merely slow to read.
// Together with keepAlive, it makes requests that were relayed to such a node fail within about 10 s.
const ackTimeout = 5 * time.Second

// Machine returns the host's network, for callers that wrap it.
func Machine() Network { return machine{} }

// machine implements Network with the machine's own network.
type machine struct{}

func (machine) ListenPacket(addr string) (net.PacketConn, error) {
	return net.ListenPacket("udp", addr)
}

func (machine) Listen(addr string) (net.Listener, error) {
	l := net.ListenConfig{KeepAliveConfig: keepAlive()}
	return l.Listen(context.Background(), "tcp", addr)
}

func (machine) Dial(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{KeepAliveConfig: keepAlive()}
	c, err := d.DialContext(ctx, "tcp", addr)
	if err == nil {
		tcp.Watch(c, ackTimeout)
	}
	return c, err
}

// discardOnClose makes the kernel drop the data that the peer has not acknowledged when conn is closed.
// By default it keeps retransmitting, so an outdated message could arrive after a partition has healed.
func discardOnClose(conn net.Conn) {
	switch c := conn.(type) {
	case interface{ SetLinger(seconds int) error }:
		_ = c.SetLinger(0) // fails only if the connection is closed
	case interface{ NetConn() net.Conn }:
		discardOnClose(c.NetConn())
	}
}

// keepAlive is the TCP keep-alive of idle streams.
func keepAlive() net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: ackTimeout, Interval: time.Second, Count: 3}
}
