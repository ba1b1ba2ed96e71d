package gateway

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/gateway/clientconn"
	"meridian/gateway/sampling"
	"meridian/gateway/servercert"
)

// sampleLog is a sampling.Sink that lists the addresses of the samples, and the
// reasons of those that were skipped.
type sampleLog struct {
	disabled bool
	mu       sync.Mutex
	entries  []string
}

func (s *sampleLog) Enabled() bool          { return !s.disabled }
func (s *sampleLog) Skip(r sampling.Reason) { s.add(r.String()) }

func (s *sampleLog) Record(client netip.Addr, roundTrip time.Duration) {
	if roundTrip <= 0 || roundTrip > time.Minute {
		s.add("implausible time " + roundTrip.String())
		return
	}
	s.add(client.String())
}

func (s *sampleLog) add(entry string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = append(s.entries, entry)
}

func (s *sampleLog) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.entries, " ")
}

// wantOneSample sends requests over a new connection, which must be sampled once. It
// tries again if the handshake took a whole number of milliseconds by chance, because
// tcp.RoundTrip does not trust such a time.
func wantOneSample(t *testing.T, log *sampleLog, connect func()) {
	t.Helper()
	connect()
	if log.String() == "unmeasured" {
		connect()
	}
	if got := strings.TrimPrefix(log.String(), "unmeasured "); got != "127.0.0.1" {
		t.Errorf("got samples %q, want one of 127.0.0.1", got)
	}
}

func TestConnectionIsSampledOnce(t *testing.T) {
	files, _ := certFiles(t, t.TempDir(), "a.example")
	for name, c := range map[string]struct {
		scheme string
		enable func(*http.Protocols, bool)
	}{
		"HTTP/1.1":          {"http", (*http.Protocols).SetHTTP1},
		"HTTP/1.1 with TLS": {"https", (*http.Protocols).SetHTTP1},
		"HTTP/2":            {"http", (*http.Protocols).SetUnencryptedHTTP2},
		"HTTP/2 with TLS":   {"https", (*http.Protocols).SetHTTP2},
	} {
		t.Run(name, func(t *testing.T) {
			log := &sampleLog{}
			g := start(t, Options{
				Listen: []Listener{{Address: "127.0.0.1:0", TLS: c.scheme == "https"}}, Certificates: []servercert.Files{files},
				Router: routeFunc(here), Local: instant{body: []byte("a")}, Samples: log,
			})
			wantOneSample(t, log, func() {
				transport := &http.Transport{Protocols: new(http.Protocols), TLSClientConfig: trusting("a.example"), MaxConnsPerHost: 1}
				defer transport.CloseIdleConnections()
				c.enable(transport.Protocols, true)
				for range 3 {
					get(t, &http.Client{Transport: transport}, c.scheme+"://"+g.Addrs()[0].String()+"/orders.v1.Orders/Get")
				}
			})
		})
	}
}

func TestConnectionsThatAreNotSampled(t *testing.T) {
	for _, c := range []struct {
		name, path, header, value string
		trusted, disabled         bool
		want                      string
	}{
		{name: "disabled", disabled: true},
		{name: "status path", path: StatusPath},
		{name: "our probe", header: "User-Agent", value: "Meridian", want: "probe"},
		{name: "probe of a load balancer", header: "User-Agent", value: "ELB-HealthChecker/2.0", trusted: true, want: "probe"},
		{name: "gRPC probe", path: "/grpc.health.v1.Health/Check", want: "probe"},
		{name: "trusted proxy", trusted: true, want: "proxy"},
		{name: "X-Forwarded-For", header: "X-Forwarded-For", value: "192.0.2.1", want: "proxy"},
		{name: "Forwarded", header: "Forwarded", value: "for=192.0.2.1", want: "proxy"},
		{name: "Via", header: "Via", value: "1.1 cache", want: "proxy"},
		{name: "CDN", header: "CF-Connecting-IP", value: "192.0.2.1", want: "proxy"},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := &sampleLog{disabled: c.disabled}
			o := Options{Router: routeFunc(here), Local: instant{body: []byte("a")}, Samples: log}
			if c.trusted {
				o.Trusted = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			}
			req, _ := http.NewRequest(http.MethodGet, "http://"+start(t, o).Addrs()[0].String()+c.path, nil)
			if c.header != "" {
				req.Header.Set(c.header, c.value)
			}
			do(t, h1(t), req)
			if got := log.String(); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// TestRelayIsNotSampled checks that a relayed client is measured only by the gateway
// that it is connected to.
func TestRelayIsNotSampled(t *testing.T) {
	near, far := &sampleLog{}, &sampleLog{}
	p := newRelayPair(t, instant{}, instant{body: []byte("a")}, func(off, on *Options) { off.Samples, on.Samples = near, far })
	wantOneSample(t, near, func() { get(t, h1(t), p.url()) })
	if got := far.String(); !strings.HasPrefix(got, "relay") || strings.Contains(got, "127.") {
		t.Errorf("got %q at the serving gateway, want the relay to be skipped", got)
	}
}

// discardSamples is a sampling.Sink that keeps nothing.
type discardSamples struct{ sampling.Sink }

func (discardSamples) Enabled() bool                    { return true }
func (discardSamples) Record(netip.Addr, time.Duration) {}
func (discardSamples) Skip(sampling.Reason)             {}

// BenchmarkSampling is the worst case for sampling, one request per connection. "sample
// alone" is the work that sampling adds to such a request.
func BenchmarkSampling(b *testing.B) {
	request := []byte("GET /orders/42 HTTP/1.1\r\nHost: api.contoso.com\r\nUser-Agent: bench\r\nAccept: */*\r\nConnection: close\r\n\r\n")
	for name, sink := range map[string]sampling.Sink{"off": nil, "on": discardSamples{}} {
		b.Run(name, func(b *testing.B) {
			g, err := New(Options{Listen: []Listener{{Address: "127.0.0.1:0"}}, Router: routeFunc(here), Local: instant{body: []byte("a")}, Samples: sink})
			if err != nil {
				b.Fatal(err)
			}
			g.Start()
			defer g.Shutdown(b.Context())
			b.ReportAllocs()
			for b.Loop() {
				c, err := net.Dial("tcp", g.Addrs()[0].String())
				if err != nil {
					b.Fatal(err)
				}
				c.Write(request)
				io.Copy(io.Discard, c)
				c.Close()
			}
		})
	}
	b.Run("sample alone", func(b *testing.B) {
		g := &Gateway{conns: clientconn.NewGroup(clientconn.Options{Connections: 1, Samples: discardSamples{}})}
		_, c := acceptedConn(b, g, clientconn.MaxOverhead)
		r, _ := http.ReadRequest(bufio.NewReader(bytes.NewReader(request)))
		x := &exchange{g: g, in: r, conn: c, start: time.Now()}
		b.ReportAllocs()
		for b.Loop() {
			x.start = x.start.Add(sampling.Interval)
			x.sampleRTT()
		}
	})
}
