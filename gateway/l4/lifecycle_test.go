package l4_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/disposition"
	"meridian/gateway/l4"
)

// hold opens a connection through a listener, and returns it after data has passed in
// both directions.
func hold(w *world, name string) *net.TCPConn {
	w.t.Helper()
	c := w.connect(name)
	exchange(w.t, c)
	return c
}

// exchange sends a message to an echo server and reads the reply.
func exchange(t testing.TB, c net.Conn) {
	t.Helper()
	_, _ = io.WriteString(c, "ping")
	got := make([]byte, 4)
	if _, err := io.ReadFull(c, got); string(got) != "ping" {
		t.Fatalf("got %q and %v, want ping", got, err)
	}
}

// wantReset fails the test unless the connection ends with a reset.
func wantReset(t *testing.T, c net.Conn) {
	t.Helper()
	if _, err := io.ReadAll(c); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v, want %v", err, syscall.ECONNRESET)
	}
}

// wantRefused connects to a listener and expects a reset.
func wantRefused(w *world, name string) {
	w.t.Helper()
	c, err := net.Dial("tcp", w.address(name))
	if err == nil {
		defer c.Close()
		err = c.SetDeadline(time.Now().Add(soon))
	}
	if err == nil {
		_, err = io.ReadAll(c)
	}
	if !errors.Is(err, syscall.ECONNRESET) {
		w.t.Errorf("got %v, want %v", err, syscall.ECONNRESET)
	}
}

// TestIdle checks that an idle connection is reset.
func TestIdle(t *testing.T) {
	t.Parallel()
	w := start(t, map[string]string{"echo": echo(t)}, nil, l4.Listener{Name: "l", Target: "echo", Idle: time.Second})
	wantReset(t, hold(w, "l"))
	if got := w.last(); got.Reason != l4.ReasonIdle {
		t.Errorf("got %+v", got)
	}
}

// TestIdleWhileDialling checks that a connection that is aborted while dialing leaks
// nothing.
func TestIdleWhileDialling(t *testing.T) {
	t.Parallel()
	set, connect := build(t, map[string]string{"echo": echo(t)}), make(chan struct{})
	w := start(t, nil, func(o *l4.Options) {
		o.Dial = func(ctx context.Context, name string, client backend.Client) (*backend.Conn, error) {
			<-connect
			target, _ := set.Find(name)
			return target.Dial(ctx, client)
		}
	}, l4.Listener{Name: "l", Target: "echo", Idle: 100 * time.Millisecond})
	wantRefused(w, "l")
	close(connect)
	if got := w.last(); got.Reason != l4.ReasonIdle {
		t.Errorf("got %+v", got)
	}
}

// TestPlans checks that a new plan leaves open connections alone, closes removed
// ports, and sends new connections to the new backends.
func TestPlans(t *testing.T) {
	t.Parallel()
	greeting := serve(t, func(c *net.TCPConn) { _, _ = io.WriteString(c, "new") })
	w := start(t, map[string]string{"echo": echo(t), "new": greeting}, nil, l4.Listener{Name: "a", Target: "echo"}, l4.Listener{Name: "b", Target: "echo"})
	a, b, address := hold(w, "a"), hold(w, "b"), w.address("a")

	stop := make(chan struct{})
	var all sync.WaitGroup
	all.Go(func() { // others come and go meanwhile
		for {
			select {
			case <-stop:
				return
			default:
			}
			c, err := net.Dial("tcp", address)
			if err != nil {
				t.Errorf("port closed by a plan that has it: %v", err)
				return
			}
			_ = c.(*net.TCPConn).CloseWrite()
			_, _ = io.ReadAll(c)
			c.Close()
		}
	})
	for range 50 {
		w.Apply(anyPort([]l4.Listener{{Name: "a", Target: "new"}}))
		w.Apply(anyPort([]l4.Listener{{Name: "a", Target: "echo"}, {Name: "c", Target: "echo"}}))
	}
	w.Apply(anyPort([]l4.Listener{{Name: "a", Target: "new"}}))
	close(stop)
	all.Wait()

	exchange(t, a)
	exchange(t, b)
	if got := w.Status(); len(got) != 1 || got[0].Name != "a" || got[0].Addresses[0].Address.String() != address {
		t.Errorf("got %+v, want listener a at %s", got, address)
	}
	if got, err := io.ReadAll(w.connect("a")); string(got) != "new" || err != nil {
		t.Errorf("got %q and %v, want the new backend's greeting", got, err)
	}
}

// TestTaken checks that a port in use is bound as soon as it is free, and that the
// other ports work in the meantime.
func TestTaken(t *testing.T) {
	t.Parallel()
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	taken := netip.MustParseAddrPort(other.Addr().String())
	w := start(t, map[string]string{"echo": echo(t)}, nil)
	problems := w.apply(anyPort([]l4.Listener{
		{Name: "taken", Target: "echo", Addresses: []netip.AddrPort{taken}},
		{Name: "twice", Target: "echo", Addresses: []netip.AddrPort{taken}},
		{Name: "free", Target: "echo"},
	}))
	if len(problems) != 2 || problems[0].Listener != "taken" || !errors.Is(problems[0].Err, syscall.EADDRINUSE) ||
		!strings.Contains(problems[1].Err.Error(), `"taken"`) {
		t.Errorf("got %v, want one port in use and one that two listeners want", problems)
	}
	hold(w, "free")
	other.Close()
	for end := time.Now().Add(soon); w.Status()[0].Addresses[0].Err != nil; <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the port is free and not bound")
		}
	}
	hold(w, "taken")
}

