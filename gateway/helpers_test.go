package gateway

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"meridian/gateway/clientconn"
	"meridian/gateway/disposition"
	"meridian/gateway/peerlink"
	"meridian/gateway/servercert"
	"meridian/gateway/stats"
	"meridian/internal/testing/certtest"
	"meridian/internal/testing/waittest"
	"meridian/routing"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// routeFunc adapts a function to Router.
type routeFunc func(host string, client netip.Addr) Route

func (f routeFunc) Arrive(host string, client netip.Addr) Route { return f(host, client) }

// here routes every request to this node.
// noMatch holds the facts of a late request that has nowhere to go.
const noMatch = disposition.Disabled | disposition.AnswerNoMatch

func routeFor(f disposition.Facts) Route {
	return Route{Decision: disposition.Decide(f, nil), OffSince: time.Now()}
}

// lateRoute returns the route of a request at a disabled location.
func lateRoute(to routing.LocationName, nodes ...string) Route {
	r := routeFor(disposition.Disabled | disposition.AnswerElsewhere)
	r.Location, r.Nodes, r.TTL = to, nodes, 30*time.Second
	return r
}

func here(string, netip.Addr) Route { return Route{} }

// switchable is a Router whose route a test can change.
type switchable struct{ now atomic.Pointer[Route] }

func newSwitchable(r Route) *switchable {
	s := &switchable{}
	s.set(r)
	return s
}

func (s *switchable) set(r Route)                     { s.now.Store(&r) }
func (s *switchable) Arrive(string, netip.Addr) Route { return *s.now.Load() }

// peerMap implements Peers with a map.
type peerMap struct {
	mu sync.Mutex
	m  map[string]http.RoundTripper
}

func (p *peerMap) RelayTransport(node string) http.RoundTripper {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m[node]
}

// add makes node reachable at addr over TCP, and returns its transport.
func (p *peerMap) add(t *testing.T, node, addr string) http.RoundTripper {
	t.Helper()
	tr := peerlink.NewTransport(func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	})
	t.Cleanup(tr.CloseIdleConnections)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.m == nil {
		p.m = map[string]http.RoundTripper{}
	}
	p.m[node] = tr
	return tr
}

// backend starts a server for h and returns an Options.Local that sends requests to
// it.
func backend(t *testing.T, h http.Handler) http.RoundTripper {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	addr := s.Listener.Addr().String()
	tr := &http.Transport{DisableCompression: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	}, MaxIdleConnsPerHost: 100, ExpectContinueTimeout: 5 * time.Second}
	t.Cleanup(tr.CloseIdleConnections)
	return plainly{tr}
}

// plainly sends every request over plain HTTP.
type plainly struct{ next http.RoundTripper }

func (p plainly) RoundTrip(r *http.Request) (*http.Response, error) {
	out := r.Clone(r.Context())
	out.URL.Scheme, out.URL.Host = "http", "backend"
	return p.next.RoundTrip(out)
}

// says returns a handler that responds with a fixed text.
func says(text string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, text)
	})
}

// start starts a gateway, with one plain listener unless o specifies others, and shuts
// it down when the test ends.
func start(t *testing.T, o Options) *Gateway {
	t.Helper()
	return startWith(t, o, func(*Gateway) {})
}

// startWith is like start, but lets the caller modify the gateway before it serves.
func startWith(t *testing.T, o Options, change func(*Gateway)) *Gateway {
	t.Helper()
	if len(o.Listen) == 0 {
		o.Listen = []Listener{{Address: "127.0.0.1:0"}}
	}
	if o.Limits.KeepAliveGrace == 0 {
		o.Limits.KeepAliveGrace = 10 * time.Millisecond // most tests leave idle connections
	}
	g, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	change(g)
	if err := g.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_ = g.Shutdown(ctx)
	})
	return g
}

// relayPair is a location that can be disabled, and a second one that accepts its
// relayed requests.
type relayPair struct {
	off, on *Gateway
	route   *switchable
	peers   *peerMap
	toPeer  http.RoundTripper
	relays  string // address of the relay listener of on
	away    Route  // of the location that is off
}

// newRelayPair returns a relayPair. Requests that arrive at off are initially relayed
// to on, which serves them with onLocal. If off is enabled, it serves them with
// offLocal.
func newRelayPair(t *testing.T, offLocal, onLocal http.RoundTripper, change func(off, on *Options)) *relayPair {
	t.Helper()
	p := &relayPair{peers: &peerMap{}}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	on := Options{Local: onLocal, Router: routeFunc(func(string, netip.Addr) Route {
		t.Error("the Router was asked about a relayed request")
		return routeFor(noMatch)
	}), Relays: l, Node: "on-1", Location: "b"}
	p.relays = l.Addr().String()
	p.toPeer = p.peers.add(t, "on-1", p.relays)
	p.away = lateRoute("b", "on-1")
	p.route = newSwitchable(p.away)
	off := Options{Local: offLocal, Router: p.route, Peers: p.peers, Node: "off-1", Location: "a"}
	if change != nil {
		change(&off, &on)
	}
	p.on = start(t, on)
	p.off = start(t, off)
	return p
}

func (p *relayPair) url() string { return "http://" + p.off.Addrs()[0].String() }

// h1 returns an HTTP/1.1 client with keep-alive.
func h1(t *testing.T) *http.Client {
	t.Helper()
	tr := &http.Transport{MaxIdleConnsPerHost: 100, DisableCompression: true}
	t.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr, Timeout: 30 * time.Second}
}

// h2c speaks HTTP/2 without TLS.
func h2c(t *testing.T) *http.Client {
	t.Helper()
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	tr := &http.Transport{Protocols: protocols}
	t.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr, Timeout: 30 * time.Second}
}

// get returns status, header and body.
func get(t *testing.T, c *http.Client, url string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	return do(t, c, req)
}

func do(t *testing.T, c *http.Client, req *http.Request) (*http.Response, string) {
	t.Helper()
	res, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	data, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res, string(data)
}

var eventually = waittest.Poller{Timeout: 10 * time.Second, Interval: 5 * time.Millisecond}.Until

// certFiles writes a self-signed pair for names.
func certFiles(t *testing.T, dir string, names ...string) (servercert.Files, *x509.Certificate) {
	t.Helper()
	cert := certtest.SelfSigned(t, x509.Certificate{
		Subject: pkix.Name{CommonName: names[0], Organization: []string{"Contoso, \"Ltd\""}}, DNSNames: names,
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true,
	})
	files := servercert.Files{CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem")}
	writeFile(t, files.KeyFile, cert.KeyPEM())
	writeFile(t, files.CertFile, cert.PEM())
	return files, cert.Leaf()
}

func writeFile(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// metric returns the counter meridian_gateway_NAME with the given label values, in the order of the
// labels' names.
func metric(t *testing.T, g *Gateway, name string, labels ...string) int {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(g.stats.Collector(stats.CollectorOptions{Counts: g.Counts}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			var values []string
			for _, l := range m.GetLabel() {
				values = append(values, l.GetValue())
			}
			if f.GetName() == "meridian_gateway_"+name && slices.Equal(values, labels) {
				return int(m.GetCounter().GetValue())
			}
		}
	}
	return 0
}

// acceptedConn returns both ends of a connection that belongs to g, but that no server reads from.
func acceptedConn(tb testing.TB, g *Gateway, overheadLimit int64) (net.Conn, *clientconn.Conn) {
	tb.Helper()
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	l := g.conns.Listen(socket, false)
	defer l.Close()
	l.OverheadLimit = overheadLimit
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		tb.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { client.Close(); accepted.Close() })
	return client, accepted.(*clientconn.Conn)
}
