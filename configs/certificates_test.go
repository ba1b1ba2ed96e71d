package configs_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestCertificateHosts: every name that gateways answer for over TLS gets a certificate,
// each once, but those that a wildcard covers; a public authority is not asked for names
// that it cannot certify, and a warning says so.
func TestCertificateHosts(t *testing.T) {
	const plan = `
hostnames: [{name: www.shop.de, dns: cname}]
apis:
  - {name: a, path: /a, hosts: [api.shop.de, WWW.shop.de, db.internal]}
  - {name: b, path: /b, hosts: ["*.eu.shop.de"]}
backends: [{name: db, url: "tcp://192.0.2.1:5432"}]
listeners:
  - {name: db, port: 5432, tls: terminate, routes: [{serverNames: [db.shop.de], backend: db}]}
  - {name: raw, port: 5433, tls: passthrough, routes: [{serverNames: [raw.shop.de], backend: db}]}
`
	for _, c := range []struct{ name, text, want, warning string }{
		{"no certificates", "", "", ""},
		{
			"public", "certificates: {hosts: [x.eu.shop.de, y.x.eu.shop.de]}\n",
			"contoso.gtm.example.com www.shop.de api.shop.de *.eu.shop.de db.shop.de y.x.eu.shop.de", "no certificate is ordered for db.internal",
		},
		{
			"beacon", "certificates: {hosts: ['*.shop.de']}\ngeo: {beacon: true}\n",
			"contoso.gtm.example.com *.regional.gtm.example.com *.eu.shop.de *.shop.de", "no certificate is ordered for db.internal",
		},
		{
			"a wildcard for all", "certificates: {hosts: ['*.shop.de']}\n",
			"contoso.gtm.example.com *.eu.shop.de *.shop.de", "no certificate is ordered for db.internal",
		},
	} {
		s := mustCompile(t, head+steered+plan+c.text)
		got := ""
		if s.Certificates != nil {
			got = strings.Join(s.Certificates.Hosts, " ")
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
		warned := ""
		for _, w := range s.Warnings {
			if w.Path == "certificates" {
				warned = w.Message
			}
		}
		if !strings.HasPrefix(warned, c.warning) || c.warning == "" && warned != "" {
			t.Errorf("%s: got the warning %q, want %q", c.name, warned, c.warning)
		}
	}
}
