package configs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/testing/certtest"
)

// TestProbeSettings checks what probes inherit from their backend, and that a probe whose
// secret is missing gets a certificate without a key.
func TestProbeSettings(t *testing.T) {
	ca, dir := certtest.NewCA(t, "ca"), t.TempDir()
	for name, data := range map[string]string{"ca.pem": string(ca.PEM()), "probes.pem": string(ca.PEM()), "service.yaml": head + `
clientCertificates: [{name: gateway, secret: gateway}, {name: prober, secret: prober}, {name: lost, secret: lost}]
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: GRPCS, grpcService: shop.Orders, tls: {caFile: probes.pem, clientCertificate: prober}}
    endpoints: [{name: a, target: a.example.net}]
backends:
  - {name: inherits, url: "https://a.example.net", tls: &tls {caFile: ca.pem, clientCertificate: gateway, serverName: api.internal, validateCertificateName: false}, probe: {protocol: gRPC}}
  - {name: overrides, url: "https://a.example.net", tls: *tls, probe: {expectedBody: ready, tls: {clientCertificate: prober, validateCertificateName: true}}}
  - {name: plaintext, url: "https://a.example.net", tls: *tls, probe: {protocol: GRPC, port: 9090}}
  - {name: missing, url: "http://a.example.net", probe: {protocol: HTTPS, port: 9443, expectedBody: {regex: "^ok"}, tls: {clientCertificate: lost}}}
`} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	bundle, err := configs.LoadBundle(filepath.Join(dir, "service.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	s, err := bundle.Compile(configs.Options{
		Secret:  func(name string) (string, bool) { return string(ca.Issue(name).Bundle()), true },
		Missing: func(name string) bool { return name == "lost" },
	})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, p := range append([]healthprobe.Target{s.Monitors[0].Target}, s.Probes...) {
		if err := p.Validate(); err != nil {
			t.Error(err)
		}
		client := "none"
		if p.Certificate != nil && p.Certificate.PrivateKey == nil {
			client = "unavailable"
		} else if p.Certificate != nil {
			client = p.Certificate.Leaf.Subject.CommonName
		}
		c := &p.Check
		got = append(got, fmt.Sprintf("%s %s:%d %q %q name=%s verify=%d ca=%t client=%s", p.ID, c.Protocol, c.Port, c.Service, c.Body, c.ServerName, c.Verify, p.Roots != "", client))
	}
	want := `shop/a GRPCS:443 "shop.Orders" {"" "" ""} name= verify=0 ca=true client=prober
inherits GRPCS:443 "" {"" "" ""} name=api.internal verify=1 ca=true client=gateway
overrides HTTPS:443 "" {"ready" "" ""} name=api.internal verify=0 ca=true client=prober
plaintext GRPC:9090 "" {"" "" ""} name= verify=0 ca=false client=none
missing HTTPS:9443 "" {"" "^ok" ""} name=a.example.net verify=0 ca=false client=unavailable`
	if got := strings.Join(got, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
