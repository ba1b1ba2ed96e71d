//go:build unix && (!linux || race)

package rawio

import "syscall"

// The race detector needs these functions of package syscall in order to see that a
// read happens after the write that it receives.

func read(fd uintptr, p []byte) (int, error) { return syscall.Read(int(fd), p) }

func write(fd uintptr, p []byte) (int, error) { return syscall.Write(int(fd), p) }

func peek(fd uintptr) error {
	_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK)
	return err
}
