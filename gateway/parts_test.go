package gateway

import (
	"crypto/tls"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"meridian/gateway/clientconn"
	"meridian/gateway/headers"
	"meridian/gateway/servercert"
	"meridian/gateway/stats"
)

// TestMetrics checks that the metrics pass the linter and match the counters.
func TestMetrics(t *testing.T) {
	reg := prometheus.NewPedanticRegistry()
	p := newRelayPair(t, mirror{}, mirror{}, func(off, _ *Options) { off.Registerer = reg })
	get(t, h1(t), p.url())
	p.route.set(routeFor(noMatch))
	get(t, h1(t), p.url())
	eventually(t, "both are counted", func() bool { return p.off.Counts().Refused[string(ReasonNoMatch)] == 1 })
	problems, err := testutil.GatherAndLint(reg)
	if err != nil || len(problems) > 0 {
		t.Errorf("got %v %v", problems, err)
	}
	want := `
# HELP meridian_gateway_refused_requests_total Number of refused requests, by reason.
# TYPE meridian_gateway_refused_requests_total counter
meridian_gateway_refused_requests_total{reason="no_match"} 1
# HELP meridian_gateway_relayed_requests_total Number of requests relayed to another location, by the location that accepted them.
# TYPE meridian_gateway_relayed_requests_total counter
meridian_gateway_relayed_requests_total{location="b"} 1
# HELP meridian_gateway_late_requests_total Number of requests that arrived while the location or node was disabled.
# TYPE meridian_gateway_late_requests_total counter
meridian_gateway_late_requests_total 2
`
	if err := testutil.GatherAndCompare(reg, strings.NewReader(want), "meridian_gateway_refused_requests_total", "meridian_gateway_relayed_requests_total", "meridian_gateway_late_requests_total"); err != nil {
		t.Error(err)
	}
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "meridian_gateway_request_duration_seconds" && f.GetMetric()[0].GetHistogram().GetSampleSum() < 0 {
			t.Errorf("got a negative sum")
		}
	}
}

// TestCertificates checks that certificates are chosen by name, reloaded when their
// files change, and retained when the files are unreadable.
func TestCertificates(t *testing.T) {
	one, two := t.TempDir(), t.TempDir()
	first, _ := certFiles(t, one, "a.example")
	second, leafTwo := certFiles(t, two, "b.example")
	g := start(t, Options{
		Listen: []Listener{{Address: "127.0.0.1:0", TLS: true}}, Certificates: []servercert.Files{first, second},
		Limits: Limits{Reload: 10 * time.Millisecond}, Router: routeFunc(here), Local: mirror{},
	})
	shown := func(name string) string {
		c, err := tls.Dial("tcp", g.Addrs()[0].String(), &tls.Config{ServerName: name, InsecureSkipVerify: true}) //nolint:gosec // the test compares the certificate itself
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		return c.ConnectionState().PeerCertificates[0].SerialNumber.String()
	}
	if got := shown("b.example"); got != leafTwo.SerialNumber.String() {
		t.Errorf("got serial %s for b.example, want %s", got, leafTwo.SerialNumber)
	}
	old := shown("a.example")
	if shown("unknown.example") != old {
		t.Error("an unknown name does not get the first certificate")
	}
	writeFile(t, first.CertFile, []byte("half a file"))
	eventually(t, "the broken file was read", func() bool { return g.Certificates().States()[0].Error != "" })
	if shown("a.example") != old {
		t.Error("a file that cannot be read replaced the certificate")
	}
	_, leaf := certFiles(t, one, "a.example")
	eventually(t, "the new one is shown", func() bool { return shown("a.example") == leaf.SerialNumber.String() })
	want := servercert.State{File: first.CertFile, Names: "a.example", NotBefore: leaf.NotBefore, NotAfter: leaf.NotAfter}
	if got := g.Certificates().States(); len(got) != 2 || got[0] != want || got[1].File != second.CertFile {
		t.Errorf("got %+v, want %+v first", got, want)
	}
}

