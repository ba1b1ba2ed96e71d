//go:debug x509usefallbackroots=1
package policy_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"meridian/gateway/policy"
	"meridian/gateway/policy/eventlog"
)

// TestMain replaces the system's CAs, so that the test servers can have any name.
func TestMain(m *testing.M) {
	roots := x509.NewCertPool()
	roots.AddCert(issue(rootName).Leaf)
	x509.SetFallbackRoots(roots)
	// The first use still parses the system's CAs. With the race detector on a busy machine, that
	// takes longer than the connect timeout, so it must not happen during a handshake.
	if _, err := x509.SystemCertPool(); err != nil {
		panic(err)
	}
	m.Run()
}

const rootName = "root.test"

// issue returns a certificate that is signed by the one for rootName.
func issue(name string) *tls.Certificate {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IsCA: name == rootName, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}, &x509.Certificate{Subject: pkix.Name{CommonName: rootName}}, key.Public(), key)
	if err != nil {
		panic(err)
	}
	leaf, _ := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

func serverCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return issue(hello.ServerName), nil
}

// servers plays every host of a case on loopback, and records the requests.
type servers struct {
	plain, secure *httptest.Server
	options       policy.TestOptions
	predicted     []policy.TestMessage // external requests
	external      chan policy.TestMessage

	mu     sync.Mutex
	events []string
	sent   []policy.TestMessage
}

func startServers(t *testing.T, o policy.TestOptions, predicted *policy.TestResult) *servers {
	s := &servers{options: o, predicted: predicted.External, external: make(chan policy.TestMessage, 100)}
	s.plain, s.secure = httptest.NewServer(s), httptest.NewUnstartedServer(s)
	s.secure.TLS = &tls.Config{
		ClientAuth:     tls.RequestClientCert,
		GetCertificate: serverCertificate,
	}
	s.secure.StartTLS()
	t.Cleanup(s.plain.Close)
	t.Cleanup(s.secure.Close)
	return s
}

func (s *servers) Addresses(_ context.Context, _ string) ([]netip.Addr, error) {
	return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
}

func (*servers) Refresh(string) <-chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}

// nextOutcome requires s.mu.
func (s *servers) nextOutcome() string {
	if all := s.options.Answers; len(all) > 0 {
		return all[min(len(s.sent), len(all)-1)]
	}
	return "200"
}

// dial connects to one of the two listeners, whatever the address.
func (s *servers) dial(ctx context.Context, network string, a netip.AddrPort) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nextOutcome() == "refused" {
		s.sent = append(s.sent, policy.TestMessage{Status: "refused"})
		return nil, syscall.ECONNREFUSED
	}
	server := s.plain
	if a.Port() == 443 || a.Port() == 8443 {
		server = s.secure
	}
	return (&net.Dialer{}).DialContext(ctx, network, server.Listener.Addr().String())
}

func (s *servers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	m := policy.TestMessage{Method: r.Method, URL: "http://" + r.Host + r.RequestURI, Header: r.Header.Clone(), Body: string(body)}
	if r.TLS != nil {
		m.URL = "https://" + r.Host + r.RequestURI
		if chain := r.TLS.PeerCertificates; len(chain) > 0 {
			m.Certificate = chain[0].Subject.CommonName
		}
	}
	if slices.ContainsFunc(s.predicted, func(p policy.TestMessage) bool { return p.URL == m.URL }) {
		s.serveExternal(w, m)
		return
	}
	s.mu.Lock()
	m.Status = s.nextOutcome()
	s.sent = append(s.sent, m)
	s.mu.Unlock()
	if m.Status == "timeout" {
		<-r.Context().Done()
		return
	}
	status, _ := strconv.Atoi(m.Status)
	w.WriteHeader(status)
}

func (s *servers) received() []policy.TestMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.sent)
}

func (s *servers) serveExternal(w http.ResponseWriter, m policy.TestMessage) {
	m.Status = "200"
	s.external <- m
	body := "{}"
	if i := slices.IndexFunc(s.options.External, func(r policy.SimulatedResponse) bool { return strings.HasPrefix(m.URL, r.URL) }); i >= 0 {
		body = s.options.External[i].Body
	}
	_, _ = io.WriteString(w, body)
}

// awaitExternal waits for at least n requests, because one-way requests can arrive late.
func (s *servers) awaitExternal(n int) (requests []policy.TestMessage) {
	for len(requests) < n || len(s.external) > 0 {
		select {
		case m := <-s.external:
			requests = append(requests, m)
		case <-time.After(30 * time.Second):
			return requests
		}
	}
	return requests
}

func (s *servers) logEvent(e eventlog.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, e.Message)
}

func (s *servers) loggedEvents() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.events)
}
