package rawio

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// Stream returns a reader and writer for c that behaves like c itself, including its
// deadlines and errors. If c is not a TCP connection, it returns c.
func Stream(c net.Conn) io.ReadWriter {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	s := &stream{conn: tcp, raw: raw}
	s.reading.step, s.writing.step = s.reading.read, s.writing.write
	return s
}

type stream struct {
	conn             *net.TCPConn
	raw              syscall.RawConn
	reading, writing operation
}

// operation is the state of one Read or Write.
type operation struct {
	mu   sync.Mutex
	step func(fd uintptr) (done bool) // read or write, bound once to avoid an allocation per call
	p    []byte
	n    int
	err  error
}

func (o *operation) read(fd uintptr) (done bool) {
	o.n, done, o.err = Read(fd, o.p)
	return done
}

func (o *operation) write(fd uintptr) (done bool) {
	for n := -1; n != 0 && o.n < len(o.p); o.n += n {
		n, o.err = Write(fd, o.p[o.n:])
	}
	return o.n == len(o.p) || o.err != nil
}

// Read implements io.Reader.
func (s *stream) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	o := &s.reading
	o.mu.Lock()
	defer o.mu.Unlock()
	o.p, o.n, o.err = p, 0, nil
	err := s.raw.Read(o.step)
	if o.p = nil; err == nil && o.err == nil && o.n == 0 {
		return 0, io.EOF
	}
	return o.n, s.describe("read", err, o.err)
}

// Write implements io.Writer.
func (s *stream) Write(p []byte) (int, error) {
	o := &s.writing
	o.mu.Lock()
	defer o.mu.Unlock()
	o.p, o.n, o.err = p, 0, nil
	err := s.raw.Write(o.step)
	o.p = nil
	return o.n, s.describe("write", err, o.err)
}

// describe wraps a poller or system call error in a *net.OpError, as package net would.
func (s *stream) describe(op string, pollErr, callErr error) error {
	if pollErr == nil && callErr == nil {
		return nil
	}
	cause := os.NewSyscallError(op, callErr)
	if pollErr != nil {
		cause = errors.Unwrap(pollErr)
	}
	return &net.OpError{Op: op, Net: "tcp", Source: s.conn.LocalAddr(), Addr: s.conn.RemoteAddr(), Err: cause}
}

// Buffered returns a number of bytes that r can return without blocking. That is 0 unless r has
// a Buffered method, which may underestimate.
func Buffered(r io.Reader) int {
	if b, ok := r.(interface{ Buffered() int }); ok {
		return b.Buffered()
	}
	return 0
}
