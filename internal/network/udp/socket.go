package udp

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// Socket is a UDP socket with the loop that answers its datagrams.
type Socket interface {
	// Addr is the address it is bound to, with the port that the system chose if
	// none was requested.
	Addr() netip.AddrPort
	// Serve answers until Stop is called and everything that arrived before is
	// answered. It is called once, and continues after every error of the socket.
	Serve(Answer)
	// Later returns a function that sends a reply to the datagram that Answer is
	// being called with, which then returns none. Only Answer calls Later; the
	// function may be called by another goroutine, until Close.
	Later() func(reply []byte)
	// Stop ends Serve, soon. It may be called before Serve and more than once.
	Stop()
	// Close closes the socket; Serve has returned, or was never called.
	Close() error
	// Lost is the number of datagrams dropped because the socket's buffer was
	// full, as far as the system reports it.
	Lost() uint64
	// Unsent is the number of replies that the system did not accept.
	Unsent() uint64
}

// Answer appends the reply to a datagram to dst and returns it; a result as long
// as dst means that there is none. It keeps neither slice. now is when the
// datagram was read.
type Answer func(dst, datagram []byte, from netip.AddrPort, now time.Time) []byte

// Options are the parameters of Open.
type Options struct {
	Addr          netip.AddrPort // port 0: one that is free
	ReceiveBuffer int            // octets, as far as the system grants them
	MaxReply      int            // octets of the longest reply

	alone bool // no other socket shares the address
}

const (
	maxDatagram = 4096 // octets read of a datagram
	errorPause  = 10 * time.Millisecond
	fewErrors   = 8 // in a row, after which each is followed by a pause
)

// errorCount is a number of errors in a row.
type errorCount int

// next counts an error of reading, which may be one of an earlier reply, or of
// a system out of memory. A lasting error must not use up a whole core.
func (n *errorCount) next() {
	if *n++; *n > fewErrors {
		time.Sleep(errorPause)
	}
}

// familyOf returns the network of an address.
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

// boundTo is the address of a socket that was to be bound to addr.
func boundTo(addr netip.AddrPort, conn *net.UDPConn) netip.AddrPort {
	return netip.AddrPortFrom(addr.Addr(), conn.LocalAddr().(*net.UDPAddr).AddrPort().Port())
}
