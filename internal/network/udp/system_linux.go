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

// Sharing reports whether sockets can share an address, each with its part of
// the datagrams.
const Sharing = true

// maxControl is the room for a datagram's control messages: its destination.
const maxControl = 64

// Open opens a socket.
func Open(o Options) (Socket, error) { return openBatched(o) }

// Detach returns a duplicate of a socket's file descriptor. Go's poller is still woken
// for each datagram until the caller closes c.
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

// peerControl is the room for an answer's control message: struct in6_pktinfo.
const peerControl = 40

// control sets the options of a socket: a port shared with the other sockets, a
// deep queue, no path MTU discovery and so no fragments by forged ICMP (RFC
// 9715), and on a wildcard address the destination of each datagram, so that a
// reply leaves from there (RFC 2181 §4).
func control(o Options) func(string, string, syscall.RawConn) error {
	return func(network, _ string, c syscall.RawConn) error {
		var err error
		if e := c.Control(func(fd uintptr) { err = setOptions(int(fd), network == "udp6", o) }); e != nil {
			return e
		}
		return err
	}
}

// shareAfterBinding lets further sockets bind to the port that the kernel has chosen
// for fd. With SO_REUSEPORT set before binding, the kernel may choose the port of an
// unrelated socket that has the option too, and each would get some of the other's
// datagrams.
func shareAfterBinding(fd int) error {
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
}

func setOptions(fd int, six bool, o Options) error {
	if !o.alone && o.Addr.Port() != 0 { // see shareAfterBinding
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1); err != nil {
			return err
		}
	}
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, o.ReceiveBuffer) != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, o.ReceiveBuffer) // the system may grant less
	}
	level, discover, info := unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PKTINFO
	if six {
		_ = unix.SetsockoptInt(fd, level, discover, unix.IP_PMTUDISC_OMIT) // for the IPv4 of a dual-stack socket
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

// replyControl turns the control message of a datagram, in place, into the one
// that sends its reply from the address it went to; nil where there is none.
func replyControl(control []byte) []byte {
	if len(control) < unix.SizeofCmsghdr {
		return nil
	}
	// The length comes first, as wide as the header leaves room for.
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

// Local returns the address that the datagram was sent to; the zero value: that of
// the socket.
func (p *Peer) Local() netip.Addr {
	switch data := p.control[min(unix.CmsgLen(0), int(p.size)):p.size]; {
	case len(data) >= unix.SizeofInet6Pktinfo:
		return netip.AddrFrom16([16]byte(data))
	case len(data) >= unix.SizeofInet4Pktinfo:
		return netip.AddrFrom4([4]byte(data[4:]))
	}
	return netip.Addr{}
}

// sourceOf turns a datagram's destination into a reply's source. The interface
// is left to routing, but for link-local addresses, which need theirs.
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
