package configs_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/routing"
)

// withProfiles returns a document with one location, and profiles that answer with its gateway.
func withProfiles(names ...string) string {
	text := head + "locations: [{name: West US, gateways: [{name: gw, addresses: [192.0.2.1]}]}]\nprofiles:\n"
	for _, name := range names {
		text += fmt.Sprintf("  - {name: %q, endpoints: [{name: us, location: West US}]}\n", name)
	}
	return text
}

func manyHosts(t *testing.T) *configs.Service {
	t.Helper()
	return mustCompile(t, withProfiles("pay", "Shop.GTM.example.com.", "*.apps", "own.apps", "pay.example.io.", "*.example.io.", "example.org.", "a.eu.example.io.")+`
hostnames:
  - {name: example.io, dns: zone, profile: shop.gtm.example.com.}
  - {name: eu.example.io, dns: zone}
  - {name: example.org, dns: zone}
  - {name: www.example.com, dns: cname}
  - {name: "*.example.com", dns: cname, profile: shop}
records: |
  old CNAME older
  older CNAME x.apps
  *.legacy CNAME pay
  pinned CNAME contoso-westus-01.direct
  mail.example.io. A 192.0.2.25
  txt.sub.apps TXT "x"
  lab NS ns.example.edu.
apis:
  - {name: pay, hosts: [pay.gtm.example.com, pay.example.edu, "*.pay.example.edu", both.pay.example.edu]}
  - {name: pay2, path: /v2, hosts: [pay.example.edu, pay2.example.edu]}
  - {name: shop, path: /shop, hosts: [shop.gtm.example.com, both.pay.example.edu]}
  - {name: apps, hosts: ["*.apps.gtm.example.com"]}
  - {name: lone, hosts: [typo.gtm.example.com, mail.example.io, x.lab.gtm.example.com, "*.direct.gtm.example.com"]}
`)
}

func TestEveryHostHasOneProfile(t *testing.T) {
	const declared, inferred, fallback = configs.HostDeclared, configs.HostInferred, configs.HostFallback
	s := manyHosts(t)
	for _, c := range []struct {
		host, profile string
		match         configs.HostMatch
	}{
		{"pay.gtm.example.com", "pay", declared},
		{"shop.gtm.example.com", "shop", declared},
		{"a.b.apps.gtm.example.com", "*.apps", declared},
		{"own.apps.gtm.example.com", "own.apps", declared},
		{"apps.gtm.example.com", "contoso", fallback},
		{"x.sub.apps.gtm.example.com", "*.apps", inferred},
		{"pay.example.io", "pay.example.io.", declared},
		{"x.example.io", "*.example.io.", declared},
		{"x.pay.example.io", "contoso", fallback},
		{"mail.example.io", "contoso", fallback},
		{"example.io", "shop", declared},
		{"eu.example.io", "contoso", declared},
		{"a.eu.example.io", "a.eu.example.io.", declared},
		{"b.eu.example.io", "contoso", fallback},
		{"example.org", "example.org.", declared},
		{"www.example.com", "contoso", declared},
		{"a.b.example.com", "shop", declared},
		{"old.gtm.example.com", "*.apps", declared},
		{"x.legacy.gtm.example.com", "pay", declared},
		{"pinned.gtm.example.com", "contoso", declared},
		{"pay.example.edu", "pay", inferred},
		{"pay2.example.edu", "pay", inferred},
		{"x.pay.example.edu", "pay", inferred},
		{"both.pay.example.edu", "contoso", fallback},
		{"typo.gtm.example.com", "contoso", fallback},
		{"", "contoso", fallback},
	} {
		for _, host := range []string{c.host, strings.ToUpper(c.host) + "."} {
			if id, match := s.ProfileOf(host); string(s.Plan.Profiles[id].Name) != c.profile || match != c.match {
				t.Errorf("%q: got %s, match %d; want %s, %d", host, s.Plan.Profiles[id].Name, match, c.profile, c.match)
			}
		}
		if n := testing.AllocsPerRun(10, func() { s.ProfileOf(c.host) }); n > 0 {
			t.Errorf("%q: got %v allocations, want none", c.host, n)
		}
	}
	var got []string
	for _, id := range s.ProfilesOf("*.apps.gtm.example.com") {
		got = append(got, string(s.Plan.Profiles[id].Name))
	}
	if want := []string{"*.apps", "own.apps"}; !slices.Equal(got, want) {
		t.Errorf("profiles of a wildcard: got %q, want %q", got, want)
	}
}

