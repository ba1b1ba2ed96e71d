package l4

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// The system calls in this file never block, so they use RawSyscall, which does not
// notify the Go scheduler. The wrappers in package unix do notify it, which wakes the
// runtime's monitor thread and costs more than forwarding a short message.

// rawRead calls read(2) on a non-blocking socket.
func rawRead(fd int, b []byte) (int, error) { return rawIO(unix.SYS_READ, fd, b) }

// rawWrite calls write(2) on a non-blocking socket.
func rawWrite(fd int, b []byte) (int, error) { return rawIO(unix.SYS_WRITE, fd, b) }

func rawIO(number uintptr, fd int, b []byte) (int, error) {
	n, _, errno := unix.RawSyscall(number, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// pollEventsNow fills events with the pending events of an epoll instance without
// waiting, and returns their number.
func pollEventsNow(epoll int, events []unix.EpollEvent) (int, error) {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(epoll), uintptr(unsafe.Pointer(unsafe.SliceData(events))), uintptr(len(events)), 0, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
