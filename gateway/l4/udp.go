package l4

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"meridian/internal/network/udp"
)

// udpPort is a bound UDP socket and the sessions of its clients. A session is
// identified by the client's address and port, and the local address that it sends to.
type udpPort struct {
	proxy   *Proxy
	address netip.AddrPort // the configured address, with the port that was actually bound
	bound   *clientSocket

	mu           *sync.Mutex // guards the following fields and the sessions
	frontend     *frontend   // its listener serves new sessions; nil if the port accepts none
	sessions     map[udp.Peer]*session
	queuedBytes  int  // bytes queued in all sessions
	socketClosed bool // the socket is closed
}

const (
	receiveBuffer = 4 << 20 // socket buffer size to request, in bytes
	// Datagrams are queued until their session has connected to a backend.
	maxSessionQueue = 64 << 10 // bytes per session
	maxPortQueue    = 16 << 20 // bytes in all sessions of a port
	queueOverhead   = 64       // bytes of bookkeeping charged per datagram
)

// listenUDP binds a UDP address. It reuses the socket from an earlier plan if that is
// still open for its remaining sessions. The caller holds mu.
func (p *Proxy) listenUDP(f *frontend) (socket, error) {
	p.ports = slices.DeleteFunc(p.ports, (*udpPort).closed)
	for _, u := range p.ports {
		if u.address == f.address && u.reopen(f) {
			return u, nil
		}
	}
	u := &udpPort{proxy: p, frontend: f, sessions: map[udp.Peer]*session{}}
	if err := p.udpLoops.listen(f.address, u); err != nil {
		return nil, err
	}
	u.address = netip.AddrPortFrom(f.address.Addr(), addrOf(u.Addr()).Port())
	p.ports = append(p.ports, u)
	return u, nil
}

// Addr implements socket.
func (u *udpPort) Addr() net.Addr { return u.bound.address }

// Close implements socket. Existing sessions continue until they end normally.
func (u *udpPort) Close() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.frontend = nil
	u.closeIfUnused()
	return nil
}

// closeIfUnused closes the socket if it has neither a frontend nor sessions. The caller
// holds mu.
func (u *udpPort) closeIfUnused() {
	if u.frontend == nil && len(u.sessions) == 0 && !u.socketClosed {
		u.socketClosed = true
		u.bound.close()
	}
}

func (u *udpPort) closed() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.socketClosed
}

// reopen makes the port accept new sessions for f. It returns false if the socket is
// closed or belongs to another frontend.
func (u *udpPort) reopen(f *frontend) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.socketClosed || u.frontend != nil {
		return false
	}
	u.frontend = f
	return true
}

// receive forwards a datagram from a client. It does not retain datagram. The caller
// holds mu.
func (u *udpPort) receive(from udp.Peer, datagram []byte) {
	s := u.sessions[from]
	if s != nil && s.upstream != nil {
		err := s.upstream.send(datagram)
		if err == nil {
			s.countDatagram(&s.received, len(datagram))
		}
		if !isUnreachable(err) {
			return // other errors just lose the datagram, which UDP clients expect
		}
		s.stop(ReasonBackendReset, err) // the error stems from an earlier datagram, so start a new session for this one
		s = nil
	}
	if s == nil {
		s = u.newSession(from)
	}
	if s != nil {
		s.enqueue(datagram)
	}
}

// isUnreachable reports whether err means that nothing is listening at the other end.
func isUnreachable(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

// newSession starts a session, or returns nil if the port or listener accepts no more.
// The caller holds mu.
func (u *udpPort) newSession(from udp.Peer) *session {
	if u.frontend == nil {
		return nil
	}
	s := &session{listener: u.frontend.listener.Load(), opened: time.Now(), port: u, peer: from}
	s.owner = s
	if !s.listener.add(&s.flow) {
		return nil
	}
	u.sessions[from] = s
	u.proxy.serving.Add(1)
	go s.open()
	return s
}
