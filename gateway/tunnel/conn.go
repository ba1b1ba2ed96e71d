package tunnel

import (
	"bufio"
	"errors"
	"net"
)

// BufferedConn is a connection whose first bytes have already been read into a buffer.
type BufferedConn struct {
	net.Conn
	buffer *bufio.Reader
	left   int
}

// NewBufferedConn returns a connection that reads what is in buffer, and then from c.
func NewBufferedConn(c net.Conn, buffer *bufio.Reader) *BufferedConn {
	return &BufferedConn{c, buffer, buffer.Buffered()}
}

// Read implements net.Conn.
func (p *BufferedConn) Read(b []byte) (int, error) {
	if p.left == 0 {
		return p.Conn.Read(b)
	}
	n, err := p.buffer.Read(b[:min(len(b), p.left)])
	p.left -= n
	return n, err
}

// CloseWrite half-closes the connection. Tunnels use it.
func (p *BufferedConn) CloseWrite() error { return CloseWrite(p.Conn) }

// NetConn returns the underlying connection.
func (p *BufferedConn) NetConn() net.Conn { return p.Conn }

// CloseWrite half-closes a connection that supports it.
func CloseWrite(c any) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
