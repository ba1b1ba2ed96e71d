package simnet

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"meridian/internal/await"
)

// socketBuffer is how many packets may wait to be read; further ones are lost.
const socketBuffer = 512

// packetConn is a packet socket.
type packetConn struct {
	host *Host
	at   *net.UDPAddr

	in   chan packet
	done chan struct{}
	once sync.Once
	read *deadline
}

type packet struct {
	data []byte
	from *net.UDPAddr
}

func newPacketConn(h *Host, port int) *packetConn {
	return &packetConn{
		host: h, at: &net.UDPAddr{IP: net.ParseIP(h.ip), Port: port},
		in: make(chan packet, socketBuffer), done: make(chan struct{}), read: newDeadline(),
	}
}

func (p *packetConn) ReadFrom(b []byte) (int, net.Addr, error) {
	if await.Closed(p.done) {
		return 0, nil, p.failed("read", net.ErrClosed)
	}
	select {
	case in := <-p.in:
		return copy(b, in.data), in.from, nil
	case <-p.done:
		return 0, nil, p.failed("read", net.ErrClosed)
	case <-p.read.wait():
		return 0, nil, p.failed("read", os.ErrDeadlineExceeded)
	}
}

// WriteTo sends a packet. It returns no error if the packet is lost.
func (p *packetConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if await.Closed(p.done) {
		return 0, p.failed("write", net.ErrClosed)
	}
	addr, ok := to.(*net.UDPAddr)
	if !ok {
		return 0, p.failed("write", net.InvalidAddrError("want a UDP address"))
	}
	p.host.count(func(t *Traffic) { t.Packets++; t.PacketBytes += len(b) })
	in := packet{data: slices.Clone(b), from: p.at}
	p.host.pass(func() { p.send(in, addr) })
	return len(b), nil
}

func (p *packetConn) send(in packet, to *net.UDPAddr) {
	if !p.host.net.allows(flow{unmapped(p.at.AddrPort()), unmapped(to.AddrPort())}) {
		return
	}
	ip := to.IP.String()
	for _, after := range p.host.net.packet(p.host.ip, ip, in.data) {
		time.AfterFunc(after, func() { p.host.net.deliver(ip, to.Port, in) })
	}
}

func unmapped(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

// deliver puts a packet into its destination socket, if there is one.
func (n *Network) deliver(ip string, port int, in packet) {
	h := n.host(ip)
	if h == nil {
		return
	}
	h.pass(func() {
		h.mu.Lock()
		p := h.packets[port]
		h.mu.Unlock()
		if p == nil {
			return
		}
		select {
		case p.in <- in:
		default:
		}
	})
}

func (p *packetConn) Close() error {
	p.once.Do(func() {
		close(p.done)
		p.read.stop()
		p.host.mu.Lock()
		delete(p.host.packets, p.at.Port)
		p.host.mu.Unlock()
	})
	return nil
}

func (p *packetConn) LocalAddr() net.Addr { return p.at }

func (p *packetConn) SetDeadline(t time.Time) error { return p.SetReadDeadline(t) }

func (p *packetConn) SetReadDeadline(t time.Time) error {
	p.read.set(t)
	return nil
}

// SetWriteDeadline does nothing, because writes never block.
func (p *packetConn) SetWriteDeadline(time.Time) error { return nil }

func (p *packetConn) failed(op string, err error) error {
	return &net.OpError{Op: op, Net: "udp", Source: p.at, Err: err}
}

// listener accepts streams.
type listener struct {
	host *Host
	at   *net.TCPAddr
	in   chan *conn
	done chan struct{}
	once sync.Once
}

func newListener(h *Host, port int) *listener {
	return &listener{
		host: h, at: &net.TCPAddr{IP: net.ParseIP(h.ip), Port: port},
		in: make(chan *conn, backlog), done: make(chan struct{}),
	}
}

// arrive accepts a stream, or closes it if the backlog is full or the listener
// is closed.
func (l *listener) arrive(c *conn) {
	select {
	case <-l.done:
		_ = c.Close()
		return
	default:
	}
	select {
	case l.in <- c:
	default:
		_ = c.Close()
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.in:
		return c, nil
	case <-l.done:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Source: l.at, Err: net.ErrClosed}
	}
}

func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.done)
		l.host.mu.Lock()
		delete(l.host.listeners, l.at.Port)
		l.host.mu.Unlock()
		for {
			select {
			case c := <-l.in:
				_ = c.Close()
			default:
				return
			}
		}
	})
	return nil
}

func (l *listener) Addr() net.Addr { return l.at }
