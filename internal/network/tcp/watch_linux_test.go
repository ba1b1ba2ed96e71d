package tcp_test

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"meridian/internal/network/tcp"
	"meridian/internal/testing/longtest"
)

// testTimeout allows several retransmissions on loopback, the first of which takes 200 ms.
const testTimeout = time.Second

// pair returns both ends of a loopback connection. The first is watched.
func pair(t *testing.T) (here, there *net.TCPConn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dialled, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialled.Close(); accepted.Close() })
	tcp.Watch(dialled, testTimeout)
	return dialled.(*net.TCPConn), accepted.(*net.TCPConn)
}

// mute makes the kernel drop all packets for c, which simulates a power failure.
func mute(t *testing.T, c *net.TCPConn) {
	t.Helper()
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	drop := []unix.SockFilter{{Code: unix.BPF_RET | unix.BPF_K}}
	var failed error
	err = raw.Control(func(fd uintptr) {
		failed = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &drop[0]})
	})
	if errors.Is(failed, unix.EPERM) && unix.Geteuid() != 0 {
		t.Skip("this kernel lets only root attach a filter to a TCP socket")
	}
	if err := errors.Join(err, failed); err != nil {
		t.Fatalf("attaching a filter: %v", err)
	}
}

// fill writes until the other end's window and our buffer are full.
func fill(t *testing.T, c *net.TCPConn) (sent int64) {
	t.Helper()
	piece := make([]byte, 256<<10)
	for {
		if err := c.SetWriteDeadline(time.Now().Add(testTimeout / 4)); err != nil {
			t.Fatal(err)
		}
		n, err := c.Write(piece)
		sent += int64(n)
		if errors.Is(err, syscall.ETIMEDOUT) || n == 0 {
			return sent
		}
	}
}

// A peer that stops reading for much longer than the timeout still receives all data.
func TestPauseIsNoFailure(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	here, there := pair(t)
	sent := fill(t, here)
	if err := here.SetDeadline(time.Now().Add(4 * testTimeout)); err != nil {
		t.Fatal(err)
	}
	var wait net.Error
	if _, err := here.Read(make([]byte, 1)); !errors.As(err, &wait) || errors.Is(err, syscall.ETIMEDOUT) {
		t.Fatalf("got %v while the peer paused, want our own deadline", err)
	}
	if err := here.SetDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	go func() {
		_, _ = here.Write([]byte("end"))
		_ = here.CloseWrite()
	}()
	if got, err := io.Copy(io.Discard, there); err != nil || got != sent+3 {
		t.Errorf("got %d octets and %v, want %d", got, err, sent+3)
	}
}

// A dead peer is detected, whether or not it was reading.
func TestDeadPeer(t *testing.T) {
	t.Parallel()
	for name, full := range map[string]bool{"open window": false, "shut window": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			here, there := pair(t)
			if full {
				fill(t, here)
			}
			mute(t, there)
			if !full {
				if _, err := here.Write([]byte("anybody?")); err != nil {
					t.Fatal(err)
				}
			}
			if err := here.SetReadDeadline(time.Now().Add(time.Minute)); err != nil { // in case Watch has no effect
				t.Fatal(err)
			}
			if _, err := here.Read(make([]byte, 1)); !errors.Is(err, syscall.ETIMEDOUT) {
				t.Errorf("got %v, want %v", err, syscall.ETIMEDOUT)
			}
		})
	}
}
