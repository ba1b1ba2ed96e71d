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

// plainMover is a mover for any system: a goroutine reads what clients send, and one
// for each session what its backend does.
type plainMover struct{ running *sync.WaitGroup }

func newPlainMover(p *Proxy) mover { return plainMover{&p.serving} }

// listen implements mover.
func (m plainMover) listen(at netip.AddrPort, u *port) error {
	c, err := udp.Listen(at, receiveBuffer)
	if err != nil {
		return err
	}
	u.mu, u.bound = &sync.Mutex{}, &plainClients{c, m.running}
	m.running.Go(func() {
		_ = receive(c, func(from udp.Peer, datagram []byte) {
			u.mu.Lock()
			defer u.mu.Unlock()
			u.receive(from, datagram)
		})
	})
	return nil
}

func (plainMover) close() {}

// receive passes on what a socket receives, until it is closed or the other end is gone.
func receive(c *net.UDPConn, pass func(from udp.Peer, datagram []byte)) error {
	const pause = 10 * time.Millisecond // a lasting error must not use up a whole processor
	buffer := make([]byte, udp.MaxDatagram)
	for {
		n, from, err := udp.Read(c, buffer)
		switch {
		case err == nil:
			pass(from, buffer[:n])
		case errors.Is(err, net.ErrClosed) || unreachable(err):
			return err
		default:
			time.Sleep(pause)
		}
	}
}

// plainClients is the socket that the clients of a port send to.
type plainClients struct {
	c       *net.UDPConn
	running *sync.WaitGroup
}

// Addr implements clientSocket.
func (b *plainClients) Addr() net.Addr { return b.c.LocalAddr() }
func (b *plainClients) close()         { _ = b.c.Close() }

// connect implements clientSocket.
func (b *plainClients) connect(s *session, to *backend.Conn) (backendSocket, error) {
	socket, _ := to.Datagrams()
	b.running.Go(func() {
		err := receive(socket, func(_ udp.Peer, datagram []byte) {
			s.moved(&s.sent, len(datagram))       // first: the session may end as soon as the client has it
			_ = udp.Write(b.c, datagram, &s.peer) // clients of UDP expect losses
		})
		s.port.mu.Lock()
		defer s.port.mu.Unlock()
		s.stop(ReasonBackendReset, err)
	})
	return plainBackend{to}, nil
}

// plainBackend is the connection of a session to its backend.
type plainBackend struct{ to *backend.Conn }

func (b plainBackend) close() { _ = b.to.Conn.Close() }

// send implements backendSocket.
func (b plainBackend) send(datagram []byte) error {
	_, err := b.to.Write(datagram)
	return err
}
