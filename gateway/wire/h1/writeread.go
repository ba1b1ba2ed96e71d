package h1

import (
	"errors"
	"io"
	"net"
	"os"

	"meridian/internal/network/rawio"
)

// writeRead writes a request and reads the start of the response within a single
// syscall.RawConn.Read. Because the wait for readability is registered before the
// write, it saves the read that would otherwise be needed to check for an early
// response. Each connection has one.
type writeRead struct {
	out            []byte
	sent, received int
	done           bool  // the read has completed
	err            error // error of the latest system call
	tlsErr         error // error of the write to TLS
}

// step is the callback for RawConn.Read. If it returns false, it is called again when
// the socket may have data.
func (c *conn) step(fd uintptr) bool {
	t := &c.writeRead
	if t.sent < len(t.out) {
		t.sent, t.err = rawio.Write(fd, t.out)
		return t.sent < len(t.out)
	}
	in := c.input() // taken only now, because the most recently used buffer is still in the CPU's cache
	t.received, t.done, t.err = rawio.Read(fd, in.b)
	in.w = t.received
	return t.done
}

// stepTLS is like step, but leaves the read to the exchange, because TLS cannot read from the
// socket until RawConn.Read has returned.
func (c *conn) stepTLS(uintptr) bool {
	t := &c.writeRead
	if t.sent > 0 {
		return true
	}
	t.sent, t.tlsErr = c.nc.Write(t.out)
	return t.tlsErr != nil
}

// result returns the error of the whole operation, given the error err from
// RawConn.Read.
func (t *writeRead) result(err error) error {
	switch {
	case err != nil:
		return err
	case t.tlsErr != nil:
		return t.tlsErr
	case t.err != nil && t.done:
		return &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", t.err)}
	case t.err != nil:
		return &net.OpError{Op: "write", Net: "tcp", Err: os.NewSyscallError("write", t.err)}
	case t.done && t.received == 0:
		return io.EOF
	}
	return nil
}

// canWriteAndRead reports whether a response can come only from the socket. A new TLS connection may
// still have buffered data.
func (c *conn) canWriteAndRead() bool {
	return c.raw != nil && (!c.layered || c.socket != nil && c.reused)
}

// writeAndRead writes an in-memory request and waits for the start of the response.
func (x *exchange) writeAndRead() error {
	c := x.conn
	t := &c.writeRead
	*t = writeRead{out: x.msg.out.b}
	x.sentAt = x.startedAt // no lock is needed, because there is no bodySender
	x.updateDeadline()
	err := t.result(c.raw.Read(c.stepFunc))
	t.out = nil
	timedOut := errors.Is(err, os.ErrDeadlineExceeded)
	switch {
	case t.sent == len(x.msg.out.b):
		x.requestWritten()
	case err == nil || t.sent == 0 && timedOut: // the socket accepted only part of the request, or the deadline passed before the write
		return x.writeRest(t.sent)
	default:
		return x.writeFailed(t.sent, err)
	}
	if t.received > 0 {
		x.markFirstByte()
	}
	if err == nil {
		return nil
	}
	if timedOut {
		return x.handleTimeout()
	}
	return x.noResponseError(x.cause(err))
}
