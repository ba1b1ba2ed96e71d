package h1

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"time"
)

const (
	bodyBuffer = 32 << 10
	chunkHead  = 10                    // space reserved before a chunk for its size: "7fffffff\r\n"
	sendGrace  = 50 * time.Millisecond // how long a sender may take to finish after the response has ended
)

// sender writes the body of a request while the response is awaited. The head
// is sent with the first octets of the body, or alone if these are late.
type sender struct {
	x    *exchange
	m    *message
	done chan struct{}

	mu   sync.Mutex // locked while the head is sent alone
	head []byte     // nil: sent, or about to be sent by run
	err  error
}

// send starts a sender. If head is set, nothing of the message has been written
// yet.
func (x *exchange) send(head bool) {
	s := &sender{x: x, m: x.m, done: make(chan struct{})}
	x.m.handed = true
	if head {
		s.head = x.m.out.b
	}
	x.sender = s
	go s.run()
}

func (s *sender) run() {
	x := s.x
	defer close(s.done)
	err := s.copy()
	if closing := s.m.body.Close(); err == nil && closing != nil {
		err = &BodyError{Err: closing}
	}
	s.settle(err)
	if _, ok := errors.AsType[*BodyError](err); ok {
		x.c.abort() // a truncated body must not look complete
	}
	x.wrote(time.Now(), err)
}

// settle records the result and releases the head's buffer.
func (s *sender) settle(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = err
	}
	s.head = nil
	s.x.t.buffers.put(s.m.out)
}

// copy writes the body, framed.
func (s *sender) copy() error {
	b := s.x.t.bodies.get()
	defer s.x.t.bodies.put(b)
	if s.m.length < 0 {
		return s.chunked(b.b)
	}
	for left := s.m.length; left > 0; {
		n, err := s.m.body.Read(b.b[:min(left, int64(len(b.b)))])
		left -= int64(n)
		if n > 0 {
			if failed := s.write(b.b[:n]); failed != nil {
				return failed
			}
		}
		switch {
		case errors.Is(err, io.EOF) && left > 0:
			return &BodyError{Err: fmt.Errorf("content length %d, %d octets are missing: %w", s.m.length, left, io.ErrUnexpectedEOF)}
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return &BodyError{Err: err}
		}
	}
	if err := atEnd(s.m.body); err != nil {
		return &BodyError{Err: fmt.Errorf("content length %d: %w", s.m.length, err)}
	}
	return nil
}

// chunked writes the result of each Read as one chunk, then the trailers.
func (s *sender) chunked(b []byte) error {
	for {
		n, err := s.m.body.Read(b[chunkHead : len(b)-2])
		if n > 0 {
			if failed := s.write(chunk(b, n)); failed != nil {
				return failed
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return s.last()
		case err != nil:
			return &BodyError{Err: err}
		}
	}
}

// chunk frames the n octets that follow the first chunkHead octets of b.
func chunk(b []byte, n int) []byte {
	var size [chunkHead]byte
	head := append(strconv.AppendInt(size[:0], int64(n), 16), "\r\n"...)
	start := chunkHead - len(head)
	copy(b[start:], head)
	copy(b[chunkHead+n:], "\r\n")
	return b[start : chunkHead+n+2]
}

// last writes the end of a chunked body. The trailers have been set by then:
// the reader of the body sets them before its end.
func (s *sender) last() error {
	b := []byte("0\r\n")
	var err error
	for _, name := range trailerNames(s.m.trailer) {
		if b, err = appendLines(b, name, s.m.trailer[name]); err != nil {
			return &BodyError{Err: err}
		}
	}
	return s.write(append(b, "\r\n"...))
}

// write sends octets of the body, after the head. It may block until the
// backend reads; nothing else waits for it.
func (s *sender) write(p []byte) error {
	head := s.take()
	if head == nil {
		return s.put(p)
	}
	if len(head)+len(p) <= cap(head) {
		return s.put(append(head, p...))
	}
	both := net.Buffers{head, p}
	if _, err := both.WriteTo(s.x.c.nc); err != nil {
		return fmt.Errorf("sending the request: %w", err)
	}
	return nil
}

// take returns the head if it has not been sent yet. It waits while flush sends
// it.
func (s *sender) take() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	head := s.head
	s.head = nil
	return head
}

// flush sends the head if it still waits for the body.
func (s *sender) flush() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.head == nil {
		return
	}
	s.err = s.put(s.head)
	s.head = nil
}

func (s *sender) put(p []byte) error {
	if _, err := s.x.c.nc.Write(p); err != nil {
		return fmt.Errorf("sending the request: %w", err)
	}
	return nil
}

// failure returns the sender's error.
func (s *sender) failure() error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// ended reports whether the whole body was sent. It gives a sender that is
// about to finish sendGrace.
func (s *sender) ended() bool {
	if s == nil {
		return true
	}
	select {
	case <-s.done:
		return s.failure() == nil
	default:
	}
	timer := time.NewTimer(sendGrace)
	defer timer.Stop()
	select {
	case <-s.done:
		return s.failure() == nil
	case <-timer.C:
		return false
	}
}
