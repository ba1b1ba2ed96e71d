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

// loop copies for connections that are plain TCP at both ends: many of them in
// one goroutine, which waits for their sockets with an epoll instance of its own.
// A connection on which nothing moves has neither a goroutine nor a buffer.
type loop struct {
	poll   poller
	buffer []byte
	pipe   *pipe
	more   []*side // had their share of a turn, and may have more

	mu    sync.Mutex
	sides map[int32]*side // by descriptor
}

const (
	loopBuffer = 64 << 10
	loopBulk   = 128 << 10 // through the pipe at once
	loopEvents = 128       // in a turn
	loopShare  = 16        // buffers of one side in a turn
)

// side is one end of a connection of a loop. It is protected by the mutex of the
// connection.
type side struct {
	of      *connection
	fd      int
	other   *side
	moved   *atomic.Int64 // counts the octets that go from here to the other side
	failure Reason        // why the connection is cut off if this side fails
	rest    []byte        // from the other side, of which nothing more is read before this is sent
	closing bool          // the end of the stream has come, or an error
	ended   bool          // the end of the stream was read
}

// loops has a loop for every processor.
type loops struct {
	all    []*loop
	next   atomic.Uint32
	closed sync.Once
}

func newLoops() (*loops, error) {
	out := &loops{}
	for range runtime.GOMAXPROCS(0) {
		l, err := newLoop()
		if err != nil {
			out.close()
			return nil, err
		}
		out.all = append(out.all, l)
	}
	return out, nil
}

func newLoop() (*loop, error) {
	pipe, err := newPipe()
	if err != nil {
		return nil, err
	}
	poll, err := newPoller()
	if err != nil {
		pipe.close()
		return nil, err
	}
	return &loop{poll: poll, buffer: make([]byte, loopBuffer), pipe: pipe, sides: map[int32]*side{}}, nil
}

// run copies until close is called.
func (s *loops) run() {
	var all sync.WaitGroup
	for _, l := range s.all {
		all.Go(l.run)
	}
	all.Wait()
}

// close may be called again: the descriptors of the pipes may be others' by then.
func (s *loops) close() {
	s.closed.Do(func() {
		for _, l := range s.all {
			l.poll.close()
			l.pipe.close()
		}
	})
}

// add takes a connection over until it has ended, and reports false if it is not
// for a loop.
func (s *loops) add(c *connection, far net.Conn) bool {
	client, server := descriptor(c.client), descriptor(far)
	if client < 0 || server < 0 {
		return false
	}
	ends := &[2]side{
		{of: c, fd: client, moved: &c.received, failure: ReasonClientReset},
		{of: c, fd: server, moved: &c.sent, failure: ReasonBackendReset},
	}
	ends[0].other, ends[1].other = &ends[1], &ends[0]
	l := s.all[int(s.next.Add(1))%len(s.all)]
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.over && l.add(c, ends)
}

// descriptor returns that of a plain TCP connection; -1: it is none.
func descriptor(c net.Conn) int {
	out := -1
	if t, ok := c.(*net.TCPConn); ok {
		if raw, err := t.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { out = int(fd) })
		}
	}
	return out
}

// add registers both ends. The caller holds the mutex of the connection.
func (l *loop) add(c *connection, ends *[2]side) bool {
	l.mu.Lock()
	for i := range ends {
		l.sides[int32(ends[i].fd)] = &ends[i]
	}
	l.mu.Unlock()
	for i := range ends {
		s := &ends[i]
		e := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLET&(1<<32-1), Fd: int32(s.fd)}
		if unix.EpollCtl(l.poll.fd, unix.EPOLL_CTL_ADD, s.fd, &e) != nil {
			l.remove(ends) // what was registered has no side any more
			return false
		}
	}
	c.p.serving.Add(1)
	c.release = func() {
		l.remove(ends)
		c.p.serving.Done()
	}
	return true
}

