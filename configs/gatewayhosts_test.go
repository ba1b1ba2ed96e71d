package configs_test

import (
	"strings"
	"testing"

	"meridian/configs"
	"meridian/routing"
)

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
