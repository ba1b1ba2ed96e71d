package backend_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"meridian/gateway/backend"
)

// dropIncoming makes the kernel drop all packets for c, as if its peer had vanished.
func dropIncoming(t *testing.T, c *net.TCPConn) {
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	drop := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, drop)
	})
	if errors.Is(err, unix.EPERM) {
		t.Skip("this kernel lets only root attach a filter to a TCP socket")
	} else if err != nil {
		t.Fatal(err)
	}
}

func TestRequestFollowsMovedName(t *testing.T) {
	for _, connection := range []string{"new", "pooled"} {
		t.Run(connection, func(t *testing.T) {
			t.Parallel()
			const before, after = "127.0.0.2", "127.0.0.3"
			server := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			n := &names{}
			n.set("app.example", nil, before)
			n.refreshed = func(host string) { n.set(host, nil, after) }
			var dead atomic.Bool
			var last atomic.Value
			dial := func(ctx context.Context, network string, a netip.AddrPort) (net.Conn, error) {
				if dead.Load() && a.Addr().String() == before {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				c, err := net.Dial(network, server.Listener.Addr().String())
				last.Store(c)
				return c, err
			}
			config := backend.Config{Backends: []backend.Backend{single(t, "a", "http://app.example", nil)}}
			target := find(t, build(t, start(t, backend.Options{Names: n, Dial: dial}), config), "a")
			r := request(t, http.MethodPost, "/", strings.NewReader("body"))
			if connection == "pooled" {
				r = get(t, "/")
				if _, err := send(target, r, &backend.Call{}); err != nil {
					t.Fatal(err)
				}
				dropIncoming(t, last.Load().(*net.TCPConn))
			}
			dead.Store(true)
			call := &backend.Call{Retry: true, Timeout: 4 * time.Second}
			if _, err := send(target, r, call); err != nil || call.Addr.Addr().String() != after {
				t.Errorf("got error %v from %v, want a response from %s", err, call.Addr, after)
			}
		})
	}
}
