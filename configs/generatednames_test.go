package configs_test

import (
	"fmt"
	"net/netip"
	"testing"

	"meridian/configs"
	"meridian/routing"
)

func TestOnlyUsedNamesAreGenerated(t *testing.T) {
	const head = `name: s
zone: gtm.test
nameServers: [{name: a.example.net}, {name: b.example.net}]
generatedNames: used
profiles: [{name: shop, endpoints: [{name: us, target: 192.0.2.1, location: eastus}]}]
locations:
- {name: eastus}
`
	node := configs.Gateway{Location: "eastus", Name: "n", Addrs: []netip.Addr{netip.MustParseAddr("192.0.2.9")}, Port: 80}
	for _, tc := range []struct {
		more, want string
		registered []configs.Gateway
	}{
		{"", "[shop]", nil},
		{"", "[shop]", []configs.Gateway{node}},
		{"- {name: dns, disableGateway: true}", "[shop]", nil},
		{"hostnames: [{name: other.test, dns: zone, staticApex: true}]\nrecords: other.test. A 192.0.2.2", "[shop]", nil},
		{"- {name: westus, sku: {capacity: 1}}", "[shop s s-westus-01.regional s-westus-01.direct]", nil},
		{"hostnames: [{name: other.test, dns: cname}]", "[shop s s-eastus-01.regional s-eastus-01.direct]", nil},
		{
			"apis: [{name: a, path: /, serviceUrl: 'http://192.0.2.3'}]",
			"[shop s s-eastus-01.regional s-eastus-01.direct n.node]",
			[]configs.Gateway{node},
		},
	} {
		b, err := configs.NewBundle("service.yaml", []byte(head+tc.more), nil)
		if err != nil {
			t.Fatal(err)
		}
		s, err := b.Compile(configs.Options{Gateways: tc.registered})
		if err != nil {
			t.Fatalf("%s: %v", tc.more, err)
		}
		var names []string
		for _, p := range s.Plan.Profiles {
			names = append(names, string(p.Name))
		}
		if fmt.Sprint(names) != tc.want || len(names) == 1 && len(s.Warnings) > 0 {
			t.Errorf("%s: got %v with warnings %v, want %s", tc.more, names, s.Warnings, tc.want)
		}
	}
}

func TestLocationWithoutEndpointsIsNoAlternative(t *testing.T) {
	const text = head + "\ngeneratedNames: used\nlocations: [{name: eastus}, {name: westus}]\n"
	for profiles, want := range map[string]int{
		"": 0, "profiles: [{name: shop, endpoints: [{name: us, target: 192.0.2.1, location: eastus}]}]": 1,
	} {
		b, err := configs.NewBundle("service.yaml", []byte(text+profiles), nil)
		if err != nil {
			t.Fatal(err)
		}
		s, err := b.Compile(configs.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if s.MinEnabledLocations != want || s.Switches.Locations[1] != routing.Off {
			t.Errorf("%q: got %v and a minimum of %d, want westus off and %d", profiles, s.Switches.Locations, s.MinEnabledLocations, want)
		}
	}
}
