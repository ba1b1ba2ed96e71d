package l4

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"meridian/gateway/backend"
	"meridian/internal/network/udp"
)

// port is the socket of a UDP address with the sessions of its clients. A client is
// an address and port that sends to one of our addresses.
type port struct {
	p       *Proxy
	address netip.AddrPort // of the plan, with the port that it has
	bound   clientSocket

	mu       *sync.Mutex // protects the rest, and the sessions
	front    *front      // whose listener gets new sessions; nil: they are not served any more
	sessions map[udp.Peer]*session
	waiting  int  // octets that wait in all sessions
	gone     bool // the socket is closed
}

// mover moves datagrams: it calls port.receive for those of clients, and sends them
// those of backends. Linux has a loop for that (udploop_linux.go); other systems have
// goroutines (udpplain.go).
type mover interface {
	// listen binds a socket. It sets bound and mu before the first datagram.
	listen(at netip.AddrPort, u *port) error
	close()
}

// clientSocket is what clients send to. The caller holds the port's mutex.
type clientSocket interface {
	Addr() net.Addr
	// connect has what a backend sends go to a client.
	connect(s *session, c *backend.Conn) (backendSocket, error)
	close()
}

// backendSocket is what a backend gets a session's datagrams from.
type backendSocket interface {
	send(datagram []byte) error // does not wait
	close()
}

const (
	receiveBuffer = 4 << 20 // octets, as far as the system grants them
	// Datagrams wait until their session has a backend.
	mostWaiting     = 64 << 10 // octets in a session
	mostWaitingHere = 16 << 20 // in all sessions of a port
	waitingCost     = 64       // octets that a datagram needs besides its own
)

// listenUDP binds a UDP address. If a former plan had it and its sessions go on, it
// still has its socket. The caller holds mu.
func (p *Proxy) listenUDP(f *front) (socket, error) {
	p.ports = slices.DeleteFunc(p.ports, (*port).closed)
	for _, u := range p.ports {
		if u.address == f.address && u.reopen(f) {
			return u, nil
		}
	}
	u := &port{p: p, front: f, sessions: map[udp.Peer]*session{}}
	if err := p.datagrams.listen(f.address, u); err != nil {
		return nil, err
	}
	u.address = netip.AddrPortFrom(f.address.Addr(), addrOf(u.Addr()).Port())
	p.ports = append(p.ports, u)
	return u, nil
}

// Addr implements socket.
func (u *port) Addr() net.Addr { return u.bound.Addr() }

// Close implements socket. The sessions go on until they end by themselves.
func (u *port) Close() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.front = nil
	u.release()
	return nil
}

// release closes the socket once nobody needs it. The caller holds mu.
func (u *port) release() {
	if u.front == nil && len(u.sessions) == 0 && !u.gone {
		u.gone = true
		u.bound.close()
	}
}

func (u *port) closed() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.gone
}

// reopen serves new sessions again, and reports false if the socket is in use or
// closed.
func (u *port) reopen(f *front) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.gone || u.front != nil {
		return false
	}
	u.front = f
	return true
}

// receive passes a datagram on, which the caller may overwrite then. The caller holds
// mu.
func (u *port) receive(from udp.Peer, datagram []byte) {
	s := u.sessions[from]
	if s != nil && s.far != nil {
		err := s.far.send(datagram)
		if err == nil {
			s.moved(&s.received, len(datagram))
		}
		if !unreachable(err) {
			return // even if it is lost: clients of UDP expect that
		}
		s.stop(ReasonBackendReset, err) // the error is that of an earlier datagram: this one may choose again
		s = nil
	}
	if s == nil {
		s = u.begin(from)
	}
	if s != nil {
		s.keep(datagram)
	}
}

// unreachable reports whether an error says that nobody receives at the other end.
func unreachable(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

// begin adds a session; nil: it is not served. The caller holds mu.
func (u *port) begin(from udp.Peer) *session {
	if u.front == nil {
		return nil
	}
	s := &session{flow: flow{listener: u.front.listener.Load(), opened: time.Now()}, port: u, peer: from}
	s.owner = s
	if !s.listener.enter(&s.flow) {
		return nil
	}
	u.sessions[from] = s
	u.p.serving.Add(1)
	go s.open()
	return s
}
