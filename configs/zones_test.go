package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
)

const steered = `profiles: [{name: contoso, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]
`

// recordsOf lists the records of a zone as "name type".
func recordsOf(z *dnsconfig.Zone) []string {
	var out []string
	for _, r := range z.Records {
		out = append(out, r.Name.String()+" "+dnswire.TypeName(r.Type))
	}
	return out
}

// TestRecordsBesideASteeredDomain: each zone has the records at and below its
// name.
func TestRecordsBesideASteeredDomain(t *testing.T) {
	s := mustCompile(t, head+steered+`
hostnames: [{name: shop.example, dns: zone}, {name: eu.shop.example, dns: zone}]
records: |
  mail A 192.0.2.25
  shop.example. MX 10 mail.gtm.example.com.
  www.shop.example. CNAME shop.example.
  _acme-challenge.eu.shop.example. TXT "token"
  $ORIGIN eu.shop.example.
  @ TXT "v=spf1 -all"
`)
	want := [][]string{
		{"mail.gtm.example.com. A"},
		{"shop.example. MX", "www.shop.example. CNAME"},
		{"_acme-challenge.eu.shop.example. TXT", "eu.shop.example. TXT"},
	}
	var got [][]string
	for i := range s.Zones {
		got = append(got, recordsOf(&s.Zones[i]))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("records by zone (-want +got):\n%s", diff)
	}
}

// TestProfileAtTheApex: @ is the zone's own name, with records beside it.
func TestProfileAtTheApex(t *testing.T) {
	s := mustCompile(t, head+`
records: |
  @ MX 10 mail.example.net.
profiles: [{name: "@", trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]
`)
	at, _ := profileNamed(t, s, "@")
	if id, ok := s.Zones[0].Profiles["gtm.example.com."]; !ok || int(id) != at {
		t.Errorf("got profile %d, %v at the apex, want %d", id, ok, at)
	}
}

func TestSOA(t *testing.T) {
	const hostnames = "hostnames: [{name: shop.example, dns: zone}]\n"
	tests := []struct {
		name, text string
		want       []dnswire.SOA
	}{
		{"none", "", []dnswire.SOA{{}, {}}},
		{
			"for all zones", "soa: {contact: dns.team@example.com, refresh: 7200, retry: 15m, expire: 4w, minimum: 60}\n",
			[]dnswire.SOA{
				{Contact: `dns\.team.example.com.`, Refresh: 7200, Retry: 900, Expire: 2419200, Minimum: 60},
				{Contact: `dns\.team.example.com.`, Refresh: 7200, Retry: 900, Expire: 2419200, Minimum: 60},
			},
		},
		{
			"as zone files have it", "soa: {contact: dns\\.team.example.com.}\n",
			[]dnswire.SOA{{Contact: `dns\.team.example.com.`}, {Contact: `dns\.team.example.com.`}},
		},
		{
			"from a zone file, for its zone", "records: |\n  @ IN SOA ns1 admin 2026122101 7200 900 2419200 60\n",
			[]dnswire.SOA{{Contact: "admin.gtm.example.com.", Refresh: 7200, Retry: 900, Expire: 2419200, Minimum: 60}, {}},
		},
		{
			"from an old zone file, whose MINIMUM is a TTL", "records: |\n  @ IN SOA ns1 admin 1 7200 900 2419200 604800\n",
			[]dnswire.SOA{{Contact: "admin.gtm.example.com.", Refresh: 7200, Retry: 900, Expire: 2419200, Minimum: 86400}, {}},
		},
		{
			"the document goes first", "soa: {refresh: 2h}\nrecords: |\n  shop.example. IN SOA ns1 admin 1 3600 900 2419200 60\n",
			[]dnswire.SOA{{Refresh: 7200}, {Contact: "admin.gtm.example.com.", Refresh: 7200, Retry: 900, Expire: 2419200, Minimum: 60}},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var got []dnswire.SOA
			for _, z := range mustCompile(t, head+steered+hostnames+tt.text).Zones {
				got = append(got, z.SOA)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("SOA by zone (-want +got):\n%s", diff)
			}
		})
	}
}

