package gateway

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"meridian/gateway/servercert"
)

func TestRedirectToHTTPS(t *testing.T) {
	files, leaf := certFiles(t, t.TempDir(), "a.example")
	roots := x509.NewCertPool()
	roots.AddCert(leaf)
	proxies := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	forwarded := func(scheme string) http.Header {
		return http.Header{"X-Forwarded-For": {"192.0.2.1"}, "X-Forwarded-Proto": {scheme}}
	}
	for _, c := range []struct {
		name, host, target string // PLAIN and TLS stand for the ports of the listeners
		port               int
		trusted            []netip.Prefix
		header             http.Header
		want               string // empty if the request is served
	}{
		{name: "direct", target: "/a%2Fb/c?x=1&y=%20", want: "https://a.example:TLS/a%2Fb/c?x=1&y=%20"},
		{name: "double slash", target: "//b.example/", want: "https://a.example:TLS//b.example/"},
		{name: "port mapping", host: "a.example", want: "https://a.example/"},
		{name: "IPv6", host: "[2001:db8::1]", want: "https://[2001:db8::1]/"},
		{name: "configured port", port: 9443, want: "https://a.example:9443/"},
		{name: "status path", target: StatusPath},
		{name: "ACME challenge", target: "/.well-known/acme-challenge/aZ0-_"},
		{name: "not a challenge", target: "/.well-known/acme-challenge/..", want: "https://a.example:TLS/.well-known/acme-challenge/.."},
		{name: "proxy received HTTPS", trusted: proxies, header: forwarded("https")},
		{name: "proxy sends only the scheme", trusted: proxies, header: http.Header{"X-Forwarded-Proto": {"https"}}},
		{name: "proxy sends Forwarded", trusted: proxies, header: http.Header{"Forwarded": {"for=192.0.2.1;proto=https"}}},
		{name: "proxy received HTTP", trusted: proxies, header: forwarded("http"), want: "https://a.example/"},
		{name: "untrusted proxy", header: forwarded("https"), want: "https://a.example:TLS/"},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := start(t, Options{
				Listen: []Listener{{Address: "127.0.0.1:0"}, {Address: "127.0.0.1:0", TLS: true}}, Certificates: []servercert.Files{files},
				Router: routeFunc(here), Local: instant{}, Trusted: c.trusted, Redirect: Redirect{Enabled: true, Port: c.port},
				TrustedHeaders: []string{"X-Forwarded-For", "X-Forwarded-Proto", "Forwarded"},
			})
			ports := strings.NewReplacer("PLAIN", strconv.Itoa(portOf(g.Addrs()[0])), "TLS", strconv.Itoa(portOf(g.Addrs()[1])))
			client := h1(t)
			client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
			client.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: roots, ServerName: "a.example"}

			req, _ := http.NewRequest(http.MethodGet, "http://"+g.Addrs()[0].String()+c.target, nil)
			req.Host, req.Header = ports.Replace(cmp.Or(c.host, "a.example:PLAIN")), c.header
			status := http.StatusOK
			if c.want != "" {
				status = http.StatusPermanentRedirect
			}
			if res, _ := do(t, client, req); res.StatusCode != status || res.Header.Get("Location") != ports.Replace(c.want) {
				t.Errorf("got %d to %q, want %d to %q", res.StatusCode, res.Header.Get("Location"), status, ports.Replace(c.want))
			}
			req, _ = http.NewRequest(http.MethodGet, "https://"+g.Addrs()[1].String(), nil)
			req.Host = "a.example"
			if res, _ := do(t, client, req); res.StatusCode != http.StatusOK {
				t.Errorf("over HTTPS: got %d, want 200", res.StatusCode)
			}
		})
	}
}

func TestRelayedRequestsAreNotRedirected(t *testing.T) {
	p := newRelayPair(t, instant{}, instant{body: []byte("backend")}, func(_, on *Options) { on.Redirect.Enabled = true })
	req, _ := http.NewRequest(http.MethodGet, p.url(), nil)
	if res, body := do(t, h1(t), req); res.StatusCode != http.StatusOK || body != "backend" {
		t.Errorf("got %d %q, want the backend's response", res.StatusCode, body)
	}
}
