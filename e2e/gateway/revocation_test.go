//go:build linux

package gateway

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// authorityProxy is a load balancer in front of Pebble. It records requests and can
// answer those for one path with an error page.
type authorityProxy struct {
	*httptest.Server
	mu       sync.Mutex
	broken   string // path prefix that gets a 503
	requests []proxiedRequest
}

// proxiedRequest has the decoded parts of a signed request.
type proxiedRequest struct{ path, header, payload string }

func startAuthorityProxy(t *testing.T, a *authority) *authorityProxy {
	t.Helper()
	target, err := url.Parse(strings.TrimSuffix(a.directory, "/dir"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(a.roots))
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	p := &authorityProxy{}
	p.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		var signed struct{ Protected, Payload string }
		_ = json.Unmarshal(body, &signed) // a GET has no body
		header, _ := base64.RawURLEncoding.DecodeString(signed.Protected)
		payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
		p.mu.Lock()
		p.requests = append(p.requests, proxiedRequest{r.URL.Path, string(header), string(payload)})
		broken := p.broken != "" && strings.HasPrefix(r.URL.Path, p.broken)
		p.mu.Unlock()
		if broken {
			http.Error(w, "<h1>Maintenance</h1>", http.StatusServiceUnavailable)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(p.Close)
	return p
}

// fail makes requests for a path prefix fail. An empty prefix ends the failures.
func (p *authorityProxy) fail(prefix string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.broken = prefix
}

// seen returns the requests whose path contains a text.
func (p *authorityProxy) seen(path string) (out []proxiedRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.requests {
		if strings.Contains(r.path, path) {
			out = append(out, r)
		}
	}
	return out
}

// TestCertificateRecovery: a node with a padded external account key keeps an issued
// certificate and a requested renewal through errors of the authority, and revokes and
// replaces certificates.
func TestCertificateRecovery(t *testing.T) {
	harness.Parallel(t)
	a := startAuthority(t, 90*24*time.Hour, 0)
	proxy := startAuthorityProxy(t, a)
	const service = `
name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}, {name: ns2.gtm.test, addresses: [127.0.0.2]}]
`
	n := harness.NewNode(t, "", fmt.Sprintf(`
node: {name: n1, location: West US 2, roles: [dns, admin], dataDir: state, secretsKeyFile: secrets.key}
dns: {listen: ["127.0.0.1:0"]}
resolver: {servers: [%q]}
admin: {socket: admin.sock}
service: service.yaml
`, harness.ClosedAddress), service)
	harness.WritePrivate(t, n.Path("secrets.key"), harness.RandomHex())
	hosttest.Write(t, n.Dir, "eab.key", "+/+/MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmM=\n",
		"ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw})))
	startNode := func() {
		n.Start(t)
		n.Ready(t)
		a.server.Store(new(n.DNS(t)))
	}
	const host, other = "contoso.gtm.test", "other.gtm.test"
	await := func(host, what string, ok func(api.Certificate) bool) (c api.Certificate) {
		t.Helper()
		hosttest.Eventually(t, issueTime, host+" "+what, func() (bool, string) {
			var err error
			c, err = n.API.Certificate(t.Context(), host)
			return err == nil && ok(c), fmt.Sprintf("%+v, %v", c, err)
		})
		return c
	}
	failed := func(c api.Certificate) bool { return strings.Contains(c.Error, "Maintenance") }
	replaced := func(host, serial string) string {
		t.Helper()
		return await(host, "getting a new certificate", func(c api.Certificate) bool { return c.State == "valid" && c.Serial != serial }).Serial
	}
	certificate := func(code int, want string, args ...string) {
		t.Helper()
		harness.ExitsWith(t, code, want, n.Server(), append([]string{"certificate"}, args...)...)
	}

	// A failed download is resumed without a new order.
	proxy.fail("/certZ/")
	startNode()
	harness.ExitsWith(t, 0, "secret/eab", n.Server(), "secret", "set", "eab", "--file", n.Path("eab.key"))
	hosttest.Write(t, n.Dir, "service.yaml", service+fmt.Sprintf(
		"certificates: {directory: %q, roots: ca.pem, termsAgreed: true, hosts: [%s], externalAccount: {keyId: kid, secret: eab}}\n", proxy.URL+"/dir", other))
	await(host, "failing", failed)
	await(other, "failing", failed)
	certificate(1, "has not obtained", "revoke", host)
	proxy.fail("")
	certificate(0, host, "renew", host)
	certificate(0, other, "renew", other)
	serial, otherSerial := replaced(host, ""), replaced(other, "")
	if got := len(proxy.seen("/order-plz")); got != 2 {
		t.Errorf("got %d orders for two hosts, want 2", got)
	}

	// A requested renewal stays due after a failure. The restart makes the node fetch
	// renewal information again.
	proxy.fail("/order-plz")
	certificate(0, host, "renew", host)
	hosttest.Eventually(t, issueTime, "the third failure being stored", func() (bool, string) { // it is logged after that
		log := n.Log.String()
		return strings.Count(log, `msg="certificate not obtained"`) == 3, hosttest.Tail(log)
	})
	n.Kill()
	asked := len(proxy.seen("renewalInfo"))
	startNode()
	hosttest.Eventually(t, issueTime, "a request for renewal information", func() (bool, string) {
		return len(proxy.seen("renewalInfo")) > asked, ""
	})

	// None of these revokes anything.
	certificate(1, "must be one of unspecified, keyCompromise", "revoke", host, "--reason-code", "stolen")
	certificate(1, "nothing was revoked", "revoke", host, "--serial", otherSerial)
	certificate(0, serial, "revoke", host, "--dry-run")
	if got := proxy.seen("/revoke-cert"); len(got) > 0 {
		t.Errorf("got %v, want no revocation request", got)
	}
	proxy.fail("/revoke-cert")
	certificate(1, "did not confirm", "revoke", host)
	if c := await(host, "failing", failed); c.State != "failing" || c.Renewal.After(time.Now()) {
		t.Errorf("got state %s and a renewal at %v, want failing and still due", c.State, c.Renewal)
	}

	revoke := func(host, wantSigner, wantReason string, flags ...string) {
		t.Helper()
		certificate(0, "until its replacement is issued", append([]string{"revoke", host}, flags...)...)
		all := proxy.seen("/revoke-cert")
		if last := all[len(all)-1]; !strings.Contains(last.header, wantSigner) || !strings.Contains(last.payload, wantReason) {
			t.Errorf("got %+v, want %s and %s", last, wantSigner, wantReason)
		}
	}
	proxy.fail("/order-plz")
	revoke(host, `"kid"`, `"reason":4`, "--reason-code", "superseded", "--serial", serial)
	await(host, "being revoked", func(c api.Certificate) bool { return c.State == "revoked" && failed(c) })
	harness.ExitsWith(t, 1, "still present the revoked certificate", n.Server(), "status")
	proxy.fail("")
	revoke(host, `"kid"`, `"reason":0`) // Pebble answers alreadyRevoked
	revoke(other, `"jwk"`, `"reason":1`, "--reason", "keyCompromise")
	replaced(host, serial)
	replaced(other, otherSerial)
	audit := harness.ExitsWith(t, 0, "revocation=keyCompromise", n.Server(), "audit", "-o", "json")
	if !strings.Contains(audit, "serial number "+otherSerial) {
		t.Errorf("got audit log %s, want the serial number %s", audit, otherSerial)
	}
}
