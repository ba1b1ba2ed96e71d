package rawio

import "syscall"

// Read reads from a stream socket. done is false if there is no data yet. At the end of
// the stream, n is 0 and done is true.
func Read(fd uintptr, p []byte) (n int, done bool, err error) {
	for {
		switch n, err := read(fd, p); err {
		case nil:
			return n, true, nil
		case syscall.EINTR: //nolint:errorlint // system calls return a bare Errno
		case syscall.EAGAIN:
			return 0, false, nil
		default:
			return 0, true, err
		}
	}
}

// Write writes as much of p as the socket accepts, which may be nothing.
func Write(fd uintptr, p []byte) (int, error) {
	for {
		switch n, err := write(fd, p); err {
		case nil:
			return n, nil
		case syscall.EINTR: //nolint:errorlint // system calls return a bare Errno
		case syscall.EAGAIN:
			return 0, nil
		default:
			return 0, err
		}
	}
}

// Quiet reports whether a socket is open and has no data to read.
func Quiet(fd uintptr) bool {
	return peek(fd) == syscall.EAGAIN //nolint:errorlint // system calls return a bare Errno
}
