package l4_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"

	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/gateway/l4"
)

// openUDP starts a proxy with UDP listeners.
func openUDP(t *testing.T, backends backend.Config, set func(*l4.Options), listeners ...l4.Listener) *world {
	t.Helper()
	w := start(t, nil, set)
	w.backends = configure(t, backends)
	for i := range listeners {
		listeners[i].Protocol = l4.UDP
	}
	if problems := w.apply(anyPort(listeners)); len(problems) > 0 {
		t.Fatal(problems)
	}
	return w
}

// to returns the configuration of one backend.
func to(name string, server *net.UDPConn) backend.Config {
	return backend.Config{Backends: []backend.Backend{at(name, server)}}
}

func at(name string, server *net.UDPConn) backend.Backend {
	return backend.Backend{Name: name, URL: &url.URL{Scheme: "udp", Host: server.LocalAddr().String()}}
}

// cut ends all open sessions.
func (w *world) cut() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = w.Shutdown(ctx)
}

// echoDatagrams is a server that returns what it gets, until it is closed.
func echoDatagrams(t testing.TB) *net.UDPConn {
	t.Helper()
	return answering(t, "127.0.0.1:0", func(d []byte) []byte { return d })
}

// answering is a server that replies to each datagram.
func answering(t testing.TB, at string, answer func([]byte) []byte) *net.UDPConn {
	t.Helper()
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.MustParseAddrPort(at)))
	if err != nil {
		t.Fatal(err)
	}
	_ = c.SetReadBuffer(4 << 20)
	var running sync.WaitGroup
	running.Go(func() {
		b := make([]byte, 1<<16)
		for {
			n, from, err := c.ReadFromUDPAddrPort(b)
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err == nil {
				_, _ = c.WriteToUDPAddrPort(answer(b[:n]), from)
			}
		}
	})
	t.Cleanup(func() {
		c.Close()
		running.Wait()
	})
	return c
}

// client returns a socket that accepts datagrams from only one listener address.
func (w *world) client(address string) *net.UDPConn {
	w.t.Helper()
	c, err := net.Dial("udp", address)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { c.Close() })
	if err := c.SetDeadline(time.Now().Add(soon)); err != nil {
		w.t.Fatal(err)
	}
	_ = c.(*net.UDPConn).SetReadBuffer(4 << 20)
	return c.(*net.UDPConn)
}

// ask sends a datagram and returns the reply.
func ask(t testing.TB, c net.Conn, datagram []byte) []byte {
	t.Helper()
	if _, err := c.Write(datagram); err != nil {
		t.Fatal(err)
	}
	return answer(t, c)
}

func answer(t testing.TB, c net.Conn) []byte {
	t.Helper()
	b := make([]byte, 1<<16)
	n, err := c.Read(b)
	if err != nil {
		t.Fatal(err)
	}
	return b[:n]
}

