package udp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxControl is the buffer size for the control message that holds a datagram's destination.
const maxControl = 64

// Detach returns a duplicate of c's file descriptor, for use without Go's network poller. The
// caller should then close c, because each datagram still wakes the poller while c is open.
func Detach(c *net.UDPConn) (fd int, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return -1, err
	}
	if e := raw.Control(func(old uintptr) { fd, err = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0) }); e != nil || err != nil {
		return -1, fmt.Errorf("detaching the socket from the poller: %w", errors.Join(e, err))
	}
	return fd, nil
}

// peerControl is the buffer size for a reply's control message (struct in6_pktinfo).
const peerControl = 40

// control returns a function that enables port sharing and sets the receive buffer size. It
// disables path MTU discovery, so that forged ICMP cannot cause fragmentation (RFC 9715). For a
// wildcard address it also requests each datagram's destination, which must be the source of the
// reply (RFC 2181 §4).
func control(o Options) func(string, string, syscall.RawConn) error {
	return func(network, _ string, c syscall.RawConn) error {
		var err error
		if e := c.Control(func(fd uintptr) { err = setOptions(int(fd), network == "udp6", o) }); e != nil {
			return e
		}
		return err
	}
}

// shareAfterBinding sets SO_REUSEPORT on a socket that is already bound to an ephemeral port. If
// the option were set before binding, the kernel could pick a port that an unrelated SO_REUSEPORT
// socket uses. The two sockets would then receive each other's datagrams.
func shareAfterBinding(fd int) error {
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
}

func setOptions(fd int, six bool, o Options) error {
	if !o.exclusive && o.Addr.Port() != 0 { // see shareAfterBinding
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1); err != nil {
			return err
		}
	}
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, o.ReceiveBuffer) != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, o.ReceiveBuffer) // the system may grant less
	}
	level, discover, info := unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PKTINFO
	if six {
		_ = unix.SetsockoptInt(fd, level, discover, unix.IP_PMTUDISC_OMIT) // for IPv4 traffic on a dual-stack socket
		level, discover, info = unix.IPPROTO_IPV6, unix.IPV6_MTU_DISCOVER, unix.IPV6_RECVPKTINFO
	}
	if err := unix.SetsockoptInt(fd, level, discover, unix.IP_PMTUDISC_OMIT); err != nil {
		return err
	}
	if !o.Addr.Addr().IsUnspecified() {
		return nil
	}
	return unix.SetsockoptInt(fd, level, info, 1)
}

// replyControl rewrites a received control message in place, so that the reply is sent from the
// datagram's destination address. It returns nil if the message has no such address.
func replyControl(control []byte) []byte {
	if len(control) < unix.SizeofCmsghdr {
		return nil
	}
	// The header starts with a length of 32 or 64 bits, depending on the platform.
	size := int(binary.NativeEndian.Uint32(control))
	if unix.SizeofCmsghdr != 12 {
		size = int(binary.NativeEndian.Uint64(control))
	}
	if size < unix.CmsgLen(0) || size > len(control) {
		return nil
	}
	level := binary.NativeEndian.Uint32(control[unix.SizeofCmsghdr-8:])
	kind := binary.NativeEndian.Uint32(control[unix.SizeofCmsghdr-4:])
	if !sourceOf(level, kind, control[unix.CmsgLen(0):size]) {
		return nil
	}
	return control[:min(unix.CmsgSpace(size-unix.CmsgLen(0)), len(control))]
}

// Local returns the datagram's destination address. It returns the zero Addr if the socket is bound
// to a specific address.
func (p *Peer) Local() netip.Addr {
	switch data := p.control[min(unix.CmsgLen(0), int(p.size)):p.size]; {
	case len(data) >= unix.SizeofInet6Pktinfo:
		return netip.AddrFrom16([16]byte(data))
	case len(data) >= unix.SizeofInet4Pktinfo:
		return netip.AddrFrom4([4]byte(data[4:]))
	}
	return netip.Addr{}
}

// sourceOf edits a received PKTINFO control message for use in the reply, and returns false for
// other messages. It clears the interface index so that the routing table applies. IPv6 link-local
// addresses keep their index.
func sourceOf(level, kind uint32, data []byte) bool {
	switch {
	case level == unix.IPPROTO_IP && kind == unix.IP_PKTINFO && len(data) == unix.SizeofInet4Pktinfo:
		clear(data[:4])
		return true
	case level == unix.IPPROTO_IPV6 && kind == unix.IPV6_PKTINFO && len(data) == unix.SizeofInet6Pktinfo:
		if data[0] != 0xfe || data[1]&0xc0 != 0x80 {
			clear(data[16:])
		}
		return true
	}
	return false
}
