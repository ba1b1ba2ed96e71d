package l4_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/backend"
	"meridian/gateway/l4"
)

// soon is the timeout for anything that a test waits for.
const soon = 30 * time.Second

// world is a proxy with backends on loopback addresses.
type world struct {
	*l4.Proxy
	t        testing.TB
	backends *backend.Set
	done     chan l4.Connection
}

// start returns a proxy with the given listeners, each on one port. backends holds
// addresses by name, and set may modify the options.
func start(t testing.TB, backends map[string]string, set func(*l4.Options), listeners ...l4.Listener) *world {
	t.Helper()
	w := &world{t: t, backends: build(t, backends), done: make(chan l4.Connection, 4096)}
	o := l4.Options{
		Dial: w.dial, Done: func(c l4.Connection) { w.done <- c }, Registerer: prometheus.NewPedanticRegistry(),
		Limits: l4.Limits{Sweep: 10 * time.Millisecond, Retry: 20 * time.Millisecond},
	}
	if set != nil {
		set(&o)
	}
	var err error
	if w.Proxy, err = l4.New(o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = w.Shutdown(ctx) // what is left is cut off
	})
	if problems := w.apply(anyPort(listeners)); len(problems) > 0 {
		t.Fatal(problems)
	}
	return w
}

// problem is a listener address that is not bound.
type problem struct {
	Listener string
	Err      error
}

// apply applies listeners and returns the problems that Status reports.
func (w *world) apply(listeners []l4.Listener) (out []problem) {
	w.Apply(listeners)
	for _, l := range w.Status() {
		for _, a := range l.Addresses {
			if a.Err != nil {
				out = append(out, problem{l.Name, a.Err})
			}
		}
	}
	return out
}

// build returns backends by their names.
func build(t testing.TB, addresses map[string]string) *backend.Set {
	t.Helper()
	var config backend.Config
	for name, address := range addresses {
		config.Backends = append(config.Backends, backend.Backend{Name: name, URL: &url.URL{Scheme: "tcp", Host: address}})
	}
	return configure(t, config)
}

func configure(t testing.TB, config backend.Config) *backend.Set {
	t.Helper()
	all, err := backend.New(backend.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = all.Shutdown(context.Background()) })
	set, err := all.Build(config)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func (w *world) dial(ctx context.Context, name string, client backend.Client) (*backend.Conn, error) {
	target, ok := w.backends.Find(name)
	if !ok {
		return nil, errors.New("no such backend")
	}
	return target.Dial(ctx, client)
}

// anyPort gives every listener without addresses a free port.
func anyPort(listeners []l4.Listener) []l4.Listener {
	for i := range listeners {
		l := &listeners[i]
		if l.Protocol == "" {
			l.Protocol = l4.TCP
		}
		if l.Addresses == nil {
			l.Addresses = []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:0")}
		}
	}
	return listeners
}

// address returns where a listener is bound.
func (w *world) address(name string) string {
	w.t.Helper()
	for _, l := range w.Status() {
		if l.Name == name {
			return l.Addresses[0].Address.String()
		}
	}
	w.t.Fatalf("there is no listener %q", name)
	return ""
}

// connect connects to a listener.
func (w *world) connect(name string) *net.TCPConn {
	w.t.Helper()
	c, err := net.Dial("tcp", w.address(name))
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { c.Close() })
	if err := c.SetDeadline(time.Now().Add(soon)); err != nil {
		w.t.Fatal(err)
	}
	return c.(*net.TCPConn)
}

// last returns the next connection that ends.
func (w *world) last() l4.Connection {
	w.t.Helper()
	select {
	case c := <-w.done:
		return c
	case <-time.After(soon):
		w.t.Fatal("no connection ended")
		return l4.Connection{}
	}
}

// serve starts a server on a loopback address.
func serve(t testing.TB, handle func(c *net.TCPConn)) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() {
				defer c.Close()
				handle(c.(*net.TCPConn))
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		all.Wait()
	})
	return l.Addr().String()
}

// echo is a server that returns what it gets.
func echo(t testing.TB) string {
	return serve(t, func(c *net.TCPConn) { _, _ = io.Copy(c, c) })
}