// TestDatagrams checks that datagrams of all sizes arrive unchanged and in order.
func TestDatagrams(t *testing.T) {
	w := openUDP(t, to("echo", echoDatagrams(t)), nil, l4.Listener{Name: "l", Target: "echo"})
	c := w.client(w.address("l"))
	total := int64(0)
	for _, size := range []int{0, 1, 100, 0, 1472, 1473, 9000, 65507, 2, 0} {
		sent := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(sent)
		if got := ask(t, c, sent); !bytes.Equal(got, sent) {
			t.Errorf("got %d octets, want the %d that were sent", len(got), size)
		}
		total += int64(size)
	}
	for first := 0; first < 1000; first += 100 { // so few at once that no queue is full
		for i := range 100 {
			if _, err := fmt.Fprint(c, first+i); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 100 {
			if got, want := string(answer(t, c)), fmt.Sprint(first+i); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	}
	if got := w.Status()[0]; got.Open != 1 || got.Protocol != l4.UDP {
		t.Errorf("got %+v, want one session", got)
	}
	w.cut()
	if got := w.last(); got.Outcome != l4.OutcomeHere || got.Protocol != l4.UDP || got.Backend != "echo" || got.Reason != l4.ReasonShutdown ||
		got.Client.String() != c.LocalAddr().String() || got.Received != got.Sent || got.Received != total+10+2*90+3*900 {
		t.Errorf("got %+v, want all that was sent", got)
	}
}

// TestManyClients checks that a thousand clients each get a separate session.
func TestManyClients(t *testing.T) {
	const many = 1000
	w := openUDP(t, to("echo", echoDatagrams(t)), nil, l4.Listener{Name: "l", Target: "echo"})
	var all sync.WaitGroup
	limit := make(chan struct{}, 50)
	for i := range many {
		c := w.client(w.address("l"))
		all.Go(func() {
			for round := range 3 {
				limit <- struct{}{}
				mine := fmt.Appendf(nil, "%d of %d", round, i)
				if got := ask(t, c, mine); !bytes.Equal(got, mine) {
					t.Errorf("got %q, want %q", got, mine)
				}
				<-limit
			}
		})
	}
	all.Wait()
	if got := w.Status()[0]; got.Open != many {
		t.Errorf("got %d sessions, want %d", got.Open, many)
	}
}

// TestAskedAddress checks that on a wildcard address, replies come from the address
// that the client sent to, and that each address has separate sessions.
func TestAskedAddress(t *testing.T) {
	for _, at := range []string{"0.0.0.0:0", "[::]:0"} {
		t.Run(at, func(t *testing.T) {
			w := openUDP(t, to("echo", echoDatagrams(t)), nil, l4.Listener{Name: "l", Target: "echo", Addresses: []netip.AddrPort{netip.MustParseAddrPort(at)}})
			_, port, _ := net.SplitHostPort(w.address("l"))
			for _, to := range []string{"127.0.0.1", "127.0.0.2", "::1"} {
				if got := ask(t, w.client(net.JoinHostPort(to, port)), []byte(to)); string(got) != to {
					t.Errorf("got %q, want %q", got, to)
				}
			}
		})
	}
}

// TestProxyHeaders checks that each datagram starts with a PROXY protocol header if
// the backend is configured for it.
func TestProxyHeaders(t *testing.T) {
	seen := make(chan string, 10)
	reads := answering(t, "127.0.0.1:0", func(d []byte) []byte {
		h, payload, err := proxyproto.ParseUDPDatagram(d)
		if err != nil {
			t.Errorf("got %q: %v", d, err)
			return nil
		}
		from, to, _ := h.UDPAddrs()
		seen <- fmt.Sprint(from, to)
		return payload
	})
	config := to("reads", reads)
	config.Backends[0].ProxyProtocol = 2
	w := openUDP(t, config, nil, l4.Listener{Name: "l", Target: "reads", Addresses: []netip.AddrPort{netip.MustParseAddrPort("0.0.0.0:0")}})
	_, port, _ := net.SplitHostPort(w.address("l"))
	c := w.client("127.0.0.3:" + port)
	for _, text := range []string{"one", "", "three"} {
		if got := ask(t, c, []byte(text)); string(got) != text {
			t.Errorf("got %q, want %q", got, text)
		}
		if got, want := <-seen, fmt.Sprint(c.LocalAddr(), c.RemoteAddr()); got != want {
			t.Errorf("got header %s, want %s", got, want)
		}
	}
}

// TestIdleSession checks that a session ends after the idle timeout, and that empty
// datagrams count as activity.
func TestIdleSession(t *testing.T) {
	const idle = time.Second
	w := openUDP(t, to("echo", echoDatagrams(t)), nil, l4.Listener{Name: "l", Target: "echo", Idle: idle})
	c := w.client(w.address("l"))
	begin := time.Now()
	for time.Since(begin) < 2*idle {
		ask(t, c, nil)
	}
	busy := time.Since(begin)
	if got := w.last(); got.Reason != "" || got.Outcome != l4.OutcomeHere || got.Duration < busy+idle/2 {
		t.Errorf("got %+v, want an end %v after the last datagram", got, idle)
	}
	if got := ask(t, c, []byte("again")); string(got) != "again" {
		t.Errorf("got %q", got)
	}
}

// TestSessionLimit checks that at the limit, datagrams from new clients are dropped
// and counted.
func TestSessionLimit(t *testing.T) {
	w := openUDP(t, to("echo", echoDatagrams(t)), func(o *l4.Options) { o.Limits.Connections = 1 }, l4.Listener{Name: "l", Target: "echo"})
	first, second := w.client(w.address("l")), w.client(w.address("l"))
	ask(t, first, []byte("first"))
	_, _ = second.Write([]byte("second"))
	ask(t, first, []byte("again"))
	if got := w.Status()[0]; got.Open != 1 || got.Reasons[l4.ReasonOverload] != 1 || got.Outcomes[l4.OutcomeRefused] != 1 {
		t.Errorf("got %+v, want one session and one refusal", got)
	}
}

// TestDeadBackend checks that when a backend is gone, the client's next datagram goes
// to another.
func TestDeadBackend(t *testing.T) {
	named := func(name string) *net.UDPConn {
		return answering(t, "127.0.0.1:0", func([]byte) []byte { return []byte(name) })
	}
	servers := map[string]*net.UDPConn{"a": named("a"), "b": named("b")}
	config := backend.Config{
		Backends: []backend.Backend{at("a", servers["a"]), at("b", servers["b"])},
		Pools:    []backend.Pool{{Name: "both", Members: []backend.Member{{Backend: "a"}, {Backend: "b"}}}},
	}
	for i := range config.Backends {
		config.Backends[i].Breaker = &breaker.Rule{
			Count: 1, Interval: time.Minute, TripDuration: time.Hour, Reasons: breaker.Reasons(breaker.BackendConnectionFailure),
		}
	}
	w := openUDP(t, config, nil, l4.Listener{Name: "l", Target: "both"})
	c := w.client(w.address("l"))
	old := string(ask(t, c, []byte("who")))
	for range 10 {
		if got := string(ask(t, c, []byte("who"))); got != old {
			t.Fatalf("got %s after %s, want the same for all the session", got, old)
		}
	}
	servers[old].Close()
	_, _ = c.Write([]byte("lost"))
	if got := w.last(); got.Reason != l4.ReasonBackendReset || !errors.Is(got.Err, syscall.ECONNREFUSED) || got.Backend != old {
		t.Errorf("got %+v, want that %s refused", got, old)
	}
	if got := string(ask(t, c, []byte("who"))); got == old || servers[got] == nil {
		t.Errorf("got %q, want the other one than %q", got, old)
	}
}

// TestNoBackend checks that a client without a backend is counted and can try again.
func TestNoBackend(t *testing.T) {
	w := openUDP(t, backend.Config{}, nil, l4.Listener{Name: "l", Target: "gone"})
	c := w.client(w.address("l"))
	for range 2 {
		_, _ = c.Write([]byte("hello"))
		if got := w.last(); got.Outcome != l4.OutcomeRefused || got.Reason != l4.ReasonBackend || got.Err == nil {
			t.Errorf("got %+v", got)
		}
	}
}

// TestSessionPlans checks that sessions survive a plan change, even on removed ports,
// and that new sessions follow the new plan.
func TestSessionPlans(t *testing.T) {
	other := answering(t, "127.0.0.1:0", func([]byte) []byte { return []byte("new") })
	w := openUDP(t, backend.Config{Backends: []backend.Backend{at("echo", echoDatagrams(t)), at("new", other)}}, nil, l4.Listener{Name: "l", Target: "echo"})
	address := w.address("l")
	plan := func(target string) []l4.Listener {
		return []l4.Listener{{Name: "l", Protocol: l4.UDP, Target: target, Addresses: []netip.AddrPort{netip.MustParseAddrPort(address)}}}
	}
	old := w.client(address)
	want := func(c net.Conn, want string) {
		t.Helper()
		if got := ask(t, c, []byte("hi")); string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	want(old, "hi")
	w.Apply(nil)
	want(old, "hi")
	late := w.client(address)
	_, _ = late.Write([]byte("nobody serves this"))
	want(old, "hi")
	for range 3 {
		if problems := w.apply(plan("new")); len(problems) > 0 {
			t.Fatal(problems)
		}
	}
	want(old, "hi")
	want(late, "new")
	w.cut()
	free, err := net.ListenPacket("udp", address)
	if err != nil {
		t.Fatalf("the port is not free after the end: %v", err)
	}
	free.Close()
}

// TestSessionDrain checks that a disabled location serves datagrams until the drain
// time has passed.
func TestSessionDrain(t *testing.T) {
	const drain = 2 * time.Second
	w := openUDP(t, to("echo", echoDatagrams(t)), func(o *l4.Options) {
		o.Limits.Spread = time.Millisecond
		o.Route = func(string, string, netip.Addr) l4.Decision { return relayTo("elsewhere") }
	}, l4.Listener{Name: "l", Target: "echo", Drain: drain})
	since := time.Now()
	w.Follow(l4.State{Off: true, Since: since})
	c := w.client(w.address("l"))
	if got := ask(t, c, []byte("hi")); string(got) != "hi" {
		t.Errorf("got %q", got)
	}
	for end := time.Now().Add(soon); ; <-time.After(10 * time.Millisecond) {
		_, _ = w.client(w.address("l")).Write([]byte("late"))
		if got := w.Status()[0]; got.Reasons[l4.ReasonDrained] > 0 {
			break
		}
		if time.Now().After(end) {
			t.Fatal("new sessions are served for ever")
		}
	}
	if took := time.Since(since); took < drain {
		t.Errorf("refused after %v, want %v or more", took, drain)
	}
}
