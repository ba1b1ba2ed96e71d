package healthprobe

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"meridian/internal/network/tlsclient"
	"meridian/internal/testing/certtest"
)

// hostServer is a gateway with a certificate for each of the hosts a, b and c.
type hostServer struct {
	*httptest.Server
	ca      *certtest.Cert
	prober  *SharingProber
	targets []Target

	mu         sync.Mutex
	certs      map[string]*tls.Certificate
	version    string
	handshakes int
	header     func(http.Header, *tls.ConnectionState, string)
}

func newHostServer(t *testing.T) *hostServer {
	t.Helper()
	s := &hostServer{ca: certtest.NewCA(t, "ca"), certs: map[string]*tls.Certificate{}, header: tlsclient.SetCertificateVersion}
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.header(w.Header(), r.TLS, s.version)
	}))
	s.TLS = &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.handshakes++
		return s.certs[hello.ServerName], nil
	}}
	s.StartTLS()
	t.Cleanup(s.Close)
	at := netip.MustParseAddrPort(s.Listener.Addr().String())
	for _, host := range []string{"a", "b", "c"} {
		s.present(host, host)
		check := Check{Protocol: HTTPS, Port: at.Port(), Path: "/", Host: host, Interval: time.Minute, Timeout: time.Minute}
		s.targets = append(s.targets, Target{ID: TargetID(host), Addr: at.Addr(), Check: check, AnyHost: true})
	}
	Share(s.targets)
	s.prober = &SharingProber{NetProber: NewNetProber(ProberOptions{Roots: s.ca.Pool()})}
	return s
}

// present gives a host a certificate for a name.
func (s *hostServer) present(host, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.certs[host] = new(s.ca.Issue(name, func(c *x509.Certificate) { c.DNSNames = []string{name} }).TLS())
	s.version += "+"
}

// round probes each host once, and checks the number of handshakes and the results.
func (s *hostServer) round(t *testing.T, handshakes int, want ...Reason) {
	t.Helper()
	clear(s.prober.recent)
	var got []Reason
	for _, target := range s.targets {
		r := s.prober.Probe(t.Context(), target)
		if got = append(got, r.Reason); r.OK() && r.certificates[0].VerifyHostname(target.Check.Host) != nil {
			t.Errorf("%s: got the certificate of %v", target.ID, r.certificates[0].DNSNames)
		}
		for _, probe := range s.prober.recent {
			probe.until = time.Now().Add(time.Hour) // however slow the machine is
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(got, want) || s.handshakes != handshakes {
		t.Errorf("got %v after %d handshakes, want %v after %d", got, s.handshakes, want, handshakes)
	}
	s.handshakes = 0
}

func TestHostsShareAProbe(t *testing.T) {
	const ok, mismatch = ReasonOK, ReasonTLSNameMismatch
	for name, then := range map[string]func(*testing.T, *hostServer){
		"a bad certificate for the first host": func(t *testing.T, s *hostServer) {
			s.present("a", "other")
			s.round(t, 3, mismatch, ok, ok)
		},
		"a bad certificate for another host": func(t *testing.T, s *hostServer) {
			s.present("c", "other")
			s.round(t, 3, ok, ok, mismatch)
			s.round(t, 3, ok, ok, mismatch)
			s.round(t, 2, ok, ok, mismatch)
			s.present("c", "c")
			s.round(t, 3, ok, ok, ok)
		},
		"no new connections": func(t *testing.T, s *hostServer) {
			s.Listener.Close()
			s.round(t, 0, ReasonRefused, ReasonRefused, ReasonRefused)
		},
		"a server without versions": func(t *testing.T, s *hostServer) {
			s.mu.Lock()
			s.header = func(http.Header, *tls.ConnectionState, string) {}
			s.mu.Unlock()
			for range 3 {
				s.round(t, 3, ok, ok, ok)
			}
		},
		"a proxy that passes on the header of another connection": func(t *testing.T, s *hostServer) {
			var first *tls.ConnectionState
			s.mu.Lock()
			s.header = func(h http.Header, conn *tls.ConnectionState, version string) {
				if first != nil {
					tlsclient.SetCertificateVersion(h, first, version)
				}
				first = conn
			}
			s.mu.Unlock()
			for range 3 {
				s.round(t, 3, ok, ok, ok)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHostServer(t)
			for _, handshakes := range []int{3, 3, 1, 1} {
				s.round(t, handshakes, ok, ok, ok)
			}
			then(t, s)
		})
	}
}

func TestHostCheckExpires(t *testing.T) {
	now := time.Now()
	c := hostCheck{version: "1", seen: now, probed: now, chain: []*x509.Certificate{{NotAfter: now.Add(time.Hour)}}}
	if !c.validAt(now.Add(time.Minute)) || c.validAt(now.Add(recheckHost)) {
		t.Errorf("want the check to be valid for %v", recheckHost)
	}
	if c.chain = append(c.chain, &x509.Certificate{NotAfter: now}); c.validAt(now.Add(time.Minute)) {
		t.Error("got a valid check with an expired intermediate certificate")
	}
}
