package h1

import (
	"errors"
	"io"
	"net"
	"os"

	"meridian/internal/network/rawio"
)

// TLSSocket wraps a connection that Options.Dial is about to pass to tls.Client. That is
// optional, and makes requests cheaper. The result can also be used without a Transport.
func TLSSocket(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	return &tlsSocket{TCPConn: tcp, stream: rawio.Stream(tcp)}
}

// tlsSocket lets a conn control the reads that TLS makes. Only the reading goroutine uses
// paused and reader.
type tlsSocket struct {
	*net.TCPConn
	stream io.ReadWriter
	paused bool      // reads time out immediately, so TLS can return only what it has buffered
	reader *exchange // set while an exchange reads with a fast deadline that TLS must not see
}

// Read implements net.Conn.
func (s *tlsSocket) Read(p []byte) (int, error) {
	if s.paused {
		return 0, os.ErrDeadlineExceeded
	}
	n, err := s.stream.Read(p)
	if x := s.reader; x != nil && !x.watched && errors.Is(err, os.ErrDeadlineExceeded) {
		x.watchContext()
		return s.stream.Read(p)
	}
	return n, err
}

// Write implements net.Conn.
func (s *tlsSocket) Write(p []byte) (int, error) { return s.stream.Write(p) }

// hidesFastDeadline reports whether the exchange can leave the fast path in the middle of
// a TLS read. With a bodySender it cannot, because it might have to write the head during
// a renegotiation.
func (x *exchange) hidesFastDeadline() bool { return x.conn.socket != nil && x.sender == nil }

// read reads from the connection once.
func (x *exchange) read(p []byte) (int, error) {
	if x.hidesFastDeadline() {
		x.conn.socket.reader = x
		defer func() { x.conn.socket.reader = nil }()
	}
	return x.conn.nc.Read(p)
}
