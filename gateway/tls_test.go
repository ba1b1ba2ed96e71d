package gateway

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"meridian/gateway/servercert"
)

// trusting returns a client configuration that accepts the tests' self-signed
// certificates, which the tests inspect directly.
func trusting(name string) *tls.Config {
	return &tls.Config{ServerName: name, InsecureSkipVerify: true} //nolint:gosec // see above
}

// overTLS starts a gateway with a certificate for each name.
func overTLS(t *testing.T, names ...string) *Gateway {
	t.Helper()
	o := Options{Listen: []Listener{{Address: "127.0.0.1:0", TLS: true}}, Router: routeFunc(here), Local: mirror{}}
	for _, name := range names {
		files, _ := certFiles(t, t.TempDir(), name)
		o.Certificates = append(o.Certificates, files)
	}
	return start(t, o)
}

// TestHandshake checks which TLS versions and protocols are accepted.
func TestHandshake(t *testing.T) {
	addr := overTLS(t, "a.example").Addrs()[0].String()
	for name, c := range map[string]struct {
		change func(*tls.Config)
		want   string // protocol; "-": no handshake
	}{
		"no protocol offered":      {func(*tls.Config) {}, ""},
		"HTTP/2":                   {func(c *tls.Config) { c.NextProtos = []string{"http/1.1", "h2"} }, "h2"},
		"HTTP/1.1":                 {func(c *tls.Config) { c.NextProtos = []string{"http/1.1"} }, "http/1.1"},
		"a protocol we don't have": {func(c *tls.Config) { c.NextProtos = []string{"spdy/3"} }, "-"},
		"TLS 1.2":                  {func(c *tls.Config) { c.MaxVersion = tls.VersionTLS12 }, ""},
		"TLS 1.1":                  {func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS10, tls.VersionTLS11 }, "-"},
	} {
		cfg := trusting("a.example")
		c.change(cfg)
		conn, err := tls.Dial("tcp", addr, cfg)
		got := "-"
		if err == nil {
			got = conn.ConnectionState().NegotiatedProtocol
			conn.Close()
		}
		if got != c.want {
			t.Errorf("%s: got %q (%v), want %q", name, got, err, c.want)
		}
	}
}

// TestResumption checks that a client can resume its session with both TLS versions.
func TestResumption(t *testing.T) {
	g := overTLS(t, "a.example")
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		cfg := trusting("a.example")
		cfg.ClientSessionCache, cfg.MaxVersion = tls.NewLRUClientSessionCache(4), version
		var resumed []bool
		for range 2 {
			tr := &http.Transport{TLSClientConfig: cfg}
			res, text := get(t, &http.Client{Transport: tr}, "https://"+g.Addrs()[0].String())
			tr.CloseIdleConnections()
			resumed = append(resumed, res.TLS.DidResume)
			if s := parseSeen(t, text); s.Arrival.Scheme != "https" {
				t.Errorf("got %+v", s.Arrival)
			}
		}
		if !slices.Equal(resumed, []bool{false, true}) {
			t.Errorf("version %x: got resumed %v, want the second time", version, resumed)
		}
	}
}

