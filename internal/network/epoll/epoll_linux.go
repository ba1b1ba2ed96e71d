package epoll

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Poller is an epoll(7) instance.
type Poller struct {
	file *os.File // epoll descriptor, which the Go runtime polls like a socket
	raw  syscall.RawConn
}

// New returns a Poller that watches no sockets yet.
func New() (*Poller, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("creating an epoll instance: %w", err)
	}
	_ = unix.SetNonblock(fd, true) // cannot fail for a new descriptor
	p := &Poller{file: os.NewFile(uintptr(fd), "epoll")}
	p.raw, err = p.file.SyscallConn()
	return p, err
}

// Event is a condition of a socket.
type Event uint32

// The events that a Poller can wait for. Each includes the failure of the connection.
const (
	Readable Event = unix.EPOLLIN    // the socket has data to read, or has been closed by its peer
	HungUp   Event = unix.EPOLLRDHUP // the peer has closed at least its sending side
)

// WatchOnce makes Run report id once, when the event occurs. It replaces an earlier call for the socket.
func (p *Poller) WatchOnce(socket syscall.Conn, e Event, id uint64) error {
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	event := unix.EpollEvent{Events: uint32(e) | unix.EPOLLONESHOT, Fd: int32(id), Pad: int32(id >> 32)}
	var socketErr, ctlErr error
	err = p.raw.Control(func(epoll uintptr) {
		socketErr = raw.Control(func(fd uintptr) {
			if ctlErr = unix.EpollCtl(int(epoll), unix.EPOLL_CTL_MOD, int(fd), &event); errors.Is(ctlErr, unix.ENOENT) {
				ctlErr = unix.EpollCtl(int(epoll), unix.EPOLL_CTL_ADD, int(fd), &event)
			}
		})
	})
	return errors.Join(err, socketErr, ctlErr)
}

// Run calls ready with the ID of each socket whose event has occurred, until Close is
// called. ready must not block.
func (p *Poller) Run(ready func(id uint64)) {
	events := make([]unix.EpollEvent, 128)
	_ = p.raw.Read(func(epoll uintptr) (done bool) {
		for {
			n, err := unix.EpollWait(int(epoll), events, 0)
			if n <= 0 && !errors.Is(err, unix.EINTR) {
				return false
			}
			for _, e := range events[:max(n, 0)] {
				ready(uint64(uint32(e.Fd)) | uint64(uint32(e.Pad))<<32)
			}
		}
	})
}

// Close closes the epoll instance. It returns once Run has stopped using it.
func (p *Poller) Close() { _ = p.file.Close() }
