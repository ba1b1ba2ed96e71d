package backend_test

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
)

// evictionCase is a pool with the member a and the standby b.
type evictionCase struct {
	*backend.Backends
	t      *testing.T
	names  *names
	config backend.Config
}

func newEvictionCase(t *testing.T, scheme string, closeAfter *time.Duration) *evictionCase {
	t.Helper()
	w := &evictionCase{t: t, names: &names{}, config: backend.Config{
		Backends: []backend.Backend{single(t, "a", scheme+"://a.example:7", nil), single(t, "b", scheme+"://192.0.2.2:7", nil)},
		Pools:    []backend.Pool{{Name: "p", Members: []backend.Member{{Backend: "a"}, {Backend: "b", Priority: 1}}}},
	}}
	w.config.Backends[0].CloseAfter = closeAfter
	w.names.set("a.example", nil, "192.0.2.1")
	w.Backends = start(t, backend.Options{Names: w.names, Dial: func(context.Context, string, netip.AddrPort) (net.Conn, error) {
		c, _ := net.Pipe()
		return c, nil
	}})
	w.apply()
	return w
}

func (w *evictionCase) apply() { build(w.t, w.Backends, w.config) }

func (w *evictionCase) override(o backend.Override) {
	w.SetOverrides(map[string]backend.Override{"a": o})
}

func (w *evictionCase) failing(backends ...string) {
	results := map[string]backend.Probe{}
	for _, name := range backends {
		results[name] = backend.Probe{Failing: true}
	}
	w.Probed(results)
}

func (w *evictionCase) dial() *backend.Conn {
	w.t.Helper()
	c, err := find(w.t, w.Live(), "p").Dial(w.t.Context(), backend.Client{})
	if err != nil || c.Backend != "a" {
		w.t.Fatalf("got %v and %v, want a connection to a", c, err)
	}
	w.t.Cleanup(func() { c.Close() })
	return c
}

func TestEviction(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(w *evictionCase)
		want   string
	}{
		"the same plan": {(*evictionCase).apply, ""},
		"other settings": {func(w *evictionCase) {
			w.config.Backends[0].Timeouts.Connect, w.config.Pools[0].Members[0].Priority = time.Second, 5
			w.apply()
		}, ""},
		"down":     {func(w *evictionCase) { w.failing("a") }, backend.EvictedDown},
		"disabled": {func(w *evictionCase) { w.override(backend.Override{Disabled: true}) }, backend.EvictedDisabled},
		"tripped":  {func(w *evictionCase) { w.override(backend.Override{Breaker: breaker.ForceOpen}) }, backend.EvictedTripped},
		"removed from the pool": {func(w *evictionCase) {
			w.config.Pools[0].Members = w.config.Pools[0].Members[1:]
			w.apply()
		}, backend.EvictedRemoved},
		"removed from the plan": {func(w *evictionCase) {
			w.config = backend.Config{}
			w.apply()
		}, backend.EvictedRemoved},
		"new URL": {func(w *evictionCase) {
			w.config.Backends[0].URL = &url.URL{Scheme: w.config.Backends[0].URL.Scheme, Host: "a.example:8"}
			w.apply()
		}, backend.EvictedRemoved},
		"address withdrawn": {func(w *evictionCase) {
			w.names.set("a.example", nil, "192.0.2.9")
			w.Renew()
			wait(w.t, "the new address", func() bool {
				return w.Live().Status(time.Now())[0].Addresses[0].Addr.String() == "192.0.2.9:7"
			})
		}, backend.EvictedRemoved},
	} {
		for _, kind := range []struct {
			scheme           string
			closeAfter       *time.Duration
			wantNow, wantEnd string
		}{{"udp", nil, c.want, c.want}, {"tcp", nil, "", ""}, {"tcp", new(time.Minute), "", c.want}, {"tcp", new(time.Duration), c.want, c.want}} {
			w := newEvictionCase(t, kind.scheme, kind.closeAfter)
			conn := w.dial()
			c.change(w)
			now := time.Now()
			if first, last := conn.Evicted(now), conn.Evicted(now.Add(time.Minute)); first != kind.wantNow || last != kind.wantEnd {
				t.Errorf("%s, %+v: got %q, and %q a minute later", name, kind, first, last)
			}
		}
	}
}

// TestEvictionGraceRestarts checks that a backend that recovers keeps its connections.
func TestEvictionGraceRestarts(t *testing.T) {
	t.Parallel()
	w := newEvictionCase(t, "tcp", new(time.Minute))
	c, now := w.dial(), time.Now()
	for i, failing := range []string{"a", "b", "a", "a"} {
		w.failing(failing)
		if got := c.Evicted(now.Add(time.Duration(i) * 40 * time.Second)); got != "" {
			t.Errorf("step %d: got %q, want the connection to stay", i, got)
		}
	}
}

// TestNoEvictionLoop checks that connections to a failing backend stay open while new
// ones would reach it too.
func TestNoEvictionLoop(t *testing.T) {
	t.Parallel()
	for scheme, wantOld := range map[string]string{"udp": "", "tcp": backend.EvictedDown} {
		w := newEvictionCase(t, scheme, new(time.Duration))
		old := w.dial()
		w.failing("a", "b")
		recent := w.dial()
		if got, gotRecent := old.Evicted(time.Now()), recent.Evicted(time.Now()); got != wantOld || gotRecent != "" {
			t.Errorf("%s, all members fail: got %q for the old connection and %q for the new one", scheme, got, gotRecent)
		}
		w.failing("a")
		if got := recent.Evicted(time.Now()); got != backend.EvictedDown {
			t.Errorf("%s, b has recovered: got %q, want %q", scheme, got, backend.EvictedDown)
		}
	}
}

func TestOperatorClosesConnections(t *testing.T) {
	t.Parallel()
	for _, closeAfter := range []*time.Duration{nil, new(time.Hour)} {
		w := newEvictionCase(t, "tcp", closeAfter)
		c := w.dial()
		w.override(backend.Override{Disabled: true, CloseConnections: true})
		if got := c.Evicted(time.Now()); got != backend.EvictedDisabled {
			t.Errorf("got %q, want %q", got, backend.EvictedDisabled)
		}
	}
}
