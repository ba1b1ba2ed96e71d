package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/gateway/mtls"
	"meridian/gateway/servercert"
	"meridian/internal/testing/certtest"
)

// mutualPair is a relayPair whose first gateway serves TLS. Both respond with the name
// in the client's certificate.
type mutualPair struct {
	*relayPair
	ca     *certtest.Cert
	config atomic.Pointer[mtls.Config]
	log    logged
}

func newMutualPair(t *testing.T) *mutualPair {
	t.Helper()
	p := &mutualPair{ca: certtest.NewCA(t, "CA")}
	p.configure(t, mtls.Hosts{"require.example": mtls.Require, "request.example": mtls.Request}, nil)
	local := roundTrip(func(r *http.Request) (*http.Response, error) {
		name := "anonymous"
		if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
			name = r.TLS.PeerCertificates[0].Subject.CommonName
		}
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(name + r.Header.Get(headerClientCert)))}, nil
	})
	files, _ := certFiles(t, t.TempDir(), "require.example", "request.example", "open.example", "direct.example")
	p.relayPair = newRelayPair(t, local, local, func(off, on *Options) {
		off.Listen, off.Certificates = []Listener{{Address: "127.0.0.1:0", TLS: true}, {Address: "127.0.0.1:0"}}, []servercert.Files{files}
		off.MutualTLS, on.MutualTLS, off.AccessLog = p.config.Load, p.config.Load, &p.log
		off.DirectOf = directOfTest
	})
	return p
}

func (p *mutualPair) configure(t *testing.T, hosts mtls.Hosts, crls []byte) {
	t.Helper()
	trust, err := mtls.NewTrust(p.ca.PEM(), crls)
	if err != nil {
		t.Fatal(err)
	}
	p.config.Store(&mtls.Config{Trust: trust, Hosts: hosts})
}

// presenting returns a client configuration that sends c, which may be nil, when it is
// asked for a certificate.
func presenting(server string, c *certtest.Cert) *tls.Config {
	config := trusting(server)
	if c != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(c.TLS()), nil }
	}
	return config
}

// ask sends a request that also claims a forged certificate. It returns the name that
// the gateway saw or the reason of the refusal, and whether the session was resumed.
func (p *mutualPair) ask(t *testing.T, tr *http.Transport, host string) (result string, resumed bool) {
	t.Helper()
	url := "https://" + p.off.Addrs()[0].String()
	if tr.TLSClientConfig == nil {
		url = "http://" + p.off.Addrs()[1].String()
	}
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = host
	req.Header.Set(headerClientCert, base64.StdEncoding.EncodeToString(p.ca.Issue("forged").Leaf().Raw))
	res, text := do(t, &http.Client{Transport: tr}, req)
	if res.StatusCode != http.StatusOK {
		text = fmt.Sprint(res.StatusCode, " ", res.Header.Get(headerReason))
	}
	return text, res.TLS != nil && res.TLS.DidResume
}

func TestClientCertificates(t *testing.T) {
	p := newMutualPair(t)
	alice, stranger := p.ca.Issue("Issuing", certtest.AsCA).Issue("alice"), certtest.NewCA(t, "CA").Issue("stranger")
	for _, route := range []Route{{}, p.away} {
		p.route.set(route)
		for _, c := range []struct {
			server, host string
			cert         *certtest.Cert
			want         string
		}{
			{"require.example", "require.example", alice, "alice"},
			{"require.example", "require.example", nil, "403 client_certificate_missing"},
			{"require.example", "require.example", stranger, "403 client_certificate_invalid"},
			{"request.example", "request.example", stranger, "stranger"},
			{"request.example", "request.example", nil, "anonymous"},
			{"open.example", "open.example", alice, "anonymous"},
			{"open.example", "require.example", alice, "421 misdirected"},
			{"open.example", "request.example", alice, "421 misdirected"},
			{"request.example", "Require.Example.:443", stranger, "403 client_certificate_invalid"},
			{"require.example", "require.example..", nil, "403 client_certificate_missing"},
			{"", "require.example", alice, "403 client_certificate_missing"},
		} {
			for _, http2 := range []bool{false, true} {
				tr := &http.Transport{TLSClientConfig: presenting(c.server, c.cert), ForceAttemptHTTP2: http2}
				if got, _ := p.ask(t, tr, c.host); got != c.want {
					t.Errorf("%s on a connection for %q, HTTP/2 %t, relayed %t: got %q, want %q", c.host, c.server, http2, !route.Action.MayServe(), got, c.want)
				}
				tr.CloseIdleConnections()
			}
		}
		if got, _ := p.ask(t, &http.Transport{DisableKeepAlives: true}, "require.example"); got != "403 client_certificate_missing" {
			t.Errorf("without TLS: got %q, want a refusal", got)
		}
	}
	eventually(t, "the refusal is logged with its cause", func() bool {
		for _, line := range p.log.lines(t) {
			if line["client_subject"] == "CN=stranger" && strings.Contains(fmt.Sprint(line["client_certificate_error"]), "not trusted") {
				return line["client_thumbprint"] == mtls.Thumbprint(stranger.Leaf())
			}
		}
		return false
	})
}

// TestClientCertificateSessions checks that a resumed session keeps its certificate,
// and that neither it nor an open connection escapes a change of the plan.
func TestClientCertificateSessions(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		p := newMutualPair(t)
		alice := p.ca.Issue("alice")
		config := presenting("open.example", alice)
		config.MaxVersion, config.ClientSessionCache = version, tls.NewLRUClientSessionCache(1)
		tr := &http.Transport{TLSClientConfig: config}
		expect := func(step, want string, wantResumed bool) {
			t.Helper()
			if got, resumed := p.ask(t, tr, "open.example"); got != want || resumed != wantResumed {
				t.Errorf("version %x, %s: got %q, resumed %t, want %q, %t", version, step, got, resumed, want, wantResumed)
			}
		}
		expect("not asked", "anonymous", false)
		required := mtls.Hosts{"*": mtls.Require}
		p.configure(t, required, nil)
		expect("old connection", "403 client_certificate_missing", false)
		expect("new connection", "alice", false)
		tr.CloseIdleConnections()
		expect("resumed", "alice", true)
		p.configure(t, required, p.ca.Revoke(time.Now().Add(-time.Minute)))
		expect("expired list", "503 crl_expired", true)
		p.configure(t, required, p.ca.Revoke(time.Now().Add(time.Hour), alice))
		expect("revoked on an open connection", "403 client_certificate_invalid", true)
		expect("revoked and resumed", "403 client_certificate_invalid", true)
	}
}

func TestClientChainLimit(t *testing.T) {
	p := newMutualPair(t)
	large := p.ca.Issue("large", func(c *x509.Certificate) { c.DNSNames = []string{strings.Repeat("a", maxClientChainBytes)} })
	config := presenting("request.example", large)
	config.MaxVersion = tls.VersionTLS12 // so that the client sees the refusal during the handshake
	if c, err := tls.Dial("tcp", p.off.Addrs()[0].String(), config); err == nil {
		c.Close()
		t.Error("got a connection, want a failed handshake")
	}
	valid := base64.StdEncoding.EncodeToString(p.ca.Leaf().Raw)
	for _, values := range [][]string{{"!"}, {"AAAA"}, {valid, valid}, {base64.StdEncoding.EncodeToString(large.Leaf().Raw)}} {
		if _, err := relayedTLSState(http.Header{headerClientCert: values}); err == nil {
			t.Errorf("header %.20q from a peer: got no error", values)
		}
	}
}