// remove forgets both ends. Other connections may have their descriptors already.
func (l *loop) remove(ends *[2]side) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range ends {
		if s := &ends[i]; l.sides[int32(s.fd)] == s {
			delete(l.sides, int32(s.fd))
		}
	}
}

func (l *loop) run() {
	raw, err := l.poll.file.SyscallConn()
	if err != nil {
		return
	}
	events := make([]unix.EpollEvent, loopEvents)
	_ = raw.Read(func(uintptr) (done bool) {
		for l.turn(events) {
		}
		return false
	})
}

// turn handles the events that have come, and reports whether there may be more.
func (l *loop) turn(events []unix.EpollEvent) (again bool) {
	n, err := ready(l.poll.fd, events)
	if err != nil {
		return errors.Is(err, unix.EINTR)
	}
	more := l.more
	l.more = nil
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
	return n == len(events) || len(l.more) > 0
}

// handle copies what an event is about, and ends the connection if that was the
// last of it.
func (l *loop) handle(s *side, events uint32) {
	c := s.of
	c.mu.Lock()
	if c.over {
		c.mu.Unlock()
		return
	}
	failure, err := l.move(s, events)
	done := err == nil && s.ended && s.other.ended
	c.over = done
	c.mu.Unlock()
	if done {
		c.finish()
	} else if err != nil {
		c.cut(failure, err)
	}
}

func (l *loop) move(s *side, events uint32) (Reason, error) {
	s.closing = s.closing || events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0
	if s.ended && events&unix.EPOLLERR != 0 { // no read will return it
		if code, err := unix.GetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_ERROR); err != nil || code != 0 {
			return s.failure, unix.Errno(code)
		}
	}
	if len(s.rest) > 0 {
		left, err := send(s.fd, s.rest)
		if err != nil {
			return s.failure, err
		}
		s.other.moved.Add(int64(len(s.rest) - len(left)))
		if s.rest = left; len(left) > 0 {
			return l.pull(s)
		}
		s.rest = nil
		if failure, err := l.pull(s.other); err != nil {
			return failure, err
		}
	}
	return l.pull(s)
}

// pull copies from s to the other side until nothing is left or the other side
// takes no more. Each event comes once, so that it has to go on until then. After
// a full buffer, the next octets take the pipe.
func (l *loop) pull(s *side) (Reason, error) {
	bulk := false
	for range loopShare {
		if s.ended || len(s.other.rest) > 0 {
			return "", nil
		}
		n, err := l.take(s.fd, bulk)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EAGAIN):
			return "", nil
		case err != nil:
			return s.failure, err
		case n == 0:
			s.end()
			return "", nil
		}
		left, err := l.give(s.other.fd, n, bulk)
		if err != nil {
			return s.other.failure, err
		}
		s.other.rest = left
		s.moved.Add(int64(n - len(left)))
		if n < loopBuffer && !bulk && !s.closing {
			return "", nil // that was all, and another event announces more
		}
		bulk = n >= loopBuffer && !l.pipe.broken
	}
	l.more = append(l.more, s)
	return "", nil
}

// take reads into the pipe or the buffer.
func (l *loop) take(from int, bulk bool) (int, error) {
	if bulk {
		return l.pipe.fill(from, loopBulk)
	}
	return read(from, l.buffer)
}

// give sends what take has read, and returns what the kernel does not take now. An
// event comes when it does.
func (l *loop) give(to, n int, bulk bool) ([]byte, error) {
	if bulk {
		return l.pipe.drain(to, n)
	}
	left, err := send(to, l.buffer[:n])
	return bytes.Clone(left), err
}

func send(to int, b []byte) (left []byte, err error) {
	n, err := write(to, b)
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

// end passes the end of the stream on. If it is the second one, both sides are
// closed anyway.
func (s *side) end() {
	s.ended = true
	if s.of.ends(s.failure) {
		_ = unix.Shutdown(s.other.fd, unix.SHUT_WR) // if that side has gone, another event says so
	}
}
