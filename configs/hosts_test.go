package configs_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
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
