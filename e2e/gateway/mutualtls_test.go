//go:build linux

package gateway

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/certtest"
	"meridian/internal/testing/hosttest"
)

const mutualPolicy = `<policies><inbound>
  <validate-client-certificate validate-revocation="false"><identities><identity common-name="alice" /></identities></validate-client-certificate>
  <set-header name="X-Caller"><value>@(context.Request.Certificate.Subject)</value></set-header>
  <authentication-certificate certificate-id="gateway" />
</inbound></policies>`

// TestMutualTLS sends requests with curl through gateways to a backend that requires a
// client certificate, both directly and relayed, and rotates that certificate.
func TestMutualTLS(t *testing.T) {
	harness.Parallel(t)
	ca := certtest.NewCA(t, "Test CA")
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s through %s", r.Header.Get("X-Caller"), r.TLS.PeerCertificates[0].Subject.CommonName)
	}))
	app.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Issue("app").TLS()}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ca.Pool()}
	app.StartTLS()
	t.Cleanup(app.Close)
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, Allow: "127.0.0.1/32", Extra: fmt.Sprintf(`
clientCertificates: [{name: gateway, secret: gateway}]
clientAuth: {caFile: ca.pem}
backends: [{name: app, url: %q, tls: {caFile: ca.pem}}]
apis: [{name: app, hosts: [contoso.gtm.test], backend: app, policies: {file: app.xml}}]
`, app.URL)})
	for _, r := range c.Regions {
		for name, data := range map[string][]byte{
			"ca.pem": ca.PEM(), "app.xml": []byte(mutualPolicy), "server.pem": ca.Issue("server").Bundle(),
			"alice.pem": ca.Issue("alice").Bundle(), "bob.pem": ca.Issue("bob").Bundle(), "first.pem": ca.Issue("first").Bundle(), "second.pem": ca.Issue("second").Bundle(),
		} {
			harness.WritePrivate(t, r.Path(name), string(data))
		}
		listen := fmt.Sprintf(`:8080"}, {address: "%s:8443", tls: true, certificate: server.pem, key: server.pem}]`, r.Address)
		harness.WritePrivate(t, r.Path("node.yaml"), strings.Replace(c.NodeFile(r), `:8080"}]`, listen, 1))
		harness.WritePrivate(t, r.Path("service.yaml"), strings.Replace(c.Service(), "monitorConfig: {",
			"monitorConfig: {tls: {validateCertificateChain: false}, ", 1))
		r.Start(t)
	}
	first, second := c.Regions[0], c.Regions[1]
	first.Ready(t)
	second.Ready(t)
	expect := func(want string, flags ...string) {
		t.Helper()
		args := append([]string{"curl", "-sk", "--noproxy", "*", "--resolve", fmt.Sprintf("contoso.gtm.test:8443:%s", second.Address), "https://contoso.gtm.test:8443/"}, flags...)
		hosttest.Eventually(t, harness.ConvergeTime, fmt.Sprint("curl ", flags, " getting ", want), func() (bool, string) {
			got := hosttest.Run(t, args...)
			return strings.Contains(got, want), got
		})
	}
	alice := []string{"--cert", first.Path("alice.pem")}
	expect(`"statusCode":503`, alice...)
	harness.ExitsWith(t, 1, "cannot load the certificate", first.Server(), "secret", "set", "gateway", "--file",
		first.Path("app.xml"))
	harness.ExitsWith(t, 0, "secret/gateway", first.Server(), "secret", "set", "gateway", "--file",
		first.Path("first.pem"))
	expect("CN=alice through first", alice...)
	hosttest.Run(t, "openssl", "pkcs12", "-export", "-passout", "pass:", "-in", first.Path("second.pem"), "-out",
		first.Path("second.pfx"))
	harness.ExitsWith(t, 0, "secret/gateway", first.Server(), "secret", "set", "gateway", "--file",
		first.Path("second.pfx"))
	for _, relayed := range []bool{false, true} {
		if relayed {
			c.Settled(t, c.Regions...)
			first.MustSetDisabled(t, second.ID, true)
			harness.AwaitDisabled(t, harness.ConvergeTime, second.ID, true, c.Regions...)
		}
		for _, flags := range [][]string{{"--http1.1"}, {"--http2"}, {"--tls-max", "1.2"}} {
			expect("CN=alice through second", append(flags, alice...)...)
			expect("Invalid client certificate", append(flags, "--cert", first.Path("bob.pem"))...)
			expect("Client certificate missing", flags...)
		}
	}
	harness.ExitsWith(t, 0, "client certificate: gateway (CN=first", first.Server(), "policy", "test",
		first.Path("app.xml"),
		"--client-certificate", first.Path("alice.pem"), "--client-ca", first.Path("ca.pem"), "--certificate", "gateway="+first.Path("first.pem"))
	key, err := os.ReadFile(first.Path("first.pem"))
	if err != nil {
		t.Fatal(err)
	}
	_, encoded, _ := strings.Cut(string(key), "PRIVATE KEY-----\n")
	forEachOutput(t, first.Node, func(where string, data []byte) {
		if strings.Contains(string(data), encoded[:64]) {
			t.Errorf("%s contains the private key", where)
		}
	})
}
