package hosttest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"testing"
	"time"

	"meridian/internal/testing/certtest"
)

// ACMEHost is the host of the default ACME directory.
const ACMEHost = "acme-v02.api.letsencrypt.org"

// StartACME runs Pebble at the URL of the default ACME directory, whose host must resolve to
// address. Pebble validates challenges through the resolver at the given IP address, and rejects
// orders for the refused names. The result has the PEM-encoded roots of the directory's own
// certificate and of those that it issues.
func (n Namespace) StartACME(t *testing.T, address, resolver string, refused ...string) (roots []byte) {
	t.Helper()
	dir := Folder(t)
	ca := certtest.NewCA(t, "system root")
	cert := ca.Issue(ACMEHost, func(c *x509.Certificate) { c.DNSNames = []string{ACMEHost} })
	blocklist, _ := json.Marshal(refused) // strings always encode
	Write(t, dir, "pebble.pem", string(cert.Bundle()), "pebble.json", fmt.Sprintf(`{"pebble": {
		"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000",
		"certificate": %[1]q, "privateKey": %[1]q, "keyAlgorithm": "ecdsa", "retryAfter": {"authz": 1, "order": 1},
		"domainBlocklist": %[2]s,
		"profiles": {"default": {"description": "90 days", "validityPeriod": 7776000}}}}`, dir+"/pebble.pem", blocklist))
	pebble := n.Command("pebble", "-config", dir+"/pebble.json", "-dnsserver", net.JoinHostPort(resolver, "53"))
	Start(t, []string{"PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_VA_NOSLEEP=1"}, pebble...).Says(t, CommandTime, "Listening on")

	transport := &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: ca.Pool()},
		DialContext: func(ctx context.Context, _, to string) (net.Conn, error) {
			return n.DialFrom(ctx, &net.TCPAddr{}, to)
		},
	}
	// Pebble's directory has a fixed path, which differs from the default URL's.
	proxy := &http.Server{Handler: &httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "https", "127.0.0.1:14000"
		if r.In.URL.Path == "/directory" {
			r.Out.URL.Path = "/dir"
		}
	}}}
	var listener net.Listener
	var err error
	n.Inside(t, func() {
		config := &tls.Config{Certificates: []tls.Certificate{cert.TLS()}}
		listener, err = tls.Listen("tcp", net.JoinHostPort(address, "443"), config)
	})
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = proxy.Serve(listener) }() // returns when the proxy is closed
	t.Cleanup(func() { _ = proxy.Close() })

	var issuer []byte
	Eventually(t, CommandTime, "fetching Pebble's root", func() (bool, string) {
		response, err := (&http.Client{Transport: transport, Timeout: 5 * time.Second}).Get("https://127.0.0.1:15000/roots/0")
		if err == nil {
			defer response.Body.Close()
			issuer, err = io.ReadAll(response.Body)
		}
		return err == nil, fmt.Sprint(err)
	})
	return append(ca.PEM(), issuer...)
}
