package startup

import (
	"errors"
	"net"

	"meridian/cluster"
)

// Network wraps n so that its Listen and ListenPacket retry as Starter.Listen does.
func (s *Starter) Network(n cluster.Network) cluster.Network { return retryingNetwork{n, s} }

type retryingNetwork struct {
	cluster.Network
	starter *Starter
}

// Listen implements cluster.Network.
func (p retryingNetwork) Listen(address string) (net.Listener, error) {
	return p.starter.Listen(address, func() (net.Listener, error) { return p.Network.Listen(address) })
}

// ListenPacket implements cluster.Network.
func (p retryingNetwork) ListenPacket(address string) (net.PacketConn, error) {
	l, err := p.starter.Listen(address, func() (net.Listener, error) {
		c, err := p.Network.ListenPacket(address)
		if err != nil {
			return nil, err
		}
		return packetListener{c}, nil
	})
	if err != nil {
		return nil, err
	}
	if bound, ok := l.(packetListener); ok {
		return bound.PacketConn, nil
	}
	return &latePackets{LateListener: l.(*LateListener)}, nil //nolint:forcetypeassert // Listen returns either the bound listener or a LateListener
}

// packetListener wraps a packet socket as a net.Listener, so that LateListener can
// bind it. Its Accept returns immediately.
type packetListener struct{ net.PacketConn }

func (packetListener) Accept() (net.Conn, error) { return nil, nil } //nolint:nilnil // see above

func (p packetListener) Addr() net.Addr { return p.LocalAddr() }

// latePackets is a packet socket that is bound as soon as its address is
// available.
type latePackets struct {
	*LateListener
	net.PacketConn // always nil; it supplies the deadline methods, which the cluster never calls
}

// ReadFrom implements net.PacketConn.
func (p *latePackets) ReadFrom(b []byte) (int, net.Addr, error) {
	if _, err := p.Accept(); err != nil { // waits until it is bound
		return 0, nil, err
	}
	return p.packets().ReadFrom(b)
}

var errNotBound = errors.New("the address is not bound yet")

// WriteTo implements net.PacketConn.
func (p *latePackets) WriteTo(b []byte, to net.Addr) (int, error) {
	if c := p.packets(); c != nil {
		return c.WriteTo(b, to)
	}
	return 0, errNotBound
}

// packets returns the socket, or nil if it is not bound yet.
func (p *latePackets) packets() net.PacketConn {
	if bound, ok := p.Listener().(packetListener); ok {
		return bound.PacketConn
	}
	return nil
}

// LocalAddr implements net.PacketConn.
func (p *latePackets) LocalAddr() net.Addr { return p.Addr() }

// Close implements net.PacketConn.
func (p *latePackets) Close() error { return p.LateListener.Close() }