// TestNamesThatAreNotAnswered: documents that are right, but hardly meant so.
func TestNamesThatAreNotAnswered(t *testing.T) {
	one := func(profile string) string { return "profiles: [{trafficRoutingMethod: Priority, " + profile + "}]\n" }
	tests := []struct{ name, text, want string }{
		{"a wildcard alone", "records: |\n  *.apps A 192.0.2.1\n", ""},
		{
			"a name between", "records: |\n  *.apps A 192.0.2.1\n  _acme-challenge.shop.apps TXT x\n",
			"6:3: warning: records: shop.apps.gtm.example.com. exists as a parent of _acme-challenge.shop.apps.gtm.example.com., so the wildcard *.apps.gtm.example.com. does not match it",
		},
		{
			"a name with other data", "records: |\n  *.apps A 192.0.2.1\n  shop.apps TXT x\n",
			"6:3: warning: records: shop.apps.gtm.example.com. has other records, so the wildcard",
		},
		{"a name with an address", "records: |\n  *.apps A 192.0.2.1\n  shop.apps A 192.0.2.2\n  _x.shop.apps TXT x\n", ""},
		{"a name that is no host", "records: |\n  *.apps A 192.0.2.1\n  _x._tcp.apps TXT x\n", ""},
		{"wildcards for mail", "records: |\n  *.apps MX 1 mail.example.net.\n  shop.apps TXT x\n", ""},
		{
			"a profile below", "records: |\n  * A 192.0.2.1\n" + one("name: eu.shop, endpoints: [{name: a, target: 192.0.2.1}]"),
			"6:51: warning: profiles[0].name: shop.gtm.example.com. exists as a parent of eu.shop.gtm.example.com., so the wildcard",
		},
		{"no endpoint", one("name: shop, endpoints: []"), `4:68: warning: profiles[0].endpoints: no endpoint is enabled, so queries for "shop" are answered with NXDOMAIN`},
		{"no endpoints at all", one("name: shop"), `warning: profiles[0].endpoints: no endpoint is enabled`},
		{
			"apex without endpoints", "locations: [{name: westus2}]\n" + one(`name: "@"`),
			`queries for "@" are answered with NXDOMAIN; list its endpoints, because only the profile "contoso" uses every location`,
		},
		{"all endpoints off", one("name: shop, endpoints: [{name: a, target: 192.0.2.1, endpointStatus: Disabled}]"), `no endpoint is enabled`},
		{"off on purpose", one("name: shop, profileStatus: Disabled, endpoints: []"), ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var got []string
			for _, w := range mustCompile(t, head+tt.text).Warnings {
				got = append(got, w.String())
			}
			if tt.want == "" && len(got) > 0 || tt.want != "" && (len(got) != 1 || !strings.Contains(got[0], tt.want)) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// TestWildcardAlias checks that a wildcard may point at a profile or a name server, which
// it does not match, and is a loop if it points at a name that does not exist.
func TestWildcardAlias(t *testing.T) {
	for target, loop := range map[string]bool{"www": false, "www-westus2-01.regional": false, "ns1": false, "missing": true} {
		_, err := compileText(t, `name: www
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}, {name: ns2.example.net}]
locations: [{name: westus2}]
records: "* CNAME `+target+`"
`)
		if (err != nil) != loop || loop && !strings.Contains(err.Error(), "CNAME loop") {
			t.Errorf("* CNAME %s: got %v, want a loop: %t", target, err, loop)
		}
	}
}

func TestHTTPSRecordNeedsKnownProtocols(t *testing.T) {
	node := registered("westeurope", "eu-1", "192.0.2.11")
	balanced := node
	balanced.Balancer = true
	const balancer = "{name: lb, addresses: [192.0.2.%d], tls: true, loadBalancer: true%s}"
	for name, tt := range map[string]struct {
		listed string
		node   configs.Gateway
		want   string
	}{
		"a node":                      {"", node, "[h2 http/1.1]"},
		"a node and another server":   {"{name: other, addresses: [192.0.2.1], tls: true}", node, "[]"},
		"an advertised load balancer": {"", balanced, "[]"},
		"a listed load balancer":      {fmt.Sprintf(balancer, 1, ""), node, "[]"},
		"one with alpn":               {fmt.Sprintf(balancer, 1, ", alpn: [h2, http/1.1]"), node, "[h2 http/1.1]"},
		"one that is also advertised": {fmt.Sprintf(balancer, 11, ", alpn: [http/1.1]"), balanced, "[http/1.1]"},
	} {
		document := head + "locations: [{name: West Europe, sku: {capacity: 1}, gateways: [" + tt.listed + "]}]\n"
		s := compileWith(t, document, []configs.Gateway{tt.node})
		if got := fmt.Sprint(s.LocationHTTPS["westeurope"].ALPN); got != tt.want {
			t.Errorf("%s: got alpn %s, want %s", name, got, tt.want)
		}
	}
}

func TestHTTPSRecordNeedsWorkingTLS(t *testing.T) {
	const document = `name: www
zone: gtm.test
nameServers: [{name: ns1.example.net}, {name: ns2.example.net}]
locations: [{name: westus2, sku: {capacity: 1}}, {name: westeurope, sku: {capacity: 1}}]
profiles:
  - {name: us, trafficRoutingMethod: Priority, endpoints: [{name: a, location: westus2}]}
  - {name: eu, trafficRoutingMethod: Priority, endpoints: [{name: a, location: westeurope}]}
`
	const alias = "hostnames: [{name: shop.example.com, dns: cname, profile: us}]"
	const api = "apis: [{name: a, path: /, hosts: [eu.gtm.test], serviceUrl: 'http://10.0.0.1', protocols: [%s]}]"
	for name, tt := range map[string]struct {
		more, want string // want lists the profiles without a record
		us, eu     []string
	}{
		"unknown certificates":  {"", "", nil, nil},
		"no names":              {"", "us www", []string{}, nil},
		"wildcard":              {"", "", []string{"*.gtm.test"}, []string{"*.gtm.test"}},
		"one name":              {"", "eu us", []string{"www.gtm.test"}, []string{"www.gtm.test"}},
		"one location lacks it": {"", "www", []string{"*.gtm.test"}, []string{"eu.gtm.test"}},
		"uncovered host name":   {alias, "us", []string{"*.gtm.test"}, nil},
		"covered host name":     {alias, "", []string{"*.example.com", "*.gtm.test"}, nil},
		"API without TLS":       {fmt.Sprintf(api, "http"), "eu", nil, nil},
		"API with both":         {fmt.Sprintf(api, "http, https"), "", nil, nil},
	} {
		us, eu := registered("westus2", "us-1", "192.0.2.1"), registered("westeurope", "eu-1", "192.0.2.2")
		us.Certified, eu.Certified = tt.us, tt.eu
		s := compileWith(t, document+tt.more, []configs.Gateway{us, eu})
		var got []string
		for _, profile := range []string{"eu", "us", "www"} {
			if s.NoHTTPS[s.Hosts[profile+".gtm.test"]] {
				got = append(got, profile)
			}
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got no record for %v, want none for %q", name, got, tt.want)
		}
	}
}

func TestWarningsAfterMigration(t *testing.T) {
	const head = "name: www\nzone: gtm.test\nnameServers: [{name: ns1.example.net}, {name: ns2.example.net}]\n"
	const records, regional = "records: |\n  ", "locations: [{name: us-east-1}]\nprofiles: [{name: a, endpoints: [{name: a, location: us-east-1"
	for _, tc := range []struct {
		text, warning string
		want          bool
	}{
		{records + `a A 192.0.2.1 ; AWS routing="FAILOVER" failover="PRIMARY" identifier="a"`, "Route 53", true},
		{records + `a TXT "x\";" ;AWS healthCheckId="1"`, "Route 53", true},
		{records + `a A 192.0.2.1 ; Failover: SECONDARY`, "Route 53", true},
		{records + `a TXT "; AWS routing=x"`, "Route 53", false},
		{records + `; a A 192.0.2.1 ; AWS routing="WEIGHTED"`, "Route 53", false},
		{records + `a A 192.0.2.1 ; note: moved from AWS`, "Route 53", false},
		{regional + "}]}]", "no gateways", true},
		{regional + ", target: 192.0.2.1}]}]", "no gateways", false},
	} {
		if got := fmt.Sprint(mustCompile(t, head+tc.text+"\n").Warnings); strings.Contains(got, tc.warning) != tc.want {
			t.Errorf("%s: got %q, want a warning about %s: %v", tc.text, got, tc.warning, tc.want)
		}
	}
}
