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

// udpLoops holds up to one udpLoop per processor. Each port belongs to one loop, so its
// sessions need only that loop's lock.
type udpLoops struct {
	running *sync.WaitGroup
	all     []*udpLoop
	next    int
}

// udpLoop is an event loop that serves several ports in one goroutine. It forwards
// datagrams from clients one by one, and sends datagrams to clients in batches.
type udpLoop struct {
	poller

	mu          sync.Mutex         // shared by all its ports
	sockets     map[int32]readable // by file descriptor
	batch       *udp.Batch         // datagrams received from clients, or waiting to be sent to them
	batchSocket *clientSocket      // socket from which batch is to be sent; nil if nothing is pending
}

// readable is a socket in a udpLoop. The loop calls onReadable with mu held when the
// socket has data.
type readable interface{ onReadable() }

// listen binds a socket for u, and sets u.bound and u.mu before it delivers the first datagram. The caller
// holds Proxy.mu.
func (s *udpLoops) listen(at netip.AddrPort, u *udpPort) error {
	if len(s.all) < runtime.GOMAXPROCS(0) {
		poll, err := newPoller()
		if err != nil {
			return err
		}
		l := &udpLoop{poller: poll, sockets: map[int32]readable{}, batch: udp.NewBatch()}
		s.all = append(s.all, l)
		s.running.Go(func() { l.run(l.handleEvents) })
	}
	s.next++
	return s.all[s.next%len(s.all)].listen(at, u)
}

func (s *udpLoops) close() {
	for _, l := range s.all {
		l.close()
	}
}

func (l *udpLoop) listen(at netip.AddrPort, u *udpPort) error {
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
	bound := &clientSocket{loop: l, fd: fd, port: u, address: c.LocalAddr()}
	u.mu, u.bound = &l.mu, bound
	return l.add(fd, bound)
}

// add registers a socket and takes ownership of it, closing it on failure. The caller
// holds mu.
func (l *udpLoop) add(fd int, r readable) error {
	if err := l.watch(fd); err != nil {
		_ = unix.Close(fd)
		return err
	}
	l.sockets[int32(fd)] = r
	return nil
}

// remove unregisters and closes a socket. The caller holds mu.
func (l *udpLoop) remove(fd int) {
	delete(l.sockets, int32(fd))
	_ = unix.Close(fd)
}

func (l *udpLoop) handleEvents(events []unix.EpollEvent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range events {
		if r := l.sockets[e.Fd]; r != nil { // nil if the socket has just been closed
			r.onReadable()
		}
	}
	l.flush()
}

// flush sends the pending batch to the clients.
func (l *udpLoop) flush() {
	if l.batchSocket != nil {
		l.batch.Send(l.batchSocket.fd) // datagrams that the kernel does not accept are dropped
		l.batchSocket = nil
	}
}

// clientSocket is the socket that clients send to. Callers hold udpPort.mu.
type clientSocket struct {
	loop    *udpLoop
	fd      int
	port    *udpPort
	address net.Addr
}

func (c *clientSocket) close() {
	c.loop.flush()
	c.loop.remove(c.fd)
}

const clientBatchSize = 32 // datagrams read from a client socket per event

func (c *clientSocket) onReadable() {
	b := c.loop.batch
	c.loop.flush()
	_ = b.Receive(c.fd, clientBatchSize) // only this loop reads the socket, and an unconnected socket reports no errors
	for i := range b.Len() {
		c.port.receive(b.From(i), b.Datagram(i))
	}
	b.Clear()
}

// connect starts forwarding datagrams from a backend connection to the client of s.
func (c *clientSocket) connect(s *session, to *backend.Conn) (*backendSocket, error) {
	socket, header := to.Datagrams()
	fd, err := udp.Detach(socket)
	if err != nil {
		return nil, err
	}
	_ = socket.Close()
	b := &backendSocket{clients: c, fd: fd, header: header, session: s}
	return b, c.loop.add(fd, b)
}

// backendSocket is the socket through which one session sends to its backend.
type backendSocket struct {
	clients *clientSocket
	fd      int
	header  []byte // PROXY protocol header that precedes each datagram, or nil
	session *session
}

func (b *backendSocket) close() { b.clients.loop.remove(b.fd) }

// send does not block.
func (b *backendSocket) send(datagram []byte) (err error) {
	if b.header != nil {
		_, err = unix.Writev(b.fd, [][]byte{b.header, datagram})
	} else {
		_, err = unix.Write(b.fd, datagram)
	}
	return err
}

const backendBatchSize = 8 // datagrams read from a backend socket per event

func (b *backendSocket) onReadable() {
	err := b.receive()
	if isUnreachable(err) {
		_ = b.receive() // forward the datagrams that arrived before the error
		b.session.stop(ReasonBackendReset, err)
	}
}

// receive adds datagrams from the backend to the batch for the clients.
func (b *backendSocket) receive() error {
	l := b.clients.loop
	if l.batchSocket != b.clients || l.batch.Full() {
		l.flush()
	}
	l.batchSocket = b.clients
	first := l.batch.Len()
	err := l.batch.Receive(b.fd, backendBatchSize)
	for i := first; i < l.batch.Len(); i++ {
		l.batch.Address(i, &b.session.peer)
		b.session.countDatagram(&b.session.sent, len(l.batch.Datagram(i)))
	}
	if errors.Is(err, unix.EAGAIN) {
		return nil
	}
	return err
}
