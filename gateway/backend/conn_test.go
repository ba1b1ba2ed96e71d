package backend_test

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/internal/testing/clocktest"
)

// hello serves a greeting on a listener until the test ends.
func hello(t testing.TB, l net.Listener, text string) {
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(c, text)
			_ = c.Close()
		}
	}()
	t.Cleanup(func() { _ = l.Close() })
}

func greeting(t testing.TB, c *backend.Conn) string {
	t.Helper()
	text, err := io.ReadAll(c)
	if err != nil {
		t.Error(err)
	}
	return string(text)
}

func stateOf(t *testing.T, s *backend.Set, name string) backend.Status {
	t.Helper()
	for _, one := range s.Status(time.Now()) {
		if one.Backend == name {
			return one
		}
	}
	t.Fatalf("no backend %q", name)
	return backend.Status{}
}

// TestDialFailsOver checks that Dial fails over to the next address and then to the next
// pool member, and counts both.
func TestDialFailsOver(t *testing.T) {
	open, port := listen(t, "127.0.0.1")
	hello(t, open["127.0.0.1"], "hi")
	n := &names{}
	n.set("two.example", nil, "127.0.0.2", "127.0.0.1")
	config := backend.Config{
		Backends: []backend.Backend{
			single(t, "shut", "tcp://127.0.0.3:"+port, rule(1, time.Hour)),
			single(t, "two", "tcp://two.example:"+port, nil),
		},
		Pools: []backend.Pool{{Name: "p", Members: []backend.Member{{Backend: "shut"}, {Backend: "two", Priority: 1}}}},
	}
	s := build(t, start(t, backend.Options{Names: n}), config)
	c, err := find(t, s, "p").Dial(t.Context(), backend.Client{})
	if err != nil {
		t.Fatal(err)
	}
	if _, bare := c.Conn.(*net.TCPConn); !bare {
		t.Errorf("got a %T, want the bare connection", c.Conn)
	}
	if got := greeting(t, c); got != "hi" || c.Backend != "two" || c.Addr.String() != "127.0.0.1:"+port {
		t.Errorf("got %q from %s at %v, want hi from two at 127.0.0.1", got, c.Backend, c.Addr)
	}
	two := stateOf(t, s, "two")
	if two.InFlight != 1 || two.Addresses[1].InFlight != 1 || two.Addresses[0].Ejected.IsZero() {
		t.Errorf("while it is open: got %+v, want one connection, and the first address ejected", two)
	}
	if x := find(t, s, "p").Explain(time.Now()); x.Chosen != "two" || x.URL != "tcp://two.example:"+port {
		t.Errorf("explained as %s at %s, want two", x.Chosen, x.URL)
	}
	if shut := stateOf(t, s, "shut"); shut.Breaker.State != breaker.Open {
		t.Errorf("the member that refuses: got its breaker %v, want open", shut.Breaker.State)
	}
	_, _ = c.Close(), c.Close()
	if two = stateOf(t, s, "two"); two.InFlight != 0 || two.Addresses[1].InFlight != 0 {
		t.Errorf("after closing it twice: got %d and %d connections, want none", two.InFlight, two.Addresses[1].InFlight)
	}
}

// TestDialErrors checks that Dial returns the same errors as Do.
func TestDialErrors(t *testing.T) {
	config := backend.Config{Backends: []backend.Backend{
		single(t, "a", "tcp://127.0.0.1:1", rule(1, time.Hour)), single(t, "web", "http://127.0.0.1:1", nil), single(t, "u", "udp://127.0.0.1:1", nil),
	}}
	s := build(t, start(t, backend.Options{}), config)
	var attempt *backend.AttemptError
	var open *backend.OpenError
	_, err := find(t, s, "a").Dial(t.Context(), backend.Client{})
	if !errors.As(err, &attempt) || attempt.Reason != breaker.BackendConnectionFailure || !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("refused: got %v", err)
	}
	if _, err = find(t, s, "a").Dial(t.Context(), backend.Client{}); !errors.As(err, &open) || open.Skipped[0].Why != "open" {
		t.Errorf("open breaker: got %v", err)
	}
	if _, err = find(t, s, "web").Dial(t.Context(), backend.Client{}); err == nil || !strings.Contains(err.Error(), `"web": the backend accepts requests`) {
		t.Errorf("Dial for http: got %v", err)
	}
	if _, err = ask(t, find(t, s, "u"), &backend.Call{}); err == nil || !strings.Contains(err.Error(), `"u": the backend accepts datagrams`) {
		t.Errorf("Do for udp: got %v", err)
	}
	if _, err = ask(t, s.At(at(t, "tcp://127.0.0.1:1")), &backend.Call{}); err == nil || !strings.Contains(err.Error(), "the backend accepts connections") {
		t.Errorf("Do for the URL of a tcp backend: got %v", err)
	}
	if _, err = ask(t, s.At(at(t, "tcp://127.0.0.1:2")), &backend.Call{}); err == nil || !strings.Contains(err.Error(), `scheme must be http or https, got "tcp"`) {
		t.Errorf("Do for a tcp URL: got %v", err)
	}
	config.Pools = []backend.Pool{pool("p", "a", "u")}
	if err = config.Validate(false); err == nil || !strings.Contains(err.Error(), `pool "p": member "u" accepts datagrams, but member "a" does not`) {
		t.Errorf("mixed pool: got %v", err)
	}
	for _, u := range []string{"tcp://127.0.0.1", "ftp://127.0.0.1:21"} {
		if err = (backend.Config{Backends: []backend.Backend{single(t, "a", u, nil)}}).Validate(false); err == nil {
			t.Errorf("%s is taken", u)
		}
	}
}

