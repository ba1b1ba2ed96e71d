package udp

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// Answer is the callback that handles one datagram. It appends the reply, if any, to dst and
// returns the extended slice. It must not retain either slice. now is the time at which the
// datagram was read.
type Answer func(dst, datagram []byte, from netip.AddrPort, now time.Time) []byte

// Options are the parameters of Open.
type Options struct {
	Addr          netip.AddrPort // port 0 selects a free port
	ReceiveBuffer int            // bytes, subject to the system limit
	MaxReply      int            // size of the largest reply, in bytes

	exclusive bool // no other socket shares the address
}

const (
	maxDatagram     = 4096 // bytes read per datagram
	errorPause      = 10 * time.Millisecond
	toleratedErrors = 8 // consecutive errors tolerated before the loop starts pausing
)

// familyOf returns "udp4" or "udp6", depending on the address family of a.
func familyOf(a netip.AddrPort) string {
	if a.Addr().Is6() {
		return "udp6"
	}
	return "udp4"
}

// listen opens a socket.
func listen(network string, o Options) (*net.UDPConn, error) {
	config := net.ListenConfig{Control: control(o)}
	conn, err := config.ListenPacket(context.Background(), network, o.Addr.String())
	if err != nil {
		return nil, err
	}
	return conn.(*net.UDPConn), nil
}

// boundTo returns addr with the port that conn is actually bound to.
func boundTo(addr netip.AddrPort, conn *net.UDPConn) netip.AddrPort {
	return netip.AddrPortFrom(addr.Addr(), conn.LocalAddr().(*net.UDPAddr).AddrPort().Port())
}
