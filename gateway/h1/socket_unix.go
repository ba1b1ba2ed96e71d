//go:build unix

package h1

import "golang.org/x/sys/unix"

// socketIsQuiet reports whether a socket is open and has no data to read.
func socketIsQuiet(fd uintptr) bool {
	fds := [1]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	n, err := unix.Poll(fds[:], 0)
	for err == unix.EINTR { // the Go runtime sends signals to preempt long-running goroutines
		n, err = unix.Poll(fds[:], 0)
	}
	return n == 0 && err == nil
}

// writeNow writes as much of p as the socket accepts without blocking.
func writeNow(fd uintptr, p []byte) (int, error) {
	for {
		switch n, err := unix.Write(int(fd), p); err {
		case nil:
			return n, nil
		case unix.EINTR:
		case unix.EAGAIN:
			return 0, nil
		default:
			return 0, err
		}
	}
}

// readNow reads from a socket without blocking. done is false if no data is available
// yet.
func readNow(fd uintptr, p []byte) (n int, done bool, err error) {
	for {
		switch n, err := unix.Read(int(fd), p); err {
		case nil:
			return n, true, nil
		case unix.EINTR:
		case unix.EAGAIN:
			return 0, false, nil
		default:
			return 0, true, err
		}
	}
}
