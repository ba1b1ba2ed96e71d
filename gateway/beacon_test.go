package gateway

import (
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"meridian/gateway/servercert"
	"meridian/gateway/stats"
)

// fakeBeacon has a script that describes the visitor.
type fakeBeacon struct{ disabled atomic.Bool }

func (b *fakeBeacon) Enabled() bool { return !b.disabled.Load() }

func (b *fakeBeacon) Script(v Visitor) []byte {
	return fmt.Appendf(nil, "%s direct=%v certificate=%v", v.Client, v.Direct, v.HasCertificate("a.example"))
}

func TestBeaconScript(t *testing.T) {
	files, _ := certFiles(t, t.TempDir(), "a.example")
	for _, c := range []struct {
		name         string
		o            Options
		forwardedFor string
		want         string
	}{
		{"direct", Options{Certificates: []servercert.Files{files}}, "", "127.0.0.1 direct=true certificate=true"},
		{"unknown proxy", Options{}, "192.0.2.1", "127.0.0.1 direct=false certificate=false"},
		{"trusted proxy", Options{Trusted: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}, "192.0.2.1", "192.0.2.1 direct=false certificate=false"},
	} {
		c.o.Router, c.o.Local, c.o.Beacon = routeFunc(here), instant{}, &fakeBeacon{}
		req, _ := http.NewRequest(http.MethodGet, "http://"+start(t, c.o).Addrs()[0].String()+BeaconScriptPath+"?v=1", nil)
		if c.forwardedFor != "" {
			req.Header.Set("X-Forwarded-For", c.forwardedFor)
		}
		res, body := do(t, h1(t), req)
		if body != c.want {
			t.Errorf("%s: got %q, want %q", c.name, body, c.want)
		}
		if h := res.Header; !strings.Contains(h.Get("Cache-Control"), "no-store") || !strings.HasPrefix(h.Get("Content-Type"), "text/javascript") {
			t.Errorf("%s: got headers %v, want a script that is not cached", c.name, h)
		}
	}
}

// TestBeaconIsNotTraffic checks that a disabled location serves the beacon without
// counting it as traffic.
func TestBeaconIsNotTraffic(t *testing.T) {
	beacon := &fakeBeacon{}
	p := newRelayPair(t, instant{}, instant{body: []byte("backend")}, func(off, _ *Options) { off.Beacon = beacon })
	p.off.Apply(State{Off: true, Since: p.away.OffSince})
	for _, c := range []struct {
		method, path string
		want         int
	}{
		{http.MethodGet, BeaconScriptPath, http.StatusOK},
		{http.MethodGet, BeaconPingPath, http.StatusNoContent},
		{http.MethodPost, BeaconPingPath, http.StatusMethodNotAllowed},
	} {
		req, _ := http.NewRequest(c.method, p.url()+c.path, nil)
		if res, _ := do(t, h1(t), req); res.StatusCode != c.want {
			t.Errorf("%s %s: got %d, want %d", c.method, c.path, res.StatusCode, c.want)
		}
	}
	eventually(t, "three beacon requests", func() bool { return p.off.Counts().Outcomes[stats.OutcomeBeacon].Requests == 3 })
	if c := p.off.Counts(); c.LateTotal != 0 || !c.ServedWhileOff.IsZero() || len(c.RelayedTo) != 0 {
		t.Errorf("got %d late requests, served at %v, relayed %v; want none", c.LateTotal, c.ServedWhileOff, c.RelayedTo)
	}

	beacon.disabled.Store(true)
	for _, path := range []string{BeaconScriptPath, BeaconPingPath} {
		if _, body := get(t, h1(t), p.url()+path); body != "backend" {
			t.Errorf("%s with the beacon disabled: got %q, want the backend's response", path, body)
		}
	}
}

func TestPingClosesConnection(t *testing.T) {
	g := start(t, Options{Router: routeFunc(here), Local: instant{}, Beacon: &fakeBeacon{}})
	for name, client := range map[string]*http.Client{"HTTP/1.1": h1(t), "HTTP/2": h2c(t)} {
		for i := range 3 {
			var reused atomic.Bool
			ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { reused.Store(c.Reused) }})
			req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+g.Addrs()[0].String()+BeaconPingPath, nil)
			if res, _ := do(t, client, req); res.Header.Get("Access-Control-Allow-Origin") != "*" || reused.Load() {
				t.Errorf("%s, ping %d: got headers %v, connection reused %v", name, i, res.Header, reused.Load())
			}
			eventually(t, "the connection is closed", func() bool { return g.Counts().Connections == 0 })
		}
	}
}
