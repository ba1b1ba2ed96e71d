package backend_test

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/internal/testing/clocktest"
)

// lookupsWhile calls use every second for half a minute, and counts the early lookups.
func lookupsWhile(t *testing.T, o backend.Options, url string, use func(*backend.Target)) int {
	t.Helper()
	n := &names{}
	n.set("app.example", nil, "192.0.2.1")
	o.Names = n
	target := find(t, build(t, start(t, o), backend.Config{Backends: []backend.Backend{single(t, "a", url, nil)}}), "a")
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for range 30 {
		use(target)
		<-tick.C
	}
	return n.asked()
}

func checkLookups(t *testing.T, got int, stale bool) {
	t.Helper()
	if stale && (got < 4 || got > 7) || !stale && got != 0 {
		t.Errorf("got %d lookups in 30 s; want about one every 5 s if the address fails (%t), and otherwise none", got, stale)
	}
}

func TestLookupAfterFailedRequests(t *testing.T) {
	hangs := func(r *http.Request) (*http.Response, error) {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	for name, tt := range map[string]struct {
		answer func(*http.Request) (*http.Response, error)
		stale  bool
	}{
		"works":               {status(200), false},
		"returns errors":      {status(500), false},
		"the client gives up": {hangs, true},
		"resets":              {fails(syscall.ECONNRESET), true},
	} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				f := newFarm(t, nil)
				f.answers["app.example"] = tt.answer
				checkLookups(t, lookupsWhile(t, f.options(), "http://app.example", func(target *backend.Target) {
					ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
					defer cancel()
					_, _ = send(target, get(t, "/").WithContext(ctx), &backend.Call{})
				}), tt.stale)
			})
		})
	}
}

func TestLookupAfterFailedConnections(t *testing.T) {
	exchange := func(replies int64) func(*backend.Conn) {
		return func(c *backend.Conn) {
			now := time.Now()
			c.NoteTraffic(10, replies, now)
			c.NoteTraffic(20, 2*replies, now.Add(3*time.Second))
		}
	}
	for name, tt := range map[string]struct {
		scheme string
		use    func(*backend.Conn) // nil if connecting hangs
		stale  bool
	}{
		"TCP works":           {"tcp", exchange(0), false},
		"TCP resets":          {"tcp", func(c *backend.Conn) { c.Failed(syscall.ECONNRESET) }, true},
		"the client gives up": {"tcp", nil, true},
		"UDP works":           {"udp", exchange(10), false},
		"UDP does not reply":  {"udp", exchange(0), true},
	} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				o := backend.Options{Dial: func(ctx context.Context, _ string, _ netip.AddrPort) (net.Conn, error) {
					if tt.use == nil {
						<-ctx.Done()
						return nil, ctx.Err()
					}
					c, _ := net.Pipe()
					return c, nil
				}}
				checkLookups(t, lookupsWhile(t, o, tt.scheme+"://app.example:9000", func(target *backend.Target) {
					ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
					defer cancel()
					if c, err := target.Dial(ctx, backend.Client{}); err == nil {
						tt.use(c)
						_ = c.Close()
					}
				}), tt.stale)
			})
		})
	}
}
