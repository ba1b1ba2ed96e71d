package base

import (
	"errors"
	"net"

	"meridian/cluster"
)

// RetryingNetwork is a network whose addresses may become available after the
// start.
type RetryingNetwork struct {
	cluster.Network
	*Base
}

// Listen implements cluster.Network.
func (p RetryingNetwork) Listen(address string) (net.Listener, error) {
	return p.Base.BindLater(address, func() (net.Listener, error) { return p.Network.Listen(address) })
}

// ListenPacket implements cluster.Network.
func (p RetryingNetwork) ListenPacket(address string) (net.PacketConn, error) {
	l, err := p.Base.BindLater(address, func() (net.Listener, error) {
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
	return &latePackets{LateListener: l.(*LateListener)}, nil //nolint:forcetypeassert // BindLater returns what was bound, or one of these
}

// packetListener lets a packet socket be bound the way listeners are. It
// accepts nothing.
type packetListener struct{ net.PacketConn }

func (packetListener) Accept() (net.Conn, error) { return nil, nil } //nolint:nilnil // see above

func (p packetListener) Addr() net.Addr { return p.LocalAddr() }

// latePackets is a packet socket that is bound as soon as its address is
// available.
type latePackets struct {
	*LateListener
	net.PacketConn // nil: the cluster sets no deadlines
}

// ReadFrom implements net.PacketConn.
func (p *latePackets) ReadFrom(b []byte) (int, net.Addr, error) {
	if _, err := p.Accept(); err != nil { // waits until it is bound
		return 0, nil, err
	}
	return p.packets().ReadFrom(b)
}

// errNotBound is why nothing is sent yet.
var errNotBound = errors.New("the address is not bound yet")

// WriteTo implements net.PacketConn.
func (p *latePackets) WriteTo(b []byte, to net.Addr) (int, error) {
	if c := p.packets(); c != nil {
		return c.WriteTo(b, to)
	}
	return 0, errNotBound
}

// packets is the socket; nil: not yet.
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