// TestDialTLS checks that Dial verifies certificates in the same way as for https.
func TestDialTLS(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = discard()
	server.StartTLS()
	t.Cleanup(server.Close)
	trusted := single(t, "trusted", "tls://"+server.Listener.Addr().String(), nil)
	trusted.TLS.Roots = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	unknown := single(t, "unknown", "tls://"+server.Listener.Addr().String(), nil)
	s := build(t, start(t, backend.Options{}), backend.Config{Backends: []backend.Backend{trusted, unknown}})
	c, err := find(t, s, "trusted").Dial(t.Context(), backend.Client{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = io.WriteString(c, "GET / HTTP/1.0\r\n\r\n")
	if got := greeting(t, c); err != nil || !strings.HasPrefix(got, "HTTP/1.0 404") {
		t.Errorf("got %q %v", got, err)
	}
	var authority x509.UnknownAuthorityError
	if _, err = find(t, s, "unknown").Dial(t.Context(), backend.Client{}); !errors.As(err, &authority) {
		t.Errorf("unknown authority: got %v", err)
	}
}

// TestDialOverTime checks that Dial fails over after the connect timeout, and that
// closing a connection immediately counts as a failure whereas closing an idle one
// does not.
func TestDialOverTime(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		unresponsive := netip.MustParseAddrPort("192.0.2.1:25")
		o := backend.Options{Dial: func(ctx context.Context, _ string, a netip.AddrPort) (net.Conn, error) {
			if a == unresponsive {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			here, there := net.Pipe()
			_ = there.Close()
			return here, nil
		}}
		config := backend.Config{
			Backends: []backend.Backend{single(t, "silent", "tcp://192.0.2.1:25", rule(2, time.Hour)), single(t, "b", "tcp://192.0.2.2:25", rule(2, time.Hour))},
			Pools:    []backend.Pool{{Name: "p", Members: []backend.Member{{Backend: "silent"}, {Backend: "b", Priority: 1}}}},
		}
		config.Backends[0].Timeouts.Connect = time.Second
		s := build(t, start(t, o), config)
		begun := time.Now()
		c, err := find(t, s, "p").Dial(t.Context(), backend.Client{})
		if err != nil || c.Backend != "b" || time.Since(begun) != time.Second {
			t.Fatalf("got %v %v after %v, want b after 1s", c, err, time.Since(begun))
		}
		time.Sleep(time.Minute)
		c.Failed(io.EOF)
		_ = c.Close()
		if got := stateOf(t, s, "b").Breaker; got.Failures != 0 || got.Attempts != 1 {
			t.Errorf("closed while idle: got %d failures of %d", got.Failures, got.Attempts)
		}
		for range 2 {
			if c, err = find(t, s, "b").Dial(t.Context(), backend.Client{}); err != nil {
				t.Fatal(err)
			}
			c.Failed(io.EOF)
			_ = c.Close()
		}
		if got := stateOf(t, s, "b").Breaker; got.State != breaker.Open || got.LastError.Reason != breaker.ServerErrors {
			t.Errorf("closed at once, twice: got %+v, want open", got)
		}
	})
}

// TestDatagramRefused checks that an ICMP refusal counts as a connection failure, even
// in a session that has worked.
func TestDatagramRefused(t *testing.T) {
	peer, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	s := build(t, start(t, backend.Options{}), backend.Config{Backends: []backend.Backend{single(t, "u", "udp://"+peer.LocalAddr().String(), rule(1, time.Hour))}})
	c, err := find(t, s, "u").Dial(t.Context(), backend.Client{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, bare := c.Conn.(*net.UDPConn); !bare {
		t.Errorf("got a %T, want the bare socket", c.Conn)
	}
	buffer := make([]byte, 10)
	_, _ = io.WriteString(c, "hi")
	if n, _, _ := peer.ReadFromUDP(buffer); string(buffer[:n]) != "hi" {
		t.Errorf("got %q, want hi", buffer[:n])
	}
	_ = peer.Close()
	_, _ = io.WriteString(c, "hi")
	_ = c.SetReadDeadline(time.Now().Add(10 * time.Second))
	if _, err = c.Read(buffer); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("got %v, want a refusal", err)
	}
	c.Failed(err)
	if got := stateOf(t, s, "u").Breaker; got.State != breaker.Open || got.LastError.Reason != breaker.BackendConnectionFailure {
		t.Errorf("got %+v, want open", got)
	}
}
