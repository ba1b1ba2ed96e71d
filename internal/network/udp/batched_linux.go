package udp

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// yieldInterval is how often Serve yields to the scheduler. After 10 ms without a yield, the Go
	// runtime takes a goroutine's processor away during system calls. That would cause frequent
	// wake-ups of the runtime's monitor thread.
	yieldInterval = 8 * time.Millisecond
	// sendTimeout limits the wait for space in the send queue.
	sendTimeout = 100 * time.Millisecond
	// drainTime limits the time spent answering queued datagrams after Stop.
	drainTime = 500 * time.Millisecond
)

// Socket is a UDP socket that reads and writes many datagrams with one system call (recvmmsg(2),
// sendmmsg(2)). Serve blocks in the system call instead of using Go's network poller, because a
// wake-up through the poller would cost more than handling the query.
type Socket struct {
	fd       int
	addr     netip.AddrPort
	maxReply int
	drainBy  atomic.Pointer[time.Time] // deadline for Serve to return; nil until Stop is called
	unsent   atomic.Uint64
	batch    *batch // used by Serve

	closing sync.Mutex // held while fd is used or closed
	closed  bool
	lost    uint64 // final drop count, saved by Close
}

// Open opens a socket. The kernel balances datagrams across those that are bound to the same address.
func Open(o Options) (*Socket, error) {
	conn, err := listen(familyOf(o.Addr), o)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	s := &Socket{addr: boundTo(o.Addr, conn), maxReply: o.MaxReply}
	if s.fd, err = Detach(conn); err != nil {
		return nil, err
	}
	if o.Addr.Port() == 0 {
		if err := shareAfterBinding(s.fd); err != nil {
			return nil, fmt.Errorf("sharing the port: %w", errors.Join(err, s.Close()))
		}
	}
	timeout := unix.NsecToTimeval(int64(sendTimeout))
	if err := errors.Join(unix.SetNonblock(s.fd, false), unix.SetsockoptTimeval(s.fd, unix.SOL_SOCKET, unix.SO_SNDTIMEO, &timeout)); err != nil {
		return nil, fmt.Errorf("setting the socket to blocking mode: %w", errors.Join(err, s.Close()))
	}
	return s, nil
}

// Addr returns the local address, including the port that was actually bound.
func (s *Socket) Addr() netip.AddrPort { return s.addr }

// Unsent is the number of replies that the system did not accept.
func (s *Socket) Unsent() uint64 { return s.unsent.Load() }

// Close closes the socket. It must not be called while Serve is running.
func (s *Socket) Close() error {
	s.closing.Lock()
	defer s.closing.Unlock()
	s.lost, s.closed = s.drops(), true
	return unix.Close(s.fd)
}

// Lost is the number of datagrams that were dropped because the socket's buffer was full.
func (s *Socket) Lost() uint64 {
	s.closing.Lock()
	defer s.closing.Unlock()
	if s.closed {
		return s.lost
	}
	return s.drops()
}

