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
	bodyBufferSize  = 32 << 10
	chunkHeaderSize = 10                    // space reserved before a chunk for its size line, "7fffffff\r\n"
	headDelay       = 10 * time.Millisecond // how long a head waits for the first bytes of its body
	sendGrace       = 50 * time.Millisecond // how long a bodySender may take to finish after the response has ended
)

// bodySender writes a request body in a separate goroutine while the exchange waits for
// the response. It sends the head together with the first bytes of the body, unless
// those are late and flush sends the head alone.
type bodySender struct {
	x    *exchange
	msg  *message
	done chan struct{}

	mu   sync.Mutex // held while flush writes the head
	head []byte     // nil once it is sent, or taken by write
	err  error
}

// startSender starts a bodySender. If head is true, the sender also writes the head.
func (x *exchange) startSender(head bool) {
	s := &bodySender{x: x, msg: x.msg, done: make(chan struct{})}
	x.msg.handedOff = true
	if head {
		s.head = x.msg.out.b
	}
	x.sender = s
	go s.run()
}

func (s *bodySender) run() {
	x := s.x
	defer close(s.done)
	if s.head != nil {
		defer time.AfterFunc(headDelay, s.flush).Stop()
	}
	err := s.copy()
	if closing := s.msg.body.Close(); err == nil && closing != nil {
		err = &BodyError{Err: closing}
	}
	s.finish(err)
	if _, ok := errors.AsType[*BodyError](err); ok {
		x.conn.abort() // a truncated body must not look complete
	}
	x.markSent(time.Now(), err)
}

// finish records the result and releases the head's buffer.
func (s *bodySender) finish(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = err
	}
	s.head = nil
	s.x.transport.buffers.put(s.msg.out)
}

// copy writes the body with its framing.
func (s *bodySender) copy() error {
	b := s.x.transport.bodies.get()
	defer s.x.transport.bodies.put(b)
	if s.msg.length < 0 {
		return s.copyChunked(b.b)
	}
	for left := s.msg.length; left > 0; {
		n, err := s.msg.body.Read(b.b[:min(left, int64(len(b.b)))])
		left -= int64(n)
		if n > 0 {
			if failed := s.write(b.b[:n]); failed != nil {
				return failed
			}
		}
		switch {
		case errors.Is(err, io.EOF) && left > 0:
			return &BodyError{Err: fmt.Errorf("expected %d bytes, but %d are missing: %w", s.msg.length, left, io.ErrUnexpectedEOF)}
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return &BodyError{Err: err}
		}
	}
	if err := expectEOF(s.msg.body); err != nil {
		return &BodyError{Err: fmt.Errorf("expected %d bytes: %w", s.msg.length, err)}
	}
	return nil
}

// copyChunked writes the result of each Read as one chunk, followed by the trailers.
func (s *bodySender) copyChunked(b []byte) error {
	for {
		n, err := s.msg.body.Read(b[chunkHeaderSize : len(b)-2])
		if n > 0 {
			if failed := s.write(frameChunk(b, n)); failed != nil {
				return failed
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return s.writeLastChunk()
		case err != nil:
			return &BodyError{Err: err}
		}
	}
}

// frameChunk adds chunk framing around the n bytes at offset chunkHeaderSize in b.
func frameChunk(b []byte, n int) []byte {
	var size [chunkHeaderSize]byte
	head := append(strconv.AppendInt(size[:0], int64(n), 16), "\r\n"...)
	start := chunkHeaderSize - len(head)
	copy(b[start:], head)
	copy(b[chunkHeaderSize+n:], "\r\n")
	return b[start : chunkHeaderSize+n+2]
}

// writeLastChunk writes the last chunk and the trailers. The trailers are complete by
// now, because a body sets them before it returns io.EOF.
func (s *bodySender) writeLastChunk() error {
	b := []byte("0\r\n")
	var err error
	for _, name := range trailerNames(s.msg.trailer) {
		if b, err = appendHeaderLines(b, name, s.msg.trailer[name]); err != nil {
			return &BodyError{Err: err}
		}
	}
	return s.write(append(b, "\r\n"...))
}

// write sends part of the body, preceded by the head if that is still pending. It may
// block until the backend reads, but holds no lock while it does.
func (s *bodySender) write(p []byte) error {
	head := s.takeHead()
	if head == nil {
		return s.writeRaw(p)
	}
	if len(head)+len(p) <= cap(head) {
		return s.writeRaw(append(head, p...))
	}
	both := net.Buffers{head, p}
	if _, err := both.WriteTo(s.x.conn.nc); err != nil {
		return fmt.Errorf("sending the request: %w", err)
	}
	return nil
}

// takeHead returns the head if it has not been sent yet. It waits for a running flush.
func (s *bodySender) takeHead() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	head := s.head
	s.head = nil
	return head
}

// flush sends the head if it is still waiting for the body.
func (s *bodySender) flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.head == nil {
		return
	}
	s.err = s.writeRaw(s.head)
	s.head = nil
}

func (s *bodySender) writeRaw(p []byte) error {
	if _, err := s.x.conn.nc.Write(p); err != nil {
		return fmt.Errorf("sending the request: %w", err)
	}
	return nil
}

// failure returns the sender's error, if any.
func (s *bodySender) failure() error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// completed reports whether the whole body was sent. It waits up to sendGrace for a
// sender that is still running.
func (s *bodySender) completed() bool {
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
