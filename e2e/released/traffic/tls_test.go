//go:build linux

package traffic

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/certtest"
)

const tlsAddress = "127.0.1.1:8443"

// writeCertificates creates the files for TLS, and the configurations of the clients by name.
func (s *site) writeCertificates(t *testing.T) {
	ca := certtest.NewCA(t, "ca")
	server := ca.Issue("server", func(c *x509.Certificate) { c.DNSNames = []string{defaultHost} })
	revoked := ca.Issue("revoked")
	for name, data := range map[string][]byte{
		"ca.pem":      ca.PEM(),
		"server.pem":  server.PEM(),
		"server.key":  server.KeyPEM(),
		"current.crl": ca.Revoke(time.Now().Add(365*24*time.Hour), revoked),
		"expired.crl": ca.Revoke(time.Now().Add(-time.Minute), revoked),
	} {
		writeFile(t, filepath.Join(s.dir, name), data, 0o600)
	}
	s.tlsClients = map[string]*tls.Config{"anonymous": {RootCAs: ca.Pool(), ServerName: defaultHost}}
	for name, cert := range map[string]*certtest.Cert{
		"trusted": ca.Issue("trusted"), "revoked": revoked, "stranger": certtest.NewCA(t, "ca").Issue("stranger"),
	} {
		s.tlsClients[name] = s.tlsClients["anonymous"].Clone()
		s.tlsClients[name].Certificates = []tls.Certificate{cert.TLS()}
	}
}

// exchangeHTTP2 sends an HTTP/1.1 message as HTTP/2 over TLS, and returns what the client received.
func (s *site) exchangeHTTP2(t *testing.T, r request, message string) string {
	config, ok := s.tlsClients[r.http2Client]
	if !ok {
		t.Fatalf("http2 %q: must be anonymous, trusted, revoked or stranger", r.http2Client)
	}
	outgoing, err := http.ReadRequest(bufio.NewReader(strings.NewReader(message)))
	must(t, err)
	outgoing.URL.Scheme, outgoing.URL.Host = "https", tlsAddress
	outgoing.Header.Set("User-Agent", "test")
	transport := &http.Transport{
		TLSClientConfig: config.Clone(), Protocols: new(http.Protocols), DisableCompression: true,
		DialContext: func(_ context.Context, network, to string) (net.Conn, error) { return s.dial(t, network, to) },
	}
	transport.Protocols.SetHTTP2(true)
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(outgoing)
	if err != nil {
		t.Fatalf("%s: %v", r.name, err)
	}
	defer response.Body.Close()
	return s.readBody(r, response, response.Body)
}
