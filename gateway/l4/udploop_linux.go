package l4

import (
	"errors"
	"net"
	"net/netip"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"

	"meridian/gateway/backend"
	"meridian/internal/network/udp"
)

// udpLoops has up to one loop for every processor. An address has one of them, so
// that its sessions need no other lock.
type udpLoops struct {
	running *sync.WaitGroup
	all     []*udpLoop
	next    int
}

func newMover(p *Proxy) mover { return &udpLoops{running: &p.looping} }

// udpLoop moves the datagrams of some ports in one goroutine: those of clients as
// they come, and those for clients many at a time.
type udpLoop struct {
	poller

	mu      sync.Mutex         // of all its ports
	sockets map[int32]readable // by descriptor
	batch   *udp.Batch         // what clients have sent, or what is sent to them
	to      *loopClients       // that sends what the batch has; nil: nothing
}

// readable is a socket of a loop that has something to read. The caller holds mu.
type readable interface{ ready() }

// listen implements mover. Its caller holds the mutex of the Proxy.
func (s *udpLoops) listen(at netip.AddrPort, u *port) error {
	if len(s.all) < runtime.GOMAXPROCS(0) {
		poll, err := newPoller()
		if err != nil {
			return err
		}
		l := &udpLoop{poller: poll, sockets: map[int32]readable{}, batch: udp.NewBatch()}
		s.all = append(s.all, l)
		s.running.Go(func() { l.run(l.turn) })
	}
	s.next++
	return s.all[s.next%len(s.all)].listen(at, u)
}

func (s *udpLoops) close() {
	for _, l := range s.all {
		l.close()
	}
}

func (l *udpLoop) listen(at netip.AddrPort, u *port) error {
	c, err := udp.Listen(at, receiveBuffer)
	if err != nil {
		return err
	}
	defer c.Close()
	fd, err := udp.Detach(c)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	bound := &loopClients{l: l, fd: fd, port: u, address: c.LocalAddr()}
	u.mu, u.bound = &l.mu, bound
	return l.add(fd, bound)
}

// add takes over a socket, which it closes if that fails. The caller holds mu.
func (l *udpLoop) add(fd int, r readable) error {
	if err := l.watch(fd); err != nil {
		_ = unix.Close(fd)
		return err
	}
	l.sockets[int32(fd)] = r
	return nil
}

// remove closes a socket. The caller holds mu.
func (l *udpLoop) remove(fd int) {
	delete(l.sockets, int32(fd))
	_ = unix.Close(fd)
}

func (l *udpLoop) turn(events []unix.EpollEvent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range events {
		if r := l.sockets[e.Fd]; r != nil { // otherwise it was closed meanwhile
			r.ready()
		}
	}
	l.flush()
}

// flush sends clients what the batch has.
func (l *udpLoop) flush() {
	if l.to != nil {
		l.batch.Send(l.to.fd) // what the system does not accept is lost
		l.to = nil
	}
}

// loopClients is the socket that the clients of a port send to.
type loopClients struct {
	l       *udpLoop
	fd      int
	port    *port
	address net.Addr
}

// Addr implements clientSocket.
func (c *loopClients) Addr() net.Addr { return c.address }

func (c *loopClients) close() {
	c.l.flush()
	c.l.remove(c.fd)
}

const mostReceived = 32 // datagrams of a socket at a time

func (c *loopClients) ready() {
	b := c.l.batch
	c.l.flush()
	_ = b.Receive(c.fd, mostReceived) // nobody else reads here, and the socket has no errors of its own
	for i := range b.Len() {
		c.port.receive(b.From(i), b.Datagram(i))
	}
	b.Clear()
}

// connect implements clientSocket.
func (c *loopClients) connect(s *session, to *backend.Conn) (backendSocket, error) {
	socket, header := to.Datagrams()
	fd, err := udp.Detach(socket)
	if err != nil {
		return nil, err
	}
	_ = socket.Close()
	b := &loopBackend{clients: c, fd: fd, header: header, session: s}
	return b, c.l.add(fd, b)
}

// loopBackend is the socket of a session to its backend.
type loopBackend struct {
	clients *loopClients
	fd      int
	header  []byte // of the PROXY protocol, in front of each datagram; nil: none
	session *session
}

func (b *loopBackend) close() { b.clients.l.remove(b.fd) }

// send implements backendSocket.
func (b *loopBackend) send(datagram []byte) (err error) {
	if b.header != nil {
		_, err = unix.Writev(b.fd, [][]byte{b.header, datagram})
	} else {
		_, err = unix.Write(b.fd, datagram)
	}
	return err
}

const mostAnswered = 8 // datagrams of a backend at a time

func (b *loopBackend) ready() {
	err := b.receive()
	if unreachable(err) {
		_ = b.receive() // what came before it was gone
		b.session.stop(ReasonBackendReset, err)
	}
}

// receive adds datagrams of the backend to those that are sent to clients.
func (b *loopBackend) receive() error {
	l := b.clients.l
	if l.to != b.clients || l.batch.Full() {
		l.flush()
	}
	l.to = b.clients
	first := l.batch.Len()
	err := l.batch.Receive(b.fd, mostAnswered)
	for i := first; i < l.batch.Len(); i++ {
		l.batch.Address(i, &b.session.peer)
		b.session.moved(&b.session.sent, len(l.batch.Datagram(i)))
	}
	if errors.Is(err, unix.EAGAIN) {
		return nil
	}
	return err
}