// drops returns the kernel's count of dropped datagrams, the last field of SO_MEMINFO (socket(7)).
func (s *Socket) drops() uint64 {
	var info [9]uint32
	size := uint32(unsafe.Sizeof(info))
	_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(s.fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	if errno != 0 {
		return 0
	}
	return uint64(info[8])
}

// Stop asks Serve to return. It may be called before Serve and more than once.
//
// It connects the socket to its own address, so that the kernel no longer delivers datagrams from
// clients to it. New datagrams go to another process that shares the port, or cause an ICMP error
// if there is none. Datagrams that are already queued are still answered.
func (s *Socket) Stop() {
	_ = s.connectToItself() // on failure, datagrams that arrive just before Close are lost
	by := time.Now().Add(drainTime)
	s.drainBy.CompareAndSwap(nil, &by)
	_ = unix.Shutdown(s.fd, unix.SHUT_RD) // wakes Serve
}

func (s *Socket) connectToItself() error {
	own, err := unix.Getsockname(s.fd)
	if err != nil {
		return err
	}
	switch at := own.(type) {
	case *unix.SockaddrInet4:
		if at.Addr == [4]byte{} {
			at.Addr = [4]byte{127, 0, 0, 1}
		}
	case *unix.SockaddrInet6:
		if at.Addr == [16]byte{} {
			at.Addr[15] = 1
		}
	}
	return unix.Connect(s.fd, own)
}

// Later returns a function that sends the reply to the current datagram asynchronously. Call Later only from
// the Answer callback, which must then append no reply. Any goroutine may call the result until the socket is closed.
func (s *Socket) Later() func(reply []byte) {
	b := s.batch
	to, size := b.from[b.at], b.in[b.at].header.Namelen
	control := replyControl(bytes.Clone(b.control[b.at][:b.in[b.at].header.Controllen]))
	return func(reply []byte) {
		s.closing.Lock()
		defer s.closing.Unlock()
		if s.closed || len(reply) == 0 || sendMessages(s.fd, []message{messageTo(&to, size, control, reply)}, 0) > 0 {
			s.unsent.Add(1)
		}
	}
}

// Serve answers datagrams until Stop is called and the queue is drained. Socket errors do not end it.
// It must be called only once.
func (s *Socket) Serve(answer Answer) {
	b := newBatch(s.maxReply)
	s.batch = b
	failures := 0 // in a row
	for shared := time.Now(); ; {
		drainBy := s.drainBy.Load()
		errno := b.receive(s.fd, drainBy != nil)
		now := time.Now()
		switch {
		case errno == 0:
			failures = 0
		case errno == unix.EINTR:
			continue
		case drainBy != nil:
			return
		default:
			// A read can fail temporarily if memory is low, or if an earlier reply triggered an ICMP error.
			if failures++; failures > toleratedErrors {
				time.Sleep(errorPause) // so that the loop does not spin
			}
			continue
		}
		b.answer(answer, now)
		s.unsent.Add(sendMessages(s.fd, b.out[:b.ready], 0))
		if now.Sub(shared) >= yieldInterval {
			runtime.Gosched()
			shared = now
		}
		if drainBy != nil && now.After(*drainBy) {
			return
		}
	}
}

// batch holds the buffers that Serve reuses for datagrams, addresses and replies.
type batch struct {
	in, out     [batchSize]message
	inVec       [batchSize]unix.Iovec
	outVec      [batchSize]unix.Iovec
	from        [batchSize][unix.SizeofSockaddrInet6]byte
	control     [batchSize][maxControl]byte
	datagrams   [batchSize][maxDatagram + 64]byte // padded so that the buffers map to different CPU cache sets
	replies     []byte                            // all replies, concatenated
	read, ready int                               // number of entries used in the arrays in and out
	at          int                               // index of the datagram being answered
}

func newBatch(maxReply int) *batch {
	b := &batch{replies: make([]byte, 0, batchSize*maxReply), read: batchSize}
	for i := range b.in {
		b.inVec[i] = unix.Iovec{Base: &b.datagrams[i][0]}
		b.inVec[i].SetLen(maxDatagram)
		h := &b.in[i].header
		h.Name, h.Iov, h.Control = &b.from[i][0], &b.inVec[i], &b.control[i][0]
		h.SetIovlen(1)
		b.out[i].header.Iov = &b.outVec[i]
		b.out[i].header.SetIovlen(1)
	}
	return b
}

// receive reads a batch of datagrams. Unless draining is set, it blocks until at least one arrives.
func (b *batch) receive(fd int, draining bool) unix.Errno {
	for i := range b.read { // reset the lengths that the kernel overwrote
		h := &b.in[i].header
		h.Namelen = unix.SizeofSockaddrInet6
		h.SetControllen(maxControl)
	}
	flags := uintptr(unix.MSG_WAITFORONE)
	if draining {
		flags = unix.MSG_DONTWAIT
	}
	n, errno := receiveMessages(fd, b.in[:], flags)
	b.read = n
	return errno
}

// answer runs the callback for each datagram in the batch, and queues the replies in b.out.
func (b *batch) answer(answer Answer, now time.Time) {
	b.replies, b.ready = b.replies[:0], 0
	for i := range b.read {
		in := &b.in[i].header
		if in.Namelen == 0 {
			continue // no datagram: the socket was shut down
		}
		b.at = i
		start := len(b.replies)
		from := addrOf(&b.from[i])
		b.replies = answer(b.replies, b.datagrams[i][:b.in[i].size], netip.AddrPortFrom(from.Addr().Unmap(), from.Port()), now)
		if len(b.replies) == start {
			continue
		}
		out := &b.out[b.ready].header
		b.outVec[b.ready].Base = &b.replies[start]
		b.outVec[b.ready].SetLen(len(b.replies) - start)
		out.Name, out.Namelen = in.Name, in.Namelen
		source := replyControl(b.control[i][:in.Controllen])
		out.Control = unsafe.SliceData(source)
		out.SetControllen(len(source))
		b.ready++
	}
}
