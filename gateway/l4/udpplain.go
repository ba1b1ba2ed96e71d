package l4

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"meridian/gateway/backend"
	"meridian/internal/network/udp"
)

// plainEngine is the portable udpEngine. It uses one goroutine per port to read from
// clients, and one per session to read from the backend.
type plainEngine struct{ running *sync.WaitGroup }

func newPlainEngine(p *Proxy) udpEngine { return plainEngine{&p.serving} }

// listen implements udpEngine.
func (m plainEngine) listen(at netip.AddrPort, u *udpPort) error {
	c, err := udp.Listen(at, receiveBuffer)
	if err != nil {
		return err
	}
	u.mu, u.bound = &sync.Mutex{}, &plainClientSocket{c, m.running}
	m.running.Go(func() {
		_ = receive(c, func(from udp.Peer, datagram []byte) {
			u.mu.Lock()
			defer u.mu.Unlock()
			u.receive(from, datagram)
		})
	})
	return nil
}

func (plainEngine) close() {}

// receive calls pass for each datagram on c, until c is closed or its peer is
// unreachable.
func receive(c *net.UDPConn, pass func(from udp.Peer, datagram []byte)) error {
	const pause = 10 * time.Millisecond // avoids spinning on a persistent error
	buffer := make([]byte, udp.MaxDatagram)
	for {
		n, from, err := udp.Read(c, buffer)
		switch {
		case err == nil:
			pass(from, buffer[:n])
		case errors.Is(err, net.ErrClosed) || isUnreachable(err):
			return err
		default:
			time.Sleep(pause)
		}
	}
}

// plainClientSocket implements clientSocket for plainEngine.
type plainClientSocket struct {
	c       *net.UDPConn
	running *sync.WaitGroup
}

// Addr implements clientSocket.
func (b *plainClientSocket) Addr() net.Addr { return b.c.LocalAddr() }
func (b *plainClientSocket) close()         { _ = b.c.Close() }

// connect implements clientSocket.
func (b *plainClientSocket) connect(s *session, to *backend.Conn) (backendSocket, error) {
	socket, _ := to.Datagrams()
	b.running.Go(func() {
		err := receive(socket, func(_ udp.Peer, datagram []byte) {
			s.countDatagram(&s.sent, len(datagram)) // count first, because the session may end as soon as the client has the datagram
			_ = udp.Write(b.c, datagram, &s.peer)   // UDP clients expect losses
		})
		s.port.mu.Lock()
		defer s.port.mu.Unlock()
		s.stop(ReasonBackendReset, err)
	})
	return plainBackendSocket{to}, nil
}

// plainBackendSocket implements backendSocket for plainEngine.
type plainBackendSocket struct{ to *backend.Conn }

func (b plainBackendSocket) close() { _ = b.to.Conn.Close() }

// send implements backendSocket.
func (b plainBackendSocket) send(datagram []byte) error {
	_, err := b.to.Write(datagram)
	return err
}
