package rawio

import (
	"io"
	"net"
	"os"
)

// TLSSocket is the TCP connection underneath TLS.
type TLSSocket struct {
	*net.TCPConn
	stream io.ReadWriter

	// Paused makes reads time out immediately, so that TLS can return only what it has buffered. Only
	// the reading goroutine may use it.
	Paused bool
}

// ForTLS wraps a connection that is about to be passed to package tls, which makes reads and writes
// cheaper. If c is not a TCP connection, it returns c.
func ForTLS(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	return &TLSSocket{TCPConn: tcp, stream: Stream(tcp)}
}

// Read implements net.Conn.
func (s *TLSSocket) Read(p []byte) (int, error) {
	if s.Paused {
		return 0, os.ErrDeadlineExceeded
	}
	return s.stream.Read(p)
}

// Write implements net.Conn.
func (s *TLSSocket) Write(p []byte) (int, error) { return s.stream.Write(p) }

// Innermost returns the connection underneath TLS and all other wrappers that have a NetConn method.
func Innermost(c net.Conn) net.Conn {
	if wrapper, ok := c.(interface{ NetConn() net.Conn }); ok {
		return Innermost(wrapper.NetConn())
	}
	return c
}
