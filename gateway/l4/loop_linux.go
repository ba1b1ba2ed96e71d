package l4

import (
	"bytes"
	"errors"
	"net"
	"runtime"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// tcpLoop is an event loop that copies data for many plain TCP connections in one
// goroutine, using a private epoll instance. An idle connection therefore needs neither
// a goroutine nor a buffer.
type tcpLoop struct {
	poll    poller
	buffer  []byte
	pipe    *pipe
	backlog []*side // sides that used up their quota for a round and may have more data

	mu    sync.Mutex
	sides map[int32]*side // by file descriptor
}

const (
	loopBufferSize = 64 << 10
	spliceSize     = 128 << 10 // bytes per splice call
	readsPerRound  = 16        // reads per side and round, for fairness
)

// side is one of the two sockets of a connection in a tcpLoop. It is guarded by
// connection.mu.
type side struct {
	conn    *connection
	fd      int
	other   *side
	copied  *atomic.Int64 // counts the bytes copied from this side to the other
	failure Reason        // abort reason if this side fails
	pending []byte        // data waiting to be written here; the other side is not read until it is sent
	closing bool          // epoll has reported a hangup or an error
	sawEOF  bool          // EOF has been read
}

// tcpLoops holds one tcpLoop per processor. They start with the first connection, so a
// gateway without TCP listeners has no goroutines that wait in the kernel.
type tcpLoops struct {
	all     []*tcpLoop
	next    atomic.Uint32
	started sync.Once
	closed  sync.Once
}

func newTCPLoops() (*tcpLoops, error) {
	out := &tcpLoops{}
	for range runtime.GOMAXPROCS(0) {
		l, err := newTCPLoop()
		if err != nil {
			out.close()
			return nil, err
		}
		out.all = append(out.all, l)
	}
	return out, nil
}

func newTCPLoop() (*tcpLoop, error) {
	pipe, err := newPipe()
	if err != nil {
		return nil, err
	}
	poll, err := newPoller()
	if err != nil {
		pipe.close()
		return nil, err
	}
	return &tcpLoop{poll: poll, buffer: make([]byte, loopBufferSize), pipe: pipe, sides: map[int32]*side{}}, nil
}

// close stops all loops. Further calls do nothing, because the pipes' file descriptors
// may have been reused by then.
func (s *tcpLoops) close() {
	s.closed.Do(func() {
		for _, l := range s.all {
			l.poll.close()
			l.pipe.close()
		}
	})
}

// add hands a connection to one of the loops. It returns false if the loops cannot
// handle it.
func (s *tcpLoops) add(c *connection, upstream net.Conn) bool {
	client, server := descriptor(c.client), descriptor(upstream)
	if client < 0 || server < 0 {
		return false
	}
	s.started.Do(func() {
		for _, l := range s.all {
			c.proxy.background.Go(l.run)
		}
	})
	ends := &[2]side{
		{conn: c, fd: client, copied: &c.received, failure: ReasonClientReset},
		{conn: c, fd: server, copied: &c.sent, failure: ReasonBackendReset},
	}
	ends[0].other, ends[1].other = &ends[1], &ends[0]
	l := s.all[int(s.next.Add(1))%len(s.all)]
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.stopped && l.add(c, ends)
}

// descriptor returns the file descriptor of a plain TCP connection, or -1 for any
// other.
func descriptor(c net.Conn) int {
	out := -1
	if t, ok := c.(*net.TCPConn); ok {
		if raw, err := t.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { out = int(fd) })
		}
	}
	return out
}

// add registers both sockets of a connection. The caller holds c.mu.
func (l *tcpLoop) add(c *connection, ends *[2]side) bool {
	l.mu.Lock()
	for i := range ends {
		l.sides[int32(ends[i].fd)] = &ends[i]
	}
	l.mu.Unlock()
	for i := range ends {
		s := &ends[i]
		e := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLET&(1<<32-1), Fd: int32(s.fd)}
		if unix.EpollCtl(l.poll.fd, unix.EPOLL_CTL_ADD, s.fd, &e) != nil {
			l.remove(ends) // events for a socket that was already registered are then ignored
			return false
		}
	}
	c.proxy.serving.Add(1)
	c.release = func() {
		l.remove(ends)
		c.proxy.serving.Done()
	}
	return true
}

// remove unregisters both sides, unless other connections have already reused their
// file descriptors.
func (l *tcpLoop) remove(ends *[2]side) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range ends {
		if s := &ends[i]; l.sides[int32(s.fd)] == s {
			delete(l.sides, int32(s.fd))
		}
	}
}

