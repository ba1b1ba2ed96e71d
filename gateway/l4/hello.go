package l4

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// errHelloSeen aborts a TLS handshake once the ClientHello has been parsed.
var errHelloSeen = errors.New("handshake stopped after the ClientHello")

// newSNIConfig returns the TLS configuration that peekServerName needs.
func newSNIConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
			if p, ok := h.Conn.(*peeker); ok {
				p.name = h.ServerName
			}
			return nil, errHelloSeen
		},
	}
}

// peekServerName returns the SNI of the ClientHello in from without consuming it, or ""
// if it has none. It lets crypto/tls parse the message, which may span several records,
// and discards the reply.
func peekServerName(from *bufio.Reader, c *tls.Config) (string, error) {
	p := &peeker{from: from}
	if err := tls.Server(p, c).Handshake(); !errors.Is(err, errHelloSeen) {
		return "", fmt.Errorf("reading the ClientHello: %w", err)
	}
	return strings.ToLower(p.name), nil
}

// peeker is a connection that reads without consuming data, and discards writes.
type peeker struct {
	net.Conn // always nil, because crypto/tls calls no other methods
	from     *bufio.Reader
	offset   int // number of bytes read so far
	name     string
}

// Read implements net.Conn.
func (p *peeker) Read(b []byte) (int, error) {
	if p.offset == p.from.Buffered() {
		if _, err := p.from.Peek(p.offset + 1); err != nil {
			return 0, err
		}
	}
	all, err := p.from.Peek(p.from.Buffered())
	n := copy(b, all[p.offset:])
	p.offset += n
	return n, err
}

// Write implements net.Conn.
func (*peeker) Write(b []byte) (int, error) { return len(b), nil }

// SetWriteDeadline implements net.Conn.
func (*peeker) SetWriteDeadline(time.Time) error { return nil }
