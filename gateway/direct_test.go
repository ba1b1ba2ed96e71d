package gateway

import (
	"fmt"
	"net/http"
	"net/netip"
	"testing"

	"meridian/gateway/disposition"
)

// directOfTest makes "direct.example" a direct name for "require.example".
func directOfTest(host string) (Direct, bool) {
	return Direct{Host: "require.example"}, host == "direct.example"
}

func TestDirectNameKeepsClientCertificates(t *testing.T) {
	p := newMutualPair(t)
	p.route.set(routeFor(disposition.Direct))
	for want, tr := range map[string]*http.Transport{
		"alice":                          {TLSClientConfig: presenting("direct.example", p.ca.Issue("alice"))},
		"403 client_certificate_missing": {TLSClientConfig: presenting("direct.example", nil)},
		"421 misdirected":                {TLSClientConfig: presenting("open.example", nil)},
	} {
		tr.DisableKeepAlives = true
		if got, _ := p.ask(t, tr, "direct.example"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDirectRequests(t *testing.T) {
	showHost := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Seen", r.Header.Get("X-Forwarded-Host"))
	})
	for name, tt := range map[string]struct {
		method, upgrade string
		activity        disposition.Facts
		redirect        bool
		want            string
	}{
		"read at a standby":      {"GET", "", standbyFacts, false, "200 require.example:81"},
		"write at a standby":     {"POST", "", standbyFacts, false, "403 direct_standby"},
		"write during a switch":  {"DELETE", "", switchingFacts, false, "403 direct_standby"},
		"WebSocket at a standby": {"GET", "websocket", standbyFacts, false, "403 direct_standby"},
		"write where active":     {"POST", "", disposition.Active, false, "200 require.example:81"},
		"redirect":               {"GET", "", disposition.Active, true, "308 https://direct.example/"},
	} {
		activity := &scriptedActivity{script: []disposition.Facts{tt.activity}, peer: "other"}
		g := start(t, Options{
			Router: routeFunc(func(string, netip.Addr) Route { return routeFor(disposition.Direct) }),
			Local:  backend(t, showHost), DirectOf: directOfTest, Redirect: Redirect{Enabled: tt.redirect},
			ActivityOf: func(host string) Activity {
				if host == "direct.example" {
					return nil
				}
				return activity
			},
		})
		req, _ := http.NewRequestWithContext(t.Context(), tt.method, "http://"+g.Addrs()[0].String(), http.NoBody)
		if req.Host = "direct.example:81"; tt.upgrade != "" {
			req.Header = http.Header{"Upgrade": {tt.upgrade}, "Connection": {"Upgrade"}}
		}
		client := h1(t)
		client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
		res, _ := do(t, client, req)
		h := res.Header
		if got := fmt.Sprint(res.StatusCode, " ", h.Get("Seen"), h.Get(headerReason), h.Get("Location")); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
