package edge

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"

	"meridian/configs/nodefile"
	"meridian/internal/testing/certtest"
	"meridian/node/nodetest"
)

func TestCheckCertificates(t *testing.T) {
	const profiles = `
profiles: [{name: a, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]
`
	const api = `backends: [{name: b, url: "http://192.0.2.2"}]
apis: [{name: a, path: /, hosts: [www.example.com], backend: b}]
`
	for _, tt := range []struct {
		more, name string
		warnings   int
	}{{"", "*.gtm.test", 0}, {"", "other.test", 1}, {api, "www.example.com", 0}, {api, "*.gtm.test", 1}} {
		file := filepath.Join(t.TempDir(), "tls.pem")
		cert := certtest.SelfSigned(t, x509.Certificate{DNSNames: []string{tt.name}})
		if err := os.WriteFile(file, cert.Bundle(), 0o600); err != nil {
			t.Fatal(err)
		}
		listen := []nodefile.GatewayListener{{TLS: &nodefile.KeyPair{Certificate: file, Key: file}}}
		s := nodetest.Compile(t, nodetest.Header+profiles+tt.more).Service
		got := CheckCertificates("", s, &nodefile.Node{Gateway: &nodefile.Gateway{Listen: listen}})
		if len(got) != tt.warnings {
			t.Errorf("%s for %v: got %v, want %d warnings", tt.name, s.ClientNames, got, tt.warnings)
		}
	}
}