func TestHostWarnings(t *testing.T) {
	got := fmt.Sprint(manyHosts(t).Warnings)
	for text, want := range map[string]bool{
		`"typo.gtm.example.com" has no DNS name`:                     true,
		`"pay.example.edu" has no DNS name`:                          true,
		`"both.pay.example.edu" could belong to profile pay or shop`: true,
		`so the wildcard *.apps.gtm.example.com. does not match it`:  true,
		`"mail.example.io" has`:                                      false,
		`"x.lab.gtm.example.com" has`:                                false,
		`"*.direct.gtm.example.com" has`:                             false,
		`"*.apps.gtm.example.com" has`:                               false,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("%s: want reported = %t in:\n%s", text, want, got)
		}
	}
}

func TestProfileNamesAsTyped(t *testing.T) {
	s := mustCompile(t, withProfiles("@", "shop", "*", "pay.example.io.", "a.example.io", "a.example.io.")+"hostnames: [{name: example.io, dns: zone}]\n")
	for text, want := range map[string]string{
		"SHOP": "shop", "shop.gtm.example.com": "shop", "shop.gtm.example.com.": "shop", "gtm.example.com": "@", "*.gtm.example.com": "*",
		"pay.example.io": "pay.example.io.", "a.example.io": "a.example.io", "a.example.io.": "a.example.io.", "other": "other", "": "",
	} {
		if got := s.ProfileName(text); string(got) != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	if got := fmt.Sprint(s.Warnings); !strings.Contains(got, `"a.example.io" is relative`) {
		t.Errorf("got %s, want a warning about the missing dot", got)
	}
}

func TestInvalidHosts(t *testing.T) {
	const zone = "hostnames: [{name: example.io, dns: zone}]\n"
	alias := func(name, target string) string {
		return head + zone + fmt.Sprintf("profiles: [{name: %q, trafficRoutingMethod: Priority, endpoints: [{name: a, target: %s}]}]\n", name, target)
	}
	if _, match := mustCompile(t, alias("*.example.io.", "lb.example.org")).ProfileOf("example.io"); match != configs.HostUnmatched {
		t.Errorf("an apex without a gateway profile: got match %d, want none", match)
	}
	for _, c := range [][2]string{
		{withProfiles("pay.example.io."), "not in a served zone"},
		{withProfiles("*."), "not in a served zone"},
		{withProfiles("a.*.b"), "must be a DNS name"},
		{withProfiles("@.gtm.example.com."), "must be a DNS name"},
		{withProfiles("shop", "shop.gtm.example.com."), "already the name"},
		{withProfiles("*.a") + "records: '*.a A 192.0.2.9'", "conflicts with the profile"},
		{withProfiles("x.a.example.io.") + zone + "records: a.example.io. NS ns.example.org.", "is delegated"},
		{withProfiles("pay") + "hostnames: [{name: example.io, dns: cname, profile: pya}]", "not a profile"},
		{withProfiles("pay") + "hostnames: [{name: '*.example.io', dns: zone}]", "cannot be a zone"},
		{withProfiles("pay", "example.io.") + "hostnames: [{name: example.io, dns: zone, profile: pay}]", "already answered"},
		{withProfiles("pay") + "dnssec: {zones: [{name: example.io, enabled: true}]}", "not a served zone"},
		{withProfiles("pay") + zone + "dnssec: {zones: [{name: example.io}, {name: Example.io.}]}", "already listed"},
		{alias("example.io.", "lb.example.org"), "not allowed at the zone apex"},
		{alias("*.example.io.", "lb.example.io"), "nest it"},
	} {
		if _, err := compileText(t, c[0]); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("got %v, want %q for:\n%s", err, c[1], c[0])
		}
	}
}