// TestOverload checks that connections beyond the limit are reset.
func TestOverload(t *testing.T) {
	t.Parallel()
	w := start(t, map[string]string{"echo": echo(t)}, func(o *l4.Options) { o.Limits.Connections = 1 }, l4.Listener{Name: "l", Target: "echo"})
	first := hold(w, "l")
	wantRefused(w, "l")
	exchange(t, first)
	if got := w.Status()[0]; got.Reasons[l4.ReasonOverload] != 1 || got.Open != 1 {
		t.Errorf("got %+v", got)
	}
}

// TestUnreachable checks that a client whose backend is unreachable does not see a
// clean, empty stream.
func TestUnreachable(t *testing.T) {
	t.Parallel()
	w := start(t, nil, nil, l4.Listener{Name: "l", Target: "gone"})
	wantRefused(w, "l")
	if got := w.last(); got.Outcome != l4.OutcomeRefused || got.Reason != l4.ReasonBackend || got.Err == nil {
		t.Errorf("got %+v", got)
	}
}

// TestDrain checks that connections that were open when the location was disabled are
// closed later, and that new ones are still served.
func TestDrain(t *testing.T) {
	t.Parallel()
	const drain = 2 * time.Second
	w := start(t, map[string]string{"echo": echo(t)}, func(o *l4.Options) { o.Limits.Spread = 20 * time.Millisecond },
		l4.Listener{Name: "l", Target: "echo", Drain: drain})
	old := hold(w, "l")
	since := time.Now()
	w.Follow(l4.State{Off: true, Since: since})
	late := hold(w, "l")
	w.Follow(l4.State{Off: true, Since: since})
	exchange(t, old)
	wantReset(t, old)
	if took := time.Since(since); took < drain {
		t.Errorf("closed after %v, want %v or more", took, drain)
	}
	exchange(t, late)
	if got := w.last(); got.Reason != l4.ReasonDrained {
		t.Errorf("got %+v", got)
	}
}

// TestRelay checks that a disabled location relays connections to the first reachable
// node, which serves them regardless of its own state.
func TestRelay(t *testing.T) {
	t.Parallel()
	there := start(t, map[string]string{"echo": echo(t)}, func(o *l4.Options) {
		o.Route = func(string, string, netip.Addr) l4.Decision {
			return l4.Decision{Decision: disposition.Decide(disposition.Outage, nil), Refusal: "disabled"}
		}
	}, l4.Listener{Name: "l", Target: "echo"})
	var relays sync.WaitGroup
	t.Cleanup(relays.Wait)
	var asked []string
	here := start(t, nil, func(o *l4.Options) {
		o.Route = func(string, string, netip.Addr) l4.Decision {
			return relayTo("down", "up", "unused")
		}
		o.Relay = func(_ context.Context, node, listener string, client backend.Client, serverName string) (net.Conn, error) {
			asked = append(asked, node)
			if node == "down" {
				return nil, errors.New("no route to host")
			}
			near, far := pair(t)
			relays.Go(func() { there.Relayed(far, listener, client, serverName) })
			return near, nil
		}
	}, l4.Listener{Name: "l", Target: "echo"})

	c := hold(here, "l")
	_ = c.CloseWrite()
	if rest, err := io.ReadAll(c); len(rest) != 0 || err != nil {
		t.Errorf("got %q and %v at the end", rest, err)
	}
	if got := here.last(); got.Outcome != l4.OutcomeRelayed || got.Node != "up" || got.Reason != "" || strings.Join(asked, " ") != "down up" {
		t.Errorf("got %+v after asking %v, want a relay to up", got, asked)
	}
	if got := there.last(); got.Outcome != l4.OutcomeRelayedIn || got.Client.String() != c.LocalAddr().String() || got.Backend != "echo" {
		t.Errorf("got %+v, want the client's own address", got)
	}
	wantRefused(there, "l")
	if got := there.last(); got.Outcome != l4.OutcomeRefused || got.Reason != "disabled" {
		t.Errorf("got %+v", got)
	}
}

// pair returns both ends of a connection.
func pair(t testing.TB) (near, far *net.TCPConn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return a.(*net.TCPConn), b.(*net.TCPConn)
}

// TestShutdown checks that open connections may finish until the context is done.
func TestShutdown(t *testing.T) {
	t.Parallel()
	w := start(t, map[string]string{"echo": echo(t)}, nil, l4.Listener{Name: "l", Target: "echo"})
	ends, stays, address := hold(w, "l"), hold(w, "l"), w.address("l")
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	result := make(chan error)
	go func() { result <- w.Shutdown(ctx) }()
	for end := time.Now().Add(soon); ; <-time.After(time.Millisecond) {
		c, err := net.Dial("tcp", address)
		if err != nil {
			break
		}
		c.Close()
		if time.Now().After(end) {
			t.Fatal("the port is still open")
		}
	}
	exchange(t, ends)
	_ = ends.CloseWrite()
	if _, err := io.ReadAll(ends); err != nil {
		t.Errorf("got %v, want a connection that ends by itself", err)
	}
	exchange(t, stays)
	cancel()
	wantReset(t, stays)
	if err := <-result; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want that a connection was cut off", err)
	}
}