// TestMisdirected checks that a request is refused only if its host has a different
// certificate than its connection.
func TestMisdirected(t *testing.T) {
	g := overTLS(t, "a.example", "b.example")
	for _, c := range []struct {
		server, host string
		want         int
	}{
		{"a.example", "a.example", 200},
		{"a.example", "A.Example.:443", 200},
		{"a.example", "b.example", 421},
		{"b.example", "a.example", 421},
		{"b.example", "unknown.example", 200},
		{"a.example", "unknown.example", 200},
		{"unknown.example", "other.example", 200},
		{"", "b.example", 200},
	} {
		for _, http2 := range []bool{true, false} {
			cfg := trusting(c.server)
			tr := &http.Transport{TLSClientConfig: cfg, ForceAttemptHTTP2: http2}
			req, err := http.NewRequest(http.MethodGet, "https://"+g.Addrs()[0].String(), nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Host = c.host
			res, _ := do(t, &http.Client{Transport: tr}, req)
			tr.CloseIdleConnections()
			if res.StatusCode != c.want || (c.want == 421) != (res.Header.Get("Meridian-Reason") == "misdirected") {
				t.Errorf("%s over a connection for %q: got %d %q, want %d", c.host, c.server, res.StatusCode, res.Header.Get("Meridian-Reason"), c.want)
			}
		}
	}
}

// TestIssued checks that issued certificates are used for names that no file matches,
// and that requests for those names are refused on other names' connections. With no
// certificate at all, the handshake fails.
func TestIssued(t *testing.T) {
	issued := map[string]*tls.Certificate{}
	for _, name := range []string{"a.example", "c.example"} {
		files, _ := certFiles(t, t.TempDir(), name)
		p, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
		if err != nil {
			t.Fatal(err)
		}
		issued[name] = &p
	}
	get := func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if cert := issued[hello.ServerName]; cert != nil {
			return cert, nil
		}
		return nil, errors.New("not issued")
	}
	file, leaf := certFiles(t, t.TempDir(), "a.example")
	o := Options{Listen: []Listener{{Address: "127.0.0.1:0", TLS: true}}, Router: routeFunc(here), Local: mirror{}, Issued: get}
	without := start(t, o)
	o.Certificates = []servercert.Files{file}
	with := start(t, o)
	own, other := leaf.SerialNumber.String(), func(name string) string { return issued[name].Leaf.SerialNumber.String() }
	for _, c := range []struct {
		g          *Gateway
		name, want string
	}{
		{with, "a.example", own},
		{with, "c.example", other("c.example")},
		{with, "unknown.example", own},
		{without, "a.example", other("a.example")},
		{without, "unknown.example", ""},
	} {
		conn, err := tls.Dial("tcp", c.g.Addrs()[0].String(), trusting(c.name))
		got := ""
		if err == nil {
			got = conn.ConnectionState().PeerCertificates[0].SerialNumber.String()
			conn.Close()
		}
		if got != c.want {
			t.Errorf("%s: got serial %q (%v), want %q", c.name, got, err, c.want)
		}
	}
	for host, want := range map[string]int{"a.example": 200, "c.example": 421, "unknown.example": 200} {
		tr := &http.Transport{TLSClientConfig: trusting("a.example"), ForceAttemptHTTP2: true}
		req, err := http.NewRequest(http.MethodGet, "https://"+with.Addrs()[0].String(), nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Host = host
		res, _ := do(t, &http.Client{Transport: tr}, req)
		tr.CloseIdleConnections()
		if res.StatusCode != want {
			t.Errorf("%s over a connection for a.example: got %d, want %d", host, res.StatusCode, want)
		}
	}
}

// starved is a listener that temporarily fails as if the process had no file
// descriptors left.
type starved struct {
	net.Listener
	refused atomic.Int64
}

func (s *starved) Accept() (net.Conn, error) {
	if s.refused.Add(1) <= 5 {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: s.Addr(), Err: os.NewSyscallError("accept4", syscall.EMFILE)}
	}
	return s.Listener.Accept()
}

// TestNoDescriptors checks that a listener recovers once it can accept again.
func TestNoDescriptors(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &starved{Listener: l}
	start(t, Options{Listen: []Listener{{Address: "127.0.0.1:0"}}, Relays: s, Local: mirror{}, Router: routeFunc(here)})
	peers := &peerMap{}
	tr := peers.add(t, "n", l.Addr().String())
	res, _ := get(t, &http.Client{Transport: tr}, "http://relay"+StatusPath)
	if res.StatusCode != 200 || s.refused.Load() <= 5 {
		t.Errorf("got %d after %d tries", res.StatusCode, s.refused.Load())
	}
}
