package udp

import (
	"encoding/binary"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// batchSize is the maximum number of datagrams per system call.
const batchSize = 32

// message is struct mmsghdr (recvmmsg(2)).
type message struct {
	header unix.Msghdr
	size   uint32
}

// Batch holds datagrams that are read or written together in a single system call.
type Batch struct {
	messages [batchSize]message
	vectors  [batchSize]unix.Iovec
	names    [batchSize][unix.SizeofSockaddrInet6]byte
	controls [batchSize][maxControl]byte
	memory   []byte
	size     int
}

// slot is the buffer size per datagram. It is padded so that the buffers map to different CPU cache
// sets.
const slot = 1<<16 + 64

// NewBatch returns an empty batch. Its buffer occupies physical memory only where it is written to.
func NewBatch() *Batch {
	b := &Batch{memory: make([]byte, batchSize*slot)}
	for i := range b.messages {
		b.vectors[i].Base = &b.memory[i*slot]
		b.messages[i].header.Iov = &b.vectors[i]
		b.messages[i].header.SetIovlen(1)
	}
	return b
}

// Len returns the number of datagrams.
func (b *Batch) Len() int { return b.size }

// Full reports whether there is no room for another datagram.
func (b *Batch) Full() bool { return b.size == batchSize }

// Clear removes all datagrams.
func (b *Batch) Clear() { b.size = 0 }

// Datagram returns the bytes of a datagram. They are valid until the batch is cleared.
func (b *Batch) Datagram(i int) []byte { return b.memory[i*slot:][:b.messages[i].size] }

// Receive adds up to the given number of datagrams that have already arrived at a
// socket. It does not block.
func (b *Batch) Receive(fd, most int) error {
	free := b.messages[b.size:min(b.size+most, batchSize)]
	for i := range free {
		at := b.size + i
		b.vectors[at].SetLen(slot)
		h := &free[i].header
		h.Name, h.Namelen = &b.names[at][0], unix.SizeofSockaddrInet6
		h.Control = &b.controls[at][0]
		h.SetControllen(maxControl)
	}
	n, errno := receiveMessages(fd, free, unix.MSG_DONTWAIT)
	if errno != 0 {
		return errno
	}
	b.size += n
	return nil
}

// From returns the sender of a datagram.
func (b *Batch) From(i int) Peer {
	p := Peer{Addr: addrOf(&b.names[i])}
	p.saveControl(b.controls[i][:b.messages[i].header.Controllen])
	return p
}

// Address sets the recipient of datagram i. The batch keeps a pointer into *to, so the caller must
// not modify that Peer until Send has returned.
func (b *Batch) Address(i int, to *Peer) {
	m := &b.messages[i]
	b.vectors[i].SetLen(int(m.size))
	m.header.Name, m.header.Namelen = &b.names[i][0], putAddr(&b.names[i], to.Addr)
	m.header.Control = nil
	if to.size > 0 {
		m.header.Control = &to.control[0]
	}
	m.header.SetControllen(int(to.size))
}

// Send sends all datagrams, clears the batch, and returns how many the system did
// not accept.
func (b *Batch) Send(fd int) (unsent uint64) {
	ready := b.messages[:b.size]
	b.size = 0
	return sendMessages(fd, ready, unix.MSG_DONTWAIT)
}

// messageTo builds the message for sending a single datagram.
func messageTo(name *[unix.SizeofSockaddrInet6]byte, size uint32, control, datagram []byte) (m message) {
	m.header.Name, m.header.Namelen = &name[0], size
	m.header.Control = unsafe.SliceData(control)
	m.header.SetControllen(len(control))
	m.header.Iov = &unix.Iovec{Base: unsafe.SliceData(datagram)}
	m.header.Iov.SetLen(len(datagram))
	m.header.SetIovlen(1)
	return m
}

// receiveMessages is recvmmsg(2).
func receiveMessages(fd int, into []message, flags uintptr) (int, unix.Errno) {
	n, _, errno := unix.Syscall6(unix.SYS_RECVMMSG, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(into))), uintptr(len(into)), flags, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), 0
}

// sendMessages sends with sendmmsg(2), and returns how many the system did not
// accept.
func sendMessages(fd int, all []message, flags uintptr) (unsent uint64) {
	for len(all) > 0 {
		n, _, errno := unix.Syscall6(unix.SYS_SENDMMSG, uintptr(fd), uintptr(unsafe.Pointer(&all[0])), uintptr(len(all)), flags, 0, 0)
		switch errno {
		case 0:
			all = all[n:]
		case unix.EINTR:
		case unix.EAGAIN: // the queue is full; drop these replies rather than stall new queries
			return unsent + uint64(len(all))
		default: // skip the message that failed
			all = all[1:]
			unsent++
		}
	}
	return unsent
}

// addrOf reads a socket address, whose port and address are in network order.
func addrOf(name *[unix.SizeofSockaddrInet6]byte) netip.AddrPort {
	port := binary.BigEndian.Uint16(name[2:])
	if binary.NativeEndian.Uint16(name[:]) == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(name[4:8])), port)
	}
	return netip.AddrPortFrom(netip.AddrFrom16([16]byte(name[8:24])), port)
}

// putAddr writes a socket address and returns its size.
func putAddr(name *[unix.SizeofSockaddrInet6]byte, a netip.AddrPort) uint32 {
	clear(name[:])
	binary.BigEndian.PutUint16(name[2:], a.Port())
	if a.Addr().Is4() {
		binary.NativeEndian.PutUint16(name[:], unix.AF_INET)
		ip := a.Addr().As4()
		copy(name[4:], ip[:])
		return unix.SizeofSockaddrInet4
	}
	binary.NativeEndian.PutUint16(name[:], unix.AF_INET6)
	ip := a.Addr().As16()
	copy(name[8:], ip[:])
	return unix.SizeofSockaddrInet6
}
