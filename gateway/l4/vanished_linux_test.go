package l4_test

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"meridian/gateway/l4"
)

// TestVanished checks that a client that vanishes is detected, whether or not data is
// being sent to it, and that the backend is notified.
func TestVanished(t *testing.T) {
	t.Parallel()
	for name, talks := range map[string]bool{"idle": false, "sent to": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ended := make(chan error, 1)
			w := start(t, map[string]string{"b": serve(t, func(c *net.TCPConn) {
				_, _ = io.WriteString(c, "tick")
				if talks {
					_, _ = io.ReadFull(c, make([]byte, 1))
					_, _ = io.WriteString(c, "tock")
				}
				_, err := io.ReadAll(c)
				ended <- err
			})}, func(o *l4.Options) { o.Limits.Peer = time.Second }, l4.Listener{Name: "l", Target: "b"})
			c := w.connect("l")
			if _, err := io.ReadFull(c, make([]byte, 4)); err != nil {
				t.Fatal(err)
			}
			mute(t, c)
			if talks {
				_, _ = io.WriteString(c, "?")
			}
			if got := w.last(); got.Reason != l4.ReasonClientReset || !errors.Is(got.Err, syscall.ETIMEDOUT) {
				t.Errorf("got %+v, want that the client acknowledges nothing", got)
			}
			if err := <-ended; !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the backend got %v, want %v", err, syscall.ECONNRESET)
			}
		})
	}
}

// mute makes the kernel drop all packets for c, as if its machine had lost power.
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
