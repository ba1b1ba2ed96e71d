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

func TestOptionalCertificates(t *testing.T) {
	const rest = `  - {name: dns-only, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.9}]}
hostnames: [{name: shop.de, dns: zone, profile: dns-only}]
certificates: {hosts: [contoso-westus-01.direct.gtm.example.com]}
`
	for profiles, want := range map[string]string{
		"pay *.apps pay.shop.de. _x": "pay *.apps pay.shop.de",
		"a b c d e f g h i j k":      "*",
	} {
		c := mustCompile(t, withProfiles(strings.Fields(profiles)...)+rest).Certificates
		got := strings.ReplaceAll(strings.Join(c.Hosts, " "), ".gtm.example.com", "")
		if want = "contoso contoso-westus-01.direct *.direct " + want; got != want || len(c.Optional) != len(c.Hosts)-2 {
			t.Errorf("got %q with %v optional, want %q with all but two optional", got, c.Optional, want)
		}
	}
}
