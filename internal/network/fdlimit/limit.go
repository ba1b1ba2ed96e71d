package fdlimit

import (
	"math"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Get returns the soft limit on open files. The Go runtime raises it to the hard limit at startup.
func Get() uint64 {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxUint64
	}
	return limit.Cur
}

// awaitClient reports whether a client connects to l within the timeout. It returns true if that
// cannot be found out.
func awaitClient(l net.Listener, timeout time.Duration) bool {
	if late, ok := l.(interface{ Listener() net.Listener }); ok { // it was bound after the start
		l = late.Listener()
	}
	socket, ok := l.(syscall.Conn)
	if !ok {
		return true
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return true
	}
	ready := 0
	_ = raw.Control(func(fd uintptr) { // if l is closed, the next Accept says so
		ready, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(timeout.Milliseconds()))
	})
	return ready > 0
}
