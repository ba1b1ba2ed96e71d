package gateway

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"meridian/gateway/servercert"
)

const (
	headerOfClient = "PROXY TCP4 192.0.2.7 192.0.2.1 4711 443\r\n"
	headerLocal    = "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"
)

// startBehindBalancer starts a gateway with an HTTP and an HTTPS listener that expect the
// PROXY protocol. Its backend responds with the X-Forwarded-For header.
func startBehindBalancer(t *testing.T, limits Limits, trusted ...string) *Gateway {
	t.Helper()
	files, _ := certFiles(t, t.TempDir(), "a.example")
	o := Options{
		Listen:       []Listener{{Address: "127.0.0.1:0", AcceptProxy: true}, {Address: "127.0.0.1:0", AcceptProxy: true, TLS: true}},
		Certificates: []servercert.Files{files}, Router: routeFunc(here), Limits: limits,
		Local: backend(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Header.Get("X-Forwarded-For")) })),
	}
	for _, network := range trusted {
		o.Trusted = append(o.Trusted, netip.MustParsePrefix(network))
	}
	return start(t, o)
}

// sendPrefix connects to a and sends data.
func sendPrefix(t *testing.T, a net.Addr, data string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", a.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(30 * time.Second))
	io.WriteString(c, data)
	return c
}

// requestOn sends a request with a forged client address. It returns the reason or body
// of the response, or "closed".
func requestOn(c net.Conn, path string) string {
	io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: a.example\r\nX-Forwarded-For: 203.0.113.9\r\n\r\n")
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return "closed"
	}
	if reason := res.Header.Get(headerReason); reason != "" {
		return reason
	}
	body, _ := io.ReadAll(res.Body)
	return string(body)
}

func TestProxyProtocol(t *testing.T) {
	t.Parallel()
	const operational = "Service Operational\n"
	trusting, other := startBehindBalancer(t, Limits{}, "127.0.0.1/32", "10.0.0.0/8"), startBehindBalancer(t, Limits{}, "10.0.0.0/8")
	for _, c := range []struct {
		name               string
		g                  *Gateway
		header, path, want string
	}{
		{"client", trusting, headerOfClient, "/", "192.0.2.7"},
		{"the client is a trusted proxy", trusting, "PROXY TCP4 10.1.2.3 192.0.2.1 4711 443\r\n", "/", "203.0.113.9, 10.1.2.3"},
		{"LOCAL", trusting, headerLocal, "/", "127.0.0.1"},
		{"LOCAL health check", trusting, headerLocal, StatusPath, operational},
		{"no header", trusting, "", "/", "proxy_header"},
		{"probe without a header", trusting, "", StatusPath, operational},
		{"invalid header", trusting, "PROXY TCP4 nobody\r\n", "/", "closed"},
		{"untrusted header", other, headerOfClient, "/", "closed"},
		{"untrusted without a header", other, "", "/", "proxy_header"},
		{"untrusted probe", other, "", StatusPath, operational},
	} {
		if got := requestOn(sendPrefix(t, c.g.Addrs()[0], c.header), c.path); got != c.want {
			t.Errorf("%s, HTTP: got %q, want %q", c.name, got, c.want)
		}
		secure := tls.Client(sendPrefix(t, c.g.Addrs()[1], c.header), &tls.Config{InsecureSkipVerify: true})
		if got := requestOn(secure, c.path); got != c.want {
			t.Errorf("%s, HTTPS: got %q, want %q", c.name, got, c.want)
		}
	}
	if a, b := trusting.Counts().ProxyHeaderErrors, other.Counts().ProxyHeaderErrors; a != 2 || b != 2 {
		t.Errorf("got %d and %d header errors, want 2 each", a, b)
	}
}

// TestSlowProxyHeader checks that a connection that is waiting for its header delays
// neither other connections nor Shutdown, and that it times out.
func TestSlowProxyHeader(t *testing.T) {
	t.Parallel()
	g := startBehindBalancer(t, Limits{Header: time.Hour}, "127.0.0.1/32")
	silent, slow := sendPrefix(t, g.Addrs()[0], ""), sendPrefix(t, g.Addrs()[0], headerOfClient[:9])
	if got := requestOn(sendPrefix(t, g.Addrs()[0], headerOfClient), "/"); got != "192.0.2.7" {
		t.Errorf("behind slow connections: got %q", got)
	}
	io.WriteString(slow, headerOfClient[9:])
	if got := requestOn(slow, "/"); got != "192.0.2.7" {
		t.Errorf("header in two parts: got %q", got)
	}
	if err := g.Shutdown(context.Background()); err != nil {
		t.Error(err)
	}
	impatient := startBehindBalancer(t, Limits{Header: 20 * time.Millisecond}, "127.0.0.1/32")
	for name, c := range map[string]net.Conn{"shutdown": silent, "timeout": sendPrefix(t, impatient.Addrs()[0], "PROXY ")} {
		if _, err := io.ReadAll(c); err != nil {
			t.Errorf("%s: got %v, want the connection to be closed", name, err)
		}
	}
	eventually(t, "no connections", func() bool { return g.Counts().Connections+impatient.Counts().Connections == 0 })
}
