package configs_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"meridian/configs"
)

func compileServices(t *testing.T, more string, names ...string) *configs.Service {
	t.Helper()
	var b strings.Builder
	b.WriteString("name: s\nzone: gtm.test\nnameServers: [{name: a.example.net}, {name: b.example.net}]\n" +
		"locations: [{name: eastus}, {name: westus}]\nprofiles:\n" +
		"- {name: dns-only, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}\n")
	for _, name := range names {
		fmt.Fprintf(&b, "- {name: %q, endpoints: [{name: a, location: eastus}]}\n", name)
	}
	bundle, err := configs.NewBundle("service.yaml", []byte(b.String()+more), nil)
	if err != nil {
		t.Fatal(err)
	}
	s, err := bundle.Compile(configs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestDirectNames(t *testing.T) {
	const hash = "-[0-9a-f]{8}"
	long := strings.Repeat("x", 62)
	tests := []struct{ service, stem, usual string }{
		{"s", "s", "s.gtm.test"},
		{"shop", "shop", "shop.example.com"},
		{"pay", "pay", "pay.gtm.test"}, // its API does not serve its hostname
		{"shop-westus-01", "shop-westus-01", "shop-westus-01.gtm.test"},
		{"a-b", "a-b", "a-b.gtm.test"},
		{"a.b", "a-b" + hash, "a.b.gtm.test"},
		{"@", "apex" + hash, "gtm.test"},
		{"apex", "apex", "apex.gtm.test"},
		{"*.apps", "any-apps" + hash, "health-check.apps.gtm.test"},
		{long + "1", "x+" + hash, long + "1.gtm.test"},
		{long + "2", "x+" + hash, long + "2.gtm.test"},
	}
	names := []string{"taken"}
	for _, tt := range tests[1:] {
		names = append(names, tt.service)
	}
	s := compileServices(t, `hostnames:
- {name: shop.example.com, dns: cname, profile: shop}
- {name: pay.example.com, dns: cname, profile: pay}
apis:
- {name: shop, path: /, hosts: [shop.gtm.test, shop.example.com], serviceUrl: "http://192.0.2.3"}
- {name: pay, path: /, hosts: [pay.gtm.test], serviceUrl: "http://192.0.2.3"}
records: taken-westus-01.direct A 192.0.2.4
`, names...)
	answering, _ := s.FindProfile("s-westus-01.direct")
	for _, tt := range tests {
		id, _ := s.FindProfile(tt.service)
		host := s.DirectHost(id, "westus")
		if !regexp.MustCompile("^"+tt.stem+`-westus-01\.direct\.gtm\.test$`).MatchString(host) || strings.Index(host, ".") > 63 {
			t.Errorf("%s: got the name %q, want the stem %s", tt.service, host, tt.stem)
		}
		want := configs.DirectName{Service: id, Location: "westus", Host: tt.usual}
		if got, _ := s.DirectName(host); got != want {
			t.Errorf("%s: got %+v, want %+v", host, got, want)
		}
		if got, _ := s.ProfileOf(host); got != answering {
			t.Errorf("%s: got profile %d, want the generated one", host, got)
		}
	}
	for _, label := range []string{"dns-only-westus-01", "taken-westus-01", "shop-mars-01", "shop-westus", "x.shop-westus-01", "-01", ""} {
		if got, ok := s.DirectName(label + ".direct.gtm.test"); ok {
			t.Errorf("%s: got %+v, want no direct name", label, got)
		}
	}
}

func TestDirectNamesNeedNoRecords(t *testing.T) {
	var names []string
	for i := range 5000 {
		names = append(names, fmt.Sprint("s", i))
	}
	s := compileServices(t, "", names...)
	if _, ok := s.DirectName("s4999-eastus-01.direct.gtm.test"); !ok || len(s.Zones[0].Profiles) > len(names)+10 {
		t.Errorf("got %t and %d names in the zone, want a direct name and few more than the services", ok, len(s.Zones[0].Profiles))
	}
}
