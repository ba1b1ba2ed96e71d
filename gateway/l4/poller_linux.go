package l4

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// poller lets one goroutine wait for many sockets, using epoll(7).
type poller struct {
	file *os.File // the epoll instance, which the Go runtime polls like a socket
	fd   int      // file descriptor of file
}

const pollEvents = 128 // events per round

func newPoller() (poller, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return poller{}, fmt.Errorf("creating an epoll instance: %w", err)
	}
	_ = unix.SetNonblock(fd, true)
	return poller{os.NewFile(uintptr(fd), "epoll"), fd}, nil
}

// watch registers a socket for level-triggered read events.
func (p poller) watch(socket int) error {
	return unix.EpollCtl(p.fd, unix.EPOLL_CTL_ADD, socket, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(socket)})
}

// run calls handle with each batch of events until close is called.
func (p poller) run(handle func([]unix.EpollEvent)) {
	raw, err := p.file.SyscallConn()
	if err != nil {
		return
	}
	events := make([]unix.EpollEvent, pollEvents)
	_ = raw.Read(func(uintptr) (done bool) {
		for {
			n, err := unix.EpollWait(p.fd, events, 0)
			switch {
			case err == nil && n > 0:
				handle(events[:n])
			case !errors.Is(err, unix.EINTR):
				return false
			}
		}
	})
}

// close closes the epoll instance. It returns once run has stopped using it.
func (p poller) close() { _ = p.file.Close() }
