package l4

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// pipe moves data between sockets with splice(2), without copying it to user space. It
// is emptied after each transfer, so many connections can share one.
type pipe struct {
	in, out int
	broken  bool // it may still hold one connection's data, so it must not be used again
}

const (
	pipeSize    = 1 << 20 // the default upper limit on Linux
	spliceFlags = unix.SPLICE_F_MOVE | unix.SPLICE_F_NONBLOCK
)

func newPipe() (*pipe, error) {
	var ends [2]int
	if err := unix.Pipe2(ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
		return nil, fmt.Errorf("creating a pipe: %w", err)
	}
	_, _ = unix.FcntlInt(uintptr(ends[0]), unix.F_SETPIPE_SZ, pipeSize) // a smaller pipe works too, with more system calls
	return &pipe{out: ends[0], in: ends[1]}, nil
}

func (p *pipe) close() {
	_ = unix.Close(p.in)
	_ = unix.Close(p.out)
}

// fill moves up to size bytes from a socket into the pipe. Its results are like those
// of read(2).
func (p *pipe) fill(from, size int) (int, error) {
	n, err := unix.Splice(from, nil, p.in, nil, size, spliceFlags)
	return int(n), err
}

// drain writes the n bytes in the pipe to a socket, and returns those that the socket
// cannot accept yet.
func (p *pipe) drain(to, n int) ([]byte, error) {
	for n > 0 {
		sent, err := unix.Splice(p.out, nil, to, nil, n, spliceFlags)
		switch {
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN):
			return p.readAll(n)
		case err != nil:
			_, _ = p.readAll(n)
			return nil, err
		}
		n -= int(max(0, sent))
	}
	return nil, nil
}

// readAll reads the n remaining bytes from the pipe.
func (p *pipe) readAll(n int) ([]byte, error) {
	out := make([]byte, n)
	for at := 0; at < n; {
		got, err := unix.Read(p.out, out[at:])
		if err != nil && !errors.Is(err, unix.EINTR) || got == 0 {
			p.broken = true
			return nil, fmt.Errorf("emptying a pipe: %w", err)
		}
		at += max(0, got)
	}
	return out, nil
}