func (l *tcpLoop) run() {
	raw, err := l.poll.file.SyscallConn()
	if err != nil {
		return
	}
	events := make([]unix.EpollEvent, pollEvents)
	_ = raw.Read(func(uintptr) (done bool) {
		for l.runOnce(events) {
		}
		return false
	})
}

// runOnce handles one round of events, and reports whether more work may be pending.
func (l *tcpLoop) runOnce(events []unix.EpollEvent) (again bool) {
	n, err := pollEventsNow(l.poll.fd, events)
	if err != nil {
		return errors.Is(err, unix.EINTR)
	}
	more := l.backlog
	l.backlog = nil
	for _, e := range events[:n] {
		l.mu.Lock()
		s := l.sides[e.Fd]
		l.mu.Unlock()
		if s != nil {
			l.handle(s, e.Events)
		}
	}
	for _, s := range more {
		l.handle(s, 0)
	}
	return n == len(events) || len(l.backlog) > 0
}

// handle processes the events of one socket, and ends the connection if it has finished
// or failed.
func (l *tcpLoop) handle(s *side, events uint32) {
	c := s.conn
	c.mu.Lock()
	if c.stopped {
		c.mu.Unlock()
		return
	}
	failure, err := l.move(s, events)
	done := err == nil && s.sawEOF && s.other.sawEOF
	c.stopped = done
	c.mu.Unlock()
	if done {
		c.finish()
	} else if err != nil {
		c.abort(failure, err)
	}
}

func (l *tcpLoop) move(s *side, events uint32) (Reason, error) {
	s.closing = s.closing || events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0
	if s.sawEOF && events&unix.EPOLLERR != 0 { // after EOF, no read would report the error
		if code, err := unix.GetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_ERROR); err != nil || code != 0 {
			return s.failure, unix.Errno(code)
		}
	}
	if len(s.pending) > 0 {
		left, err := send(s.fd, s.pending)
		if err != nil {
			return s.failure, err
		}
		s.other.copied.Add(int64(len(s.pending) - len(left)))
		if s.pending = left; len(left) > 0 {
			return l.pull(s)
		}
		s.pending = nil
		if failure, err := l.pull(s.other); err != nil {
			return failure, err
		}
	}
	return l.pull(s)
}

// pull copies from s to the other side until s has no more data or the other side would
// block. It must not stop earlier, because epoll is edge-triggered here, so if it runs
// out of quota it queues s for the next round. After a read that fills the buffer, it
// switches to splice.
func (l *tcpLoop) pull(s *side) (Reason, error) {
	bulk := false
	for range readsPerRound {
		if s.sawEOF || len(s.other.pending) > 0 {
			return "", nil
		}
		n, err := l.readChunk(s.fd, bulk)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EAGAIN):
			return "", nil
		case err != nil:
			return s.failure, err
		case n == 0:
			s.forwardEOF()
			return "", nil
		}
		left, err := l.writeChunk(s.other.fd, n, bulk)
		if err != nil {
			return s.other.failure, err
		}
		s.other.pending = left
		s.copied.Add(int64(n - len(left)))
		if n < loopBufferSize && !bulk && !s.closing {
			return "", nil // the socket is drained, and new data will trigger a new event
		}
		bulk = n >= loopBufferSize && !l.pipe.broken
	}
	l.backlog = append(l.backlog, s)
	return "", nil
}

// readChunk reads from a socket into the pipe if bulk is set, and into the buffer
// otherwise.
func (l *tcpLoop) readChunk(from int, bulk bool) (int, error) {
	if bulk {
		return l.pipe.fill(from, spliceSize)
	}
	return rawRead(from, l.buffer)
}

// writeChunk writes the n bytes that readChunk has read, and returns those that the
// kernel cannot accept yet. An event follows when it can.
func (l *tcpLoop) writeChunk(to, n int, bulk bool) ([]byte, error) {
	if bulk {
		return l.pipe.drain(to, n)
	}
	left, err := send(to, l.buffer[:n])
	return bytes.Clone(left), err
}

func send(to int, b []byte) (left []byte, err error) {
	n, err := rawWrite(to, b)
	switch {
	case errors.Is(err, unix.EAGAIN):
		return b, nil
	case errors.Is(err, unix.EINTR):
		return send(to, b)
	case err != nil:
		return nil, err
	}
	return b[n:], nil
}

// forwardEOF half-closes the other side. After the second EOF there is no need to,
// because both sides are closed.
func (s *side) forwardEOF() {
	s.sawEOF = true
	if s.conn.recordEOF(s.failure) {
		_ = unix.Shutdown(s.other.fd, unix.SHUT_WR) // if that side is gone, a later event reports it
	}
}