// TestOptions checks that invalid options are rejected with the offending value and
// leave nothing bound.
func TestOptions(t *testing.T) {
	good := Options{Listen: []Listener{{Address: "127.0.0.1:0"}}, Local: mirror{}, Router: routeFunc(here)}
	for name, change := range map[string]func(*Options){
		"no local":         func(o *Options) { o.Local = nil },
		"no router":        func(o *Options) { o.Router = nil },
		"no listener":      func(o *Options) { o.Listen = nil },
		"no certificate":   func(o *Options) { o.Listen[0].TLS = true },
		"bad address":      func(o *Options) { o.Listen[0].Address = "127.0.0.1:99999" },
		"missing files":    func(o *Options) { o.Certificates = []servercert.Files{{CertFile: "none", KeyFile: "none"}} },
		"negative limit":   func(o *Options) { o.Limits.Relays = -1 },
		"taken registerer": func(o *Options) { o.Registerer = taken(t) },
	} {
		o := good
		o.Listen = slices.Clone(good.Listen)
		change(&o)
		if g, err := New(o); err == nil {
			_ = g.Shutdown(t.Context())
			t.Errorf("%s: got no error", name)
		}
	}
	g, err := New(good)
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Shutdown(t.Context()); err != nil {
		t.Errorf("shutting down without Start: %v", err)
	}
}

func taken(t *testing.T) prometheus.Registerer {
	t.Helper()
	reg := prometheus.NewRegistry()
	if err := reg.Register(stats.New().Collector(stats.CollectorOptions{})); err != nil {
		t.Fatal(err)
	}
	return reg
}

// FuzzRelayField checks that no header from a peer causes a panic, and that valid ones
// survive a round trip.
func FuzzRelayField(f *testing.F) {
	f.Add(encodeRelayHeader(Arrival{ID: "a", Client: netip.MustParseAddrPort("192.0.2.1:1"), Scheme: "http", Via: "a;b&c=d\"\n\x00é"}))
	f.Add("hops=1&client=[fe80::1%25eth0]:1&id=a&scheme=http&ttl=1")
	f.Add("hops=1&hops=1;id=%zz&ttl=-1")
	f.Fuzz(func(t *testing.T, field string) {
		a, err := parseRelayHeader([]string{field})
		if err != nil {
			return
		}
		again, err := parseRelayHeader([]string{encodeRelayHeader(a)})
		if err != nil {
			if len(encodeRelayHeader(a)) > maxRelayHeader {
				return
			}
			t.Fatalf("%+v is written as %q, which cannot be read: %v", a, encodeRelayHeader(a), err)
		}
		if again != a {
			t.Fatalf("got %+v, want %+v", again, a)
		}
	})
}

// FuzzClientFields checks that for any headers from a client or its proxies, the
// client address is never a trusted one, and the sender's claims are removed.
func FuzzClientFields(f *testing.F) {
	f.Add("api.contoso.com:80", "192.0.2.1", "for=192.0.2.1;proto=https, for=10.0.0.1")
	f.Add("a\"b\\", strings.Repeat("1, ", 2000), `for="[2001:db8::1]:80";host="a,b"`)
	trusted := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	f.Fuzz(func(t *testing.T, host, forwardedFor, forwarded string) {
		for _, h := range []http.Header{{"X-Forwarded-For": {forwardedFor}}, {"Forwarded": {forwarded}}} {
			c := &clientconn.Conn{Client: netip.MustParseAddrPort("10.1.2.3:1"), Trusted: true}
			x := &exchange{
				g: &Gateway{opts: Options{Trusted: trusted}}, conn: c, r: &http.Request{Header: h, Host: host},
				arrival: Arrival{Client: c.Client, Scheme: "http"},
			}
			x.present = headers.Scan(h)
			x.identify()
			if o := x.proxies; len(o.Hops) > 0 &&
				(!headers.IsTrusted(trusted, o.Hops[len(o.Hops)-1]) || len(o.Hops) > headers.MaxForwardedHops) {
				t.Errorf("got client %s by %v", o.Client, o.Hops)
			}
			for _, hop := range x.proxies.Hops {
				if !headers.IsTrusted(trusted, hop) {
					t.Errorf("client %s is behind %s, which is not trusted", x.proxies.Client, hop)
				}
			}
			if len(h["X-Forwarded-For"])+len(h["Forwarded"]) > 0 {
				t.Errorf("claims are left: %v", h)
			}
		}
	})
}
