package pipeline

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"

	"meridian/gateway/backend"
	"meridian/gateway/mtls"
	"meridian/internal/testing/certtest"
)

// mutualBackend starts a server that responds with the name in the client's
// certificate, or redirects to the URL in the parameter "to". With the parameter
// "close", it closes the connection, so that the next one resumes the TLS session.
func mutualBackend(t *testing.T, ca *certtest.Cert, http2 bool) (server *httptest.Server, clients *sync.Map) {
	t.Helper()
	clients = &sync.Map{}
	server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		clients.Store(r.RemoteAddr, true)
		if r.URL.Query().Has("close") {
			w.Header().Set("Connection", "close")
		}
		if to := r.URL.Query().Get("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
		} else if len(r.TLS.PeerCertificates) > 0 {
			fmt.Fprint(w, r.TLS.PeerCertificates[0].Subject.CommonName)
		}
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Issue("server").TLS()}, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: ca.Pool()}
	server.EnableHTTP2 = http2
	server.StartTLS()
	t.Cleanup(server.Close)
	return server, clients
}

// TestBackendCertificates checks that each request reaches the backend with its own
// certificate, although all go to one address.
func TestBackendCertificates(t *testing.T) {
	ca := certtest.NewCA(t, "CA")
	issue := func(name, commonName string) *mtls.Certificate {
		cert, err := mtls.Parse(ca.Issue(commonName).Bundle(), "")
		if err != nil {
			t.Fatal(err)
		}
		cert.Name = name
		return cert
	}
	for _, http2 := range []bool{false, true} {
		server, clients := mutualBackend(t, ca, http2)
		u, _ := url.Parse(server.URL)
		s := newStage(t)
		apply := func(version string) {
			s.config.Deployment.MutualTLS = &mtls.Config{Certificates: []*mtls.Certificate{issue("a", "a"+version), issue("b", "b"+version)}}
			s.config.Backends = backend.Config{
				Backends: []backend.Backend{
					{Name: "plain", URL: u, TLS: backend.TLS{Roots: ca.PEM()}},
					{Name: "own", URL: u, TLS: backend.TLS{Roots: ca.PEM(), ClientCertificate: issue("own", "own"+version)}},
				},
				Pools: []backend.Pool{{Name: "pool", Members: []backend.Member{{Backend: "plain"}}}},
			}
			s.apply()
		}
		presents := func(name string) string {
			return `<policies><inbound><authentication-certificate certificate-id="` + name + `" /></inbound><backend><forward-request follow-redirects="true" /></backend></policies>`
		}
		s.config.APIs = []API{
			{Name: "none", Path: "/none", Backend: "plain"},
			{Name: "own", Path: "/own", Backend: "own"},
			{Name: "a", Path: "/a", Backend: "plain", Program: program(t, presents("a"))},
			{Name: "b", Path: "/b", Backend: "pool", Program: program(t, presents("b"))},
			{Name: "override", Path: "/override", Backend: "own", Program: program(t, presents("b"))},
		}
		round := func(version, query string) {
			t.Helper()
			for path, want := range map[string]string{"/none": "", "/own": "own" + version, "/a": "a" + version, "/b": "b" + version, "/override": "b" + version} {
				if got := s.ask("GET", path+query, ""); got.status != http.StatusOK || got.body != want {
					t.Errorf("HTTP/2 %t, %s: got %d %q, want %q", http2, path+query, got.status, got.body, want)
				}
			}
		}
		apply("1")
		round("1", "")
		round("1", "")
		connections := 0
		for range clients.Range {
			connections++
		}
		if connections != len(s.config.APIs) {
			t.Errorf("HTTP/2 %t: got %d connections, want one for each backend and certificate", http2, connections)
		}
		round("1", "?close")
		round("1", "")
		apply("2")
		round("2", "")
		if got := s.ask("GET", "/a?to=/elsewhere", ""); got.body != "a2" {
			t.Errorf("HTTP/2 %t, after a redirect to the same server: got %d %q, want a2", http2, got.status, got.body)
		}
	}
}