// cmpIndexes also compares the unexported indexes of a Service.
func cmpIndexes() cmp.Option {
	return cmp.Exporter(func(t reflect.Type) bool { return t.PkgPath() == "meridian/configs" })
}

const hostsHead = `name: www
zone: gtm.test
nameServers: [{name: ns1.example.net}, {name: ns2.example.net}]
locations:
  - {name: us-east-1, gateways: [{name: us, addresses: [US.alb.example], tls: true}]}
  - {name: eu-west-1, gateways: [{name: eu, addresses: [eu.alb.example]}]}
`

// TestHostsAreFlattenedWhereNeeded: a location with host names is a CNAME unless
// its profile has to answer addresses, whichever nodes register.
func TestHostsAreFlattenedWhereNeeded(t *testing.T) {
	for _, tt := range []struct {
		name, more string
		byHost     bool
	}{
		{"only host names", "", true},
		{"beside a target name", "profiles: [{name: www, trafficRoutingMethod: Priority, endpoints: [{name: a, location: us-east-1}, {name: b, target: cdn.example}]}]", true},
		{"another profile has addresses", "profiles: [{name: x, trafficRoutingMethod: Priority, endpoints: [{name: a, location: us-east-1}, {name: b, target: 192.0.2.1}]}]", true},
		{"flatten", "profiles: [{name: www, flatten: true}]", false},
		{"a location with addresses", "  - {name: westus2, gateways: [{name: w, addresses: [192.0.2.1]}]}", false},
		{"a location with both", "  - {name: westus2, gateways: [{name: w, addresses: [192.0.2.1, w.example]}]}", false},
		{"a location that waits for nodes", "  - {name: westus2, sku: {capacity: 1}}", false},
		{"nested in the apex", `profiles: [{name: "@", trafficRoutingMethod: Priority, endpoints: [{name: a, profile: www}]}]`, false},
		{"a delegated hostname", "hostnames: [{name: example.com, dns: zone}]", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, nodes := range [][]configs.Gateway{nil, {registered("useast1", "n1", "10.0.0.1"), registered("useast1", "us", "10.0.0.2")}} {
				s := compileWith(t, hostsHead+tt.more, nodes)
				for _, name := range []routing.ProfileName{"www", "www-useast1-01.regional", "us.node"} {
					if _, p := profileNamed(t, s, name); p.Endpoints[0].Target.ByHost != tt.byHost || len(p.Endpoints) < 2 {
						t.Errorf("%s with %d nodes: got %+v, want ByHost %v and a fallback", name, len(nodes), p.Endpoints, tt.byHost)
					}
				}
				if last := s.Gateways[len(s.Gateways)-1]; nodes != nil && (!last.Behind || len(s.Unassigned) != 1) {
					t.Errorf("got %+v and unassigned %+v, want n1 behind the load balancer, and its name refused for a node", last, s.Unassigned)
				}
			}
		})
	}
}

func TestHostsAreProbedWithTheServiceName(t *testing.T) {
	m := mustCompile(t, hostsHead).Monitors[0]
	if m.ID != "@useast1/us/us.alb.example" || m.Host != "us.alb.example" || m.Addr.IsValid() || m.Check.Host != "www.gtm.test" || m.Check.Port != 443 {
		t.Errorf("got %+v, want us.alb.example:443 probed with Host www.gtm.test", m)
	}
}

func TestBadHosts(t *testing.T) {
	for address, want := range map[string]string{
		"us.alb.example.":         `is already an address of gateway "us"`,
		"www.gtm.test":            "is a name of this service",
		`"https://alb.example/x"`: "without a scheme, port or path",
		`"alb.example:443"`:       "without a scheme, port or path",
	} {
		_, err := compileText(t, hostsHead+"  - {name: westus2, gateways: [{name: w, addresses: ["+address+"]}]}\n")
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "locations[2].gateways[0].addresses") {
			t.Errorf("%s: got %v, want %q", address, err, want)
		}
	}
}
