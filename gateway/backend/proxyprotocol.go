package backend

import (
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"
)

// maxServerName is the longest server name that is passed on in a PROXY protocol
// header. It is the maximum length of a DNS name.
const maxServerName = 253

// proxyHeader returns the PROXY protocol header for a connection on behalf of c, or nil
// if the backend does not use the protocol. If c has no addresses, the header marks the
// connection as the gateway's own.
func (cfg dialConfig) proxyHeader(c Client) ([]byte, error) {
	if cfg.proxyProtocol == 0 {
		return nil, nil
	}
	var from, to net.Addr
	if c.Addr.IsValid() && c.Local.IsValid() {
		from, to = net.TCPAddrFromAddrPort(c.Addr), net.TCPAddrFromAddrPort(c.Local)
		if cfg.kind == Datagrams {
			from, to = net.UDPAddrFromAddrPort(c.Addr), net.UDPAddrFromAddrPort(c.Local)
		}
	}
	h := proxyproto.HeaderProxyFromAddrs(cfg.proxyProtocol, from, to)
	tlvs, err := c.proxyTLVs()
	if err == nil {
		err = h.SetTLVs(tlvs)
	}
	if err != nil {
		return nil, fmt.Errorf("building the PROXY protocol header: %w", err)
	}
	return h.Format()
}

// proxyTLVs returns the optional fields of a version 2 header: the application protocol,
// the server name and the TLS version (PROXY protocol §2.2.1, §2.2.2 and §2.2.6).
func (c Client) proxyTLVs() (out []proxyproto.TLV, err error) {
	if c.ALPN != "" {
		out = append(out, proxyproto.TLV{Type: proxyproto.PP2_TYPE_ALPN, Value: []byte(c.ALPN)})
	}
	if c.ServerName != "" && len(c.ServerName) <= maxServerName {
		out = append(out, proxyproto.TLV{Type: proxyproto.PP2_TYPE_AUTHORITY, Value: []byte(c.ServerName)})
	}
	if c.TLSVersion == 0 {
		return out, nil
	}
	version := strings.Replace(tls.VersionName(c.TLSVersion), "TLS ", "TLSv", 1) // the spelling of OpenSSL and HAProxy
	secure, err := tlvparse.PP2SSL{
		Client: tlvparse.PP2_BITFIELD_CLIENT_SSL,
		Verify: 1, // the client presented no certificate
		TLV:    []proxyproto.TLV{{Type: proxyproto.PP2_SUBTYPE_SSL_VERSION, Value: []byte(version)}},
	}.Marshal()
	return append(out, secure), err
}

// proxyHeaderConn is a UDP socket that prefixes every datagram with a PROXY protocol
// header. Section 2 of the protocol requires this, because the receiver has no notion
// of a session.
type proxyHeaderConn struct {
	net.Conn
	header []byte
}

// Datagrams returns the socket of a connection to a UDP backend, and the header that
// must precede each datagram, if any. The socket is nil for a TCP connection.
func (c *Conn) Datagrams() (socket *net.UDPConn, header []byte) {
	bare := c.Conn
	if h, ok := bare.(*proxyHeaderConn); ok {
		bare, header = h.Conn, h.header
	}
	socket, _ = bare.(*net.UDPConn)
	return socket, header
}

// Write implements net.Conn.
func (h *proxyHeaderConn) Write(data []byte) (int, error) {
	n, err := h.Conn.Write(slices.Concat(h.header, data))
	return max(0, n-len(h.header)), err
}
