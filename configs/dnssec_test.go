package configs

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestDNSSECSurvivesEncoding(t *testing.T) {
	const document = "name: a\nzone: gtm.test\nnameServers: [{name: ns.other.test}]\ndnssec:\n  enabled: true\n"
	for line, delay := range map[string]time.Duration{"": time.Hour, "  propagationDelay: 0s\n": 0} {
		b, err := NewBundle("service.yaml", []byte(document+line), nil)
		if err != nil {
			t.Fatal(err)
		}
		encoded, _ := b.Encode()
		if b, err = DecodeBundle("plan", encoded); err != nil {
			t.Fatal(err)
		}
		s, err := b.Compile(Options{})
		if err != nil {
			t.Fatal(err)
		}
		want := DNSSEC{Enabled: true, Algorithm: "ECDSAP256SHA256", KeyTTL: time.Hour, PropagationDelay: delay, CheckInterval: 5 * time.Minute}
		if s.DNSSEC != want || !s.Zones[0].Signed {
			t.Errorf("%q: got %+v, want %+v and a signed zone", line, s.DNSSEC, want)
		}
	}
}

func TestDNSSECOfNestedZones(t *testing.T) {
	const document = `name: shop
zone: gtm.test
nameServers: [{name: ns.other.test}]
profiles: [{name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]
hostnames: [{name: c.x.b.a.test, dns: zone}, {name: a.test, dns: zone}, {name: b.a.test, dns: zone}]
dnssec: `
	for _, c := range []struct{ dnssec, refused string }{
		{"{enabled: true}", ""},
		{"{enabled: false}", ""},
		{"{enabled: true, zones: [{name: gtm.test, enabled: false}]}", ""},
		{"{enabled: true, zones: [{name: a.test, enabled: false}]}", ""},
		{"{enabled: true, zones: [{name: b.a.test, deleteDS: true}]}", ""},
		{"{enabled: true, zones: [{name: B.a.test., enabled: false}]}", "b.a.test"},
		{"{enabled: true, zones: [{name: c.x.b.a.test, enabled: false}]}", "c.x.b.a.test"},
		{"{zones: [{name: a.test, enabled: true}]}", "b.a.test"},
	} {
		b, err := NewBundle("service.yaml", []byte(document+c.dnssec), nil)
		if err != nil {
			t.Fatal(err)
		}
		_, err = b.Compile(Options{})
		if c.refused == "" && err != nil {
			t.Errorf("%s: %v", c.dnssec, err)
		}
		if want := " " + c.refused + " must be signed"; c.refused != "" && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", c.dnssec, err, want)
		}
	}
}
