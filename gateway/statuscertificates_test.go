package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"sync/atomic"
	"testing"

	"meridian/gateway/servercert"
	"meridian/internal/network/tlsclient"
)

func TestStatusReportsCertificateVersion(t *testing.T) {
	t.Parallel()
	var balanced atomic.Bool
	files, leaf := certFiles(t, t.TempDir(), "api.contoso.com")
	g := start(t, Options{
		Router: routeFunc(here), Local: backend(t, says("app")), Certificates: []servercert.Files{files},
		Listen: []Listener{{Address: "127.0.0.1:0", TLS: true}}, Balanced: func() (_, _ bool) { return balanced.Load(), false },
	})
	roots := x509.NewCertPool()
	roots.AddCert(leaf)
	tr := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "api.contoso.com"}}
	version := func(path string) string {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+g.Addrs()[0].String()+path, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set(headerProbe, "1")
		res, err := tr.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		return tlsclient.CertificateVersion(res.Header, res.TLS)
	}
	if got, want := version(StatusPath), g.Certificates().Version(); got != want {
		t.Errorf("got version %q, want %q", got, want)
	}
	if got := version(StatusPathShort); got != "" {
		t.Errorf("on a path that APIs can claim: got version %q, want none", got)
	}
	balanced.Store(true)
	if got := version(StatusPath); got != "" {
		t.Errorf("behind a load balancer: got version %q, want none", got)
	}
}
