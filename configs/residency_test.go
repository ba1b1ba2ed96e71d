package configs

import (
	"strings"
	"testing"
)

func TestResidencyCheck(t *testing.T) {
	const (
		document = `name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}]
locations: [{name: westus2}, {name: westeurope}]
profiles:
  - name: pay
    trafficRoutingMethod: Geographic
    geographic: residency
    endpoints: [{name: us, location: westus2, geoMapping: [WORLD]}, {name: eu, location: westeurope, geoMapping: [GEO-EU]}]
`
		alias = "  - {name: alias, trafficRoutingMethod: Priority, endpoints: [{name: a, profile: pay}]}\n"
		api   = "apis: [{name: a, path: /, hosts: [pay.gtm.test], backend: b}]\n"
		tcp   = "backends: [{name: b, url: 'tcp://192.0.2.9:1', region: westus2}]\n"
	)
	for _, tt := range []struct{ more, want string }{
		{alias, ""},
		{alias + "  - {name: top, trafficRoutingMethod: Priority, endpoints: [{name: a, profile: alias}, {name: b, location: westus2}]}", "only on the outermost"},
		{"  - {name: x, geographic: residency, endpoints: [{name: a, location: westus2}]}", "requires Geographic"},
		{"  - {name: x, trafficRoutingMethod: Geographic, geographic: residency, endpoints: [{name: a, profile: contoso-westus2-01.regional, geoMapping: [WORLD]}]}", "fails over to any location"},
		{api + "backends: [{name: b, url: 'http://192.0.2.9', region: westus2}]", ""},
		{api + "backends: [{name: b, url: 'http://192.0.2.9'}]", "has no region"},
		{api + "backends: [{name: b, url: 'http://192.0.2.9', region: japaneast}]", "in none of the boundaries"},
		{api + "backends: [{name: b, url: 'http://contoso.gtm.test:8000'}]", "a profile without residency"},
		{"apis: [{name: a, path: /, serviceUrl: 'http://192.0.2.9'}]", "forwards to a URL"},
		{"apis: [{name: a, path: /, hosts: [contoso.gtm.test], serviceUrl: 'http://192.0.2.9'}]", ""},
		{tcp + "listeners: [{name: l, port: 9, backend: b}]", "has no profile"},
		{tcp + "listeners: [{name: l, port: 9, backend: b, profile: pay}]", ""},
		{tcp + "listeners: [{name: l, port: 9, backend: b, profile: nope}]", "is not a profile"},
	} {
		b, err := NewBundle("service.yaml", []byte(document+tt.more), nil)
		if err != nil {
			t.Fatal(err)
		}
		s, err := b.Compile(Options{})
		if err == nil {
			err = s.Warnings
		}
		if got := err.Error(); !strings.Contains(got, tt.want) || tt.want == "" && (s == nil || strings.Contains(got, "residency")) {
			t.Errorf("%s: got %q, want %q", tt.more, got, tt.want)
		}
	}
}
