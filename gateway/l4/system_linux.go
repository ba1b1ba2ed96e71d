package l4

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// These calls never wait, so that the scheduler is not notified of them. Package unix
// notifies it, and that wakes the runtime's monitor, which costs more than the rest of
// a short message.

// read is read(2) of a socket that does not block.
func read(fd int, b []byte) (int, error) { return call(unix.SYS_READ, fd, b) }

// write is write(2) of a socket that does not block.
func write(fd int, b []byte) (int, error) { return call(unix.SYS_WRITE, fd, b) }

func call(number uintptr, fd int, b []byte) (int, error) {
	n, _, errno := unix.RawSyscall(number, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// ready returns the events that have come.
func ready(epoll int, events []unix.EpollEvent) (int, error) {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(epoll), uintptr(unsafe.Pointer(unsafe.SliceData(events))), uintptr(len(events)), 0, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
