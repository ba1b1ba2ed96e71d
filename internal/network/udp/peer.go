package udp

import (
	"net"
	"net/netip"
)

// Peer holds the sender of a datagram and the local address to reply from. Peers can be compared
// with ==.
type Peer struct {
	Addr    netip.AddrPort // IPv4-mapped for IPv4 senders on a dual-stack socket
	control [peerControl]byte
	size    uint8 // bytes used in control
}

// Listen binds a socket for exclusive use. As with net.Listen, a wildcard address receives both
// IPv4 and IPv6.
func Listen(addr netip.AddrPort, receiveBuffer int) (*net.UDPConn, error) {
	return listen("udp", Options{Addr: addr, ReceiveBuffer: receiveBuffer, exclusive: true})
}

// saveControl saves the part of a datagram's control message that replies need.
func (p *Peer) saveControl(control []byte) { p.size = uint8(copy(p.control[:], replyControl(control))) }
