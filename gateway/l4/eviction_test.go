package l4_test

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/url"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/l4"
)

// failover gives w the pool p, with the backend a and the standby b.
func (w *world) failover(a, b backend.Backend) *backend.Backends {
	w.t.Helper()
	all, err := backend.New(backend.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = all.Shutdown(context.Background()) })
	if w.backends, err = all.Build(backend.Config{
		Backends: []backend.Backend{a, b},
		Pools:    []backend.Pool{{Name: "p", Members: []backend.Member{{Backend: "a"}, {Backend: "b", Priority: 1}}}},
	}); err != nil {
		w.t.Fatal(err)
	}
	return all
}

// TestSessionMoves checks that a UDP client that keeps its socket reaches another member
// once its backend is down.
func TestSessionMoves(t *testing.T) {
	t.Parallel()
	w := openUDP(t, backend.Config{}, nil, l4.Listener{Name: "l", Target: "p"})
	named := func(name string) backend.Backend {
		return at(name, answering(t, "127.0.0.1:0", func([]byte) []byte { return []byte(name) }))
	}
	backends := w.failover(named("a"), named("b"))
	c, err := net.Dial("udp", w.address("l"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(soon))
	wantReply := func(want string) {
		t.Helper()
		reply := make([]byte, 1)
		c.Write(reply)
		if _, err := c.Read(reply); err != nil || string(reply) != want {
			t.Fatalf("got %q and %v, want a reply from %s", reply, err, want)
		}
	}
	wantReply("a")
	backends.Probed(map[string]backend.Probe{"a": {Failing: true}})
	if got := w.last(); got.Reason != backend.EvictedDown || got.Backend != "a" {
		t.Errorf("got %+v, want the session with a to end because it is down", got)
	}
	wantReply("b")
}

func TestConnectionIsEvicted(t *testing.T) {
	t.Parallel()
	w := start(t, nil, nil, l4.Listener{Name: "l", Target: "p"})
	server := &url.URL{Scheme: "tcp", Host: echo(t)}
	backends := w.failover(backend.Backend{Name: "a", URL: server, CloseAfter: new(20 * time.Millisecond)}, backend.Backend{Name: "b", URL: server})
	c := w.connect("l")
	io.WriteString(c, "x")
	if _, err := c.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	backends.SetOverrides(map[string]backend.Override{"a": {Disabled: true}})
	wantReset(t, c)
	if got := w.last(); got.Reason != backend.EvictedDisabled || got.Backend != "a" {
		t.Errorf("got %+v, want the connection to a to end because it is disabled", got)
	}
}
