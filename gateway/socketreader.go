package gateway

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// socketReader coordinates reads from a client's socket. It avoids two costs that
// net/http has for every request.
//
// First, net/http sets the read deadline six times per request, although the deadline
// is rarely reached. socketReader only records the requested deadline, and passes it to
// the socket when a read needs it. An earlier deadline can stay on the socket, because
// a read that hits it is simply retried.
//
// Second, net/http reads one byte in the background to detect a disconnect. While the
// socket is lent to a requestContext, which detects disconnects on demand, that read
// returns immediately.
type socketReader struct {
	socket      net.Conn
	mu          sync.Mutex
	requested   time.Time // deadline that was last requested; zero if none
	applied     time.Time // deadline that is set on the socket
	outdated    bool      // applied differs from requested, so a timeout may be spurious
	extended    time.Time // latest requested deadline that was given a readGrace extension
	reading     bool      // a read is in progress
	lent        bool      // a requestContext has borrowed the socket
	interrupted bool      // awaitDisconnect must return
	peeked      bool      // peekBuf holds a byte that read has yet to return
	peekBuf     [1]byte
}

// setDeadline implements SetReadDeadline. It touches the socket only if a read is in
// progress.
func (s *socketReader) setDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requested = t
	if !s.reading || s.outdated && !s.needsEarlier(t) {
		return nil
	}
	return s.apply()
}

// needsEarlier reports whether the socket's deadline is too late to enforce t. The
// caller holds mu.
func (s *socketReader) needsEarlier(t time.Time) bool {
	return !t.IsZero() && (s.applied.IsZero() || t.Before(s.applied))
}

// apply sets the requested deadline on the socket. The caller holds mu.
func (s *socketReader) apply() error {
	s.applied, s.outdated = s.requested, false
	return s.socket.SetReadDeadline(s.requested)
}

// beginRead prepares the socket's deadline for a read. If lent is true, the caller must
// not read.
func (s *socketReader) beginRead() (lent bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lent {
		return true, nil
	}
	if s.reading = true; s.needsEarlier(s.requested) && !(s.requested.Equal(s.extended) && time.Now().Before(s.applied)) {
		return false, s.apply()
	}
	s.outdated = !s.applied.Equal(s.requested)
	return false, nil
}

// read reads from the socket. While the socket is lent, it returns 0, nil.
func (s *socketReader) read(p []byte) (int, error) {
	lent, err := s.beginRead()
	if lent {
		return 0, nil
	}
	defer s.endRead()
	if err != nil || len(p) == 0 {
		return 0, err
	}
	if s.peeked {
		s.peeked = false
		return copy(p, s.peekBuf[:]), nil
	}
	for {
		n, err := s.socket.Read(p)
		if n > 0 || err == nil || !s.shouldRetry(err) {
			return n, err
		}
	}
}

// readGrace is the extra time allowed on a busy machine to read data that the kernel
// has already received, such as headers that arrived in several segments.
const readGrace = 200 * time.Millisecond

func (s *socketReader) endRead() {
	s.mu.Lock()
	s.reading = false
	s.mu.Unlock()
}

// shouldRetry reports whether a read that failed with err should be repeated. That is
// the case if it hit an outdated deadline.
//
// It also allows one retry per real deadline, to read data that the client sent in
// time. On an overloaded machine a deadline can pass between two reads through no fault
// of the client, and net/http would then treat a partial line as complete.
func (s *socketReader) shouldRetry(err error) bool {
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.outdated {
		return s.apply() == nil
	}
	if s.requested.Equal(s.extended) || !s.requested.After(longAgo()) {
		return false
	}
	s.extended, s.outdated, s.applied = s.requested, true, time.Now().Add(readGrace)
	return s.socket.SetReadDeadline(s.applied) == nil
}

// longAgo returns the past deadline that net/http and interrupt use to abort a pending
// read.
func longAgo() time.Time { return time.Unix(1, 0) }

// lend lends the socket to a requestContext and reports whether it succeeded. It fails
// if a read is in progress.
func (s *socketReader) lend() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lent, s.interrupted = !s.reading, false
	return s.lent
}

// awaitDisconnect blocks until the client disconnects, sends more data, or interrupt is
// called, and reports whether the client disconnected. If a byte arrives, it is saved
// for the next read, and the socket is not watched again until then.
func (s *socketReader) awaitDisconnect() (gone bool) {
	if s.peeked {
		return false
	}
	s.mu.Lock()
	if !s.interrupted {
		s.applied = time.Time{}
		_ = s.socket.SetReadDeadline(s.applied) // if the connection is closed, Read reports the error
	}
	s.mu.Unlock()
	n, _ := s.socket.Read(s.peekBuf[:])
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peeked = n == 1
	return n == 0 && !s.interrupted
}

// interrupt makes awaitDisconnect return.
func (s *socketReader) interrupt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupted, s.applied = true, longAgo()
	_ = s.socket.SetReadDeadline(s.applied)
}

// giveBack ends the loan of the socket. awaitDisconnect must have returned.
func (s *socketReader) giveBack() {
	s.mu.Lock()
	s.lent = false
	s.mu.Unlock()
}
