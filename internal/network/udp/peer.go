package udp

import (
	"net"
	"net/netip"
)

// MaxDatagram is the longest datagram that IPv4 has.
const MaxDatagram = 65507

// Peer holds the sender of a datagram and the local address to reply from. Two Peers
// are equal if both are equal.
type Peer struct {
	Addr    netip.AddrPort // as the socket has it: a dual-stack one has IPv4 addresses within IPv6
	control [peerControl]byte
	size    uint8 // of control
}

// Listen binds a socket that shares its address with no other. At a wildcard
// address it gets IPv4 and IPv6, as net.Listen does.
func Listen(addr netip.AddrPort, receiveBuffer int) (*net.UDPConn, error) {
	return listen("udp", Options{Addr: addr, ReceiveBuffer: receiveBuffer, alone: true})
}

// Read reads a datagram.
func Read(c *net.UDPConn, b []byte) (n int, from Peer, err error) {
	var control [maxControl]byte
	n, size, _, addr, err := c.ReadMsgUDPAddrPort(b, control[:])
	from.Addr = addr
	from.keep(control[:size])
	return n, from, err
}

// Write sends a datagram.
func Write(c *net.UDPConn, b []byte, to *Peer) error {
	_, _, err := c.WriteMsgUDPAddrPort(b, to.control[:to.size], to.Addr)
	return err
}

// keep saves the part of a datagram's control message that replies need.
func (p *Peer) keep(control []byte) { p.size = uint8(copy(p.control[:], replyControl(control))) }
