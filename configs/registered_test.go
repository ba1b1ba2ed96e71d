package configs_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"meridian/configs"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// regionsText has a location whose gateway is documented and one that waits.
const regionsText = head + `
locations:
  - {name: West US 2, minHealthyGateways: 2, sku: {capacity: 2}, gateways: [{name: us-1, addresses: [192.0.2.1, 192.0.2.2]}, {name: us-2, addresses: [192.0.2.3]}]}
  - {name: West Europe, sku: {capacity: 2}}
`

// compileWith compiles a document with registered gateways.
func compileWith(t interface{ Fatalf(string, ...any) }, text string, gateways []configs.Gateway) *configs.Service {
	bundle, err := configs.NewBundle("service.yaml", []byte(text), noFiles)
	if err != nil {
		t.Fatalf("reading: %v", err)
	}
	s, err := bundle.Compile(configs.Options{Gateways: gateways})
	if err != nil {
		t.Fatalf("with %+v: got %v; want a service, whatever nodes register", gateways, err)
	}
	return s
}

func registered(location routing.LocationName, name string, addrs ...string) configs.Gateway {
	g := configs.Gateway{Location: location, Name: name, Port: 443, TLS: true, ALPN: configs.ALPN(false)}
	for _, a := range addrs {
		g.Addrs = append(g.Addrs, netip.MustParseAddr(a))
	}
	return g
}

// gatewayLines writes gateways as "location/name address …".
func gatewayLines(s *configs.Service) []string {
	var out []string
	for _, g := range s.Gateways {
		line := string(g.Location) + "/" + g.Name
		for _, a := range g.Addrs {
			line += " " + a.String()
		}
		out = append(out, line)
	}
	return out
}

// TestRegisteredGateways: what nodes register counts as if the document listed
// it: names, probes and HTTPS bindings.
func TestRegisteredGateways(t *testing.T) {
	deep := registered("westeurope", "eu-2", "192.0.2.12")
	deep.Port, deep.TLS = 8080, false
	s := compileWith(t, regionsText, []configs.Gateway{deep, registered("westeurope", "eu-1", "192.0.2.11", "::ffff:192.0.2.11", "2001:db8::11")})
	want := []string{"westus2/us-1 192.0.2.1 192.0.2.2", "westus2/us-2 192.0.2.3", "westeurope/eu-1 192.0.2.11 2001:db8::11", "westeurope/eu-2 192.0.2.12"}
	if diff := cmp.Diff(want, gatewayLines(s)); diff != "" {
		t.Errorf("gateways (-want +got):\n%s", diff)
	}
	if len(s.Warnings) != 0 || len(s.Unassigned) != 0 {
		t.Errorf("got warnings %v and unassigned %+v; want none", s.Warnings, s.Unassigned)
	}
	id, profile := profileNamed(t, s, "eu-1.node")
	if got, ok := s.Zones[0].Profiles["eu-1.node.gtm.example.com."]; !ok || int(got) != id {
		t.Errorf("name of eu-1: got profile %d, %t; want %d", got, ok, id)
	}
	if b := s.HTTPS[endpointID(s, id, 0)]; b.Port != 443 || profile.Endpoints[0].Target.Node != "eu-1" {
		t.Errorf("eu-1: got binding %+v of %+v; want port 443 of that node", b, profile.Endpoints[0].Target)
	}
	paths := map[string]string{}
	for _, m := range s.Monitors {
		paths[string(m.ID)] = m.Check.Protocol.String() + " " + m.Check.Path
	}
	for id, want := range map[string]string{
		"@westeurope/eu-1/2001:db8::11": "HTTPS /status-0123456789abcdef", "@westeurope/eu-2/192.0.2.12": "HTTP /status-0123456789abcdef",
	} {
		if paths[id] != want {
			t.Errorf("monitor %s: got %q; want %q", id, paths[id], want)
		}
	}
}

// TestRegisteredGatewaysWin: where a node and the document say different things
// of one name or one address, the node knows better, and the operator is warned.
func TestRegisteredGatewaysWin(t *testing.T) {
	s := compileWith(t, regionsText, []configs.Gateway{registered("westeurope", "us-2", "192.0.2.2"), registered("westus2", "us-9", "192.0.2.9")})
	want := []string{"westus2/us-1 192.0.2.1", "westeurope/us-2 192.0.2.2", "westus2/us-9 192.0.2.9"}
	if diff := cmp.Diff(want, gatewayLines(s)); diff != "" {
		t.Errorf("gateways (-want +got):\n%s", diff)
	}
	if len(s.Warnings) != 3 || !strings.Contains(s.Warnings[0].String(), `gateways[0]: DNS returns both "us-1"`) ||
		!strings.Contains(s.Warnings[1].String(), `gateways[0].addresses: address 192.0.2.2 of gateway "us-1" is ignored because node "us-2" has registered it`) ||
		!strings.Contains(s.Warnings[2].String(), "gateways[1].name: node \"us-2\" has registered its own gateway") {
		t.Errorf("warnings: got %v; want one each about the mix, the address and the name", s.Warnings)
	}
}

func TestUnassigned(t *testing.T) {
	bad := registered("westeurope", "eu-5", "192.0.2.15")
	bad.Port = 0
	s := compileWith(t, regionsText, []configs.Gateway{
		registered("tokyodc", "tokyo-1", "192.0.2.40"),
		registered("westeurope", "eu-1", "192.0.2.11"),
		registered("westeurope", "eu-1", "192.0.2.12"),
		registered("westus2", "eu-2", "192.0.2.11"),
		registered("westeurope", "eu 3", "192.0.2.13"),
		registered("westeurope", "eu-4", "0.0.0.0", "224.0.0.1"),
		bad,
	})
	got := map[string]string{}
	for _, u := range s.Unassigned {
		got[u.Name+" "+u.Addrs[0].String()] = u.Why
	}
	for name, want := range map[string]string{
		"tokyo-1 192.0.2.40": `location "tokyodc" is not in the plan; known locations are West US 2, West Europe`,
		"eu-1 192.0.2.12":    `another node has already registered the name "eu-1"`,
		"eu-2 192.0.2.11":    "0 usable addresses; it needs between 1 and 8",
		"eu 3 192.0.2.13":    `"eu 3" is not a valid DNS label`,
		"eu-4 0.0.0.0":       "0 usable addresses; it needs between 1 and 8",
		"eu-5 192.0.2.15":    "port 0 is invalid; must be between 1 and 65535",
	} {
		if !strings.Contains(got[name], want) {
			t.Errorf("%s: got %q; want %q", name, got[name], want)
		}
		delete(got, name)
	}
	if len(got) != 0 {
		t.Errorf("unassigned besides: got %v; want none", got)
	}
}

// TestRegisteredNamesGiveWay: what the document has at a node's own name stays.
func TestRegisteredNamesGiveWay(t *testing.T) {
	s := compileWith(t, contested, []configs.Gateway{
		registered("westus2", "a", "192.0.2.1"), registered("westus2", "b", "192.0.2.2"), registered("westus2", "c", "192.0.2.3"),
		registered("westus2", "d", "192.0.2.4"), registered("westus2", "e", "192.0.2.5"),
	})
	var own []string
	for name, id := range s.Zones[0].Profiles {
		if strings.HasSuffix(string(name), ".node.gtm.example.com.") {
			own = append(own, string(name)+" "+string(s.Plan.Profiles[id].Endpoints[0].Name))
		}
	}
	// a is a name server, b a profile, c a record and d a target.
	if diff := cmp.Diff(map[string]bool{"b.node.gtm.example.com. x": true, "e.node.gtm.example.com. e": true}, setOf(own)); diff != "" {
		t.Errorf("names (-want +got):\n%s", diff)
	}
	if len(s.Warnings) != 4 || len(s.Gateways) != 5 {
		t.Errorf("got %d gateways and warnings %v; want all 5 to serve and 4 warnings", len(s.Gateways), s.Warnings)
	}
	given := compileWith(t, head+"records: node NS ns.example.net.\nlocations: [{name: West US 2, sku: {capacity: 1}}]\n", []configs.Gateway{registered("westus2", "e", "192.0.2.5")})
	if _, ok := given.Zones[0].Profiles["e.node.gtm.example.com."]; ok {
		t.Errorf("node e below a delegation: got a name of its own; want none")
	}
}

func setOf(names []string) map[string]bool {
	out := map[string]bool{}
	for _, name := range names {
		out[name] = true
	}
	return out
}

// contested has something at the names nodes a to d would have.
var contested = strings.Replace(head, "{name: ns2.example.net}", "{name: a.node.gtm.example.com, addresses: [203.0.113.11]}", 1) + `
records: |
  c.node TXT "text"
  c.node A 192.0.2.99
locations: [{name: West US 2, sku: {capacity: 5}}]
profiles:
  - {name: b.node, trafficRoutingMethod: Priority, endpoints: [{name: x, target: 192.0.2.98}]}
  - {name: names, trafficRoutingMethod: Priority, endpoints: [{name: x, target: d.node.gtm.example.com}]}
`

// TestNothingRegisteredBreaksADocument: whatever nodes register, in whatever
// order they arrive, the document compiles, everywhere to the same.
func TestNothingRegisteredBreaksADocument(t *testing.T) {
	mixed := head + `
locations:
  - {name: West US 2, gateways: [{name: a, addresses: [192.0.2.1]}, {name: b, addresses: ["2001:db8::1"]}]}
  - {name: West Europe, minHealthyGateways: 1, gateways: [{name: c, addresses: ["2001:db8::2"]}]}
  - {name: Southeast Asia, virtualNetworkType: Internal, internalNetworks: [10.0.0.0/8], sku: {capacity: 1}}
profiles: [{name: d.node, trafficRoutingMethod: Weighted, endpoints: [{name: x, location: West US 2}, {name: y, location: West Europe}]}]
`
	documents := []string{regionsText, contested, mixed}
	gateway := rapid.Custom(func(t *rapid.T) configs.Gateway {
		g := registered(
			routing.LocationName(rapid.SampledFrom([]string{"westus2", "westeurope", "southeastasia", "nowhere", ""}).Draw(t, "location")),
			rapid.SampledFrom([]string{"a", "b", "c", "d", "e", "us-1", "us-2", "", "x y", strings.Repeat("n", 63), "ns1"}).Draw(t, "name"),
			rapid.SliceOfN(rapid.SampledFrom([]string{"192.0.2.1", "192.0.2.2", "::ffff:192.0.2.3", "2001:db8::1", "2001:db8::2", "0.0.0.0", "fe80::1%eth0"}), 0, 9).Draw(t, "addrs")...)
		g.Port = uint16(rapid.IntRange(0, 2).Draw(t, "port"))
		g.TLS = rapid.Bool().Draw(t, "tls")
		return g
	})
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.SampledFrom(documents).Draw(t, "document")
		all := rapid.SliceOfN(gateway, 0, 12).Draw(t, "gateways")
		s := compileWith(t, text, all)
		if issues := routing.Check(s.Plan); len(issues.Errors()) > 0 {
			t.Errorf("routing refuses the plan: %v", issues)
		}
		if diff := cmp.Diff(s, compileWith(t, text, rapid.Permutation(all).Draw(t, "order")), cmpAddr(), cmpIndexes()); diff != "" {
			t.Errorf("registered in another order (-first +second):\n%s", diff)
		}
	})
}

func TestGatewayWithNothingToServe(t *testing.T) {
	const apis = "apis: [{name: a, path: /, serviceUrl: 'http://192.0.2.1'}]"
	const listeners = "backends: [{name: b, url: 'tcp://192.0.2.1:25'}]\nlisteners: [{name: l, port: 25, backend: b}]"
	for _, tt := range []struct {
		location        routing.LocationName
		name, extra     string
		noBackend, used bool
	}{
		{"westus2", "node", "", true, false},
		{"westus2", "node", "", false, true},
		{"westus2", "node", apis, true, true},
		{"westus2", "node", listeners, true, true},
		{"westus2", "us-1", "", true, true},
		{"westeurope", "node", "", true, true},
	} {
		g := registered(tt.location, tt.name, "192.0.2.9")
		g.NoBackend = tt.noBackend
		if s := compileWith(t, regionsText+tt.extra, []configs.Gateway{g}); (len(s.Unassigned) == 0) != tt.used {
			t.Errorf("%+v: got unused gateways %v", tt, s.Unassigned)
		}
	}
}

func TestBalancers(t *testing.T) {
	const vip = "192.0.2.9"
	plain := func(name string, addrs ...string) configs.Gateway { return registered("westus2", name, addrs...) }
	pod := func(name string, addrs ...string) configs.Gateway {
		g := plain(name, addrs...)
		g.Balancer = true
		return g
	}
	named := func(name string, host dnswire.Name) configs.Gateway {
		g := pod(name)
		g.Hosts = []dnswire.Name{host}
		return g
	}
	stopping, foreign := pod("a", vip, "192.0.2.8"), pod("b", vip)
	stopping.Leaving, stopping.Port, foreign.Location = true, 1, "westeurope"
	own := dnswire.Name("contoso." + string(compileWith(t, regionsText, nil).Zones[0].Origin))
	type nodes = []configs.Gateway
	for _, tc := range []struct {
		name, listed string
		nodes        nodes
		want         string
	}{
		{"shared", "", nodes{plain("b", vip), plain("a", vip)}, "lb 192.0.2.9:443 [a b]"},
		{"one pod", "", nodes{pod("a", vip)}, "lb 192.0.2.9:443 [a]"},
		{"outdated pod", "", nodes{stopping, pod("b", vip)}, "lb 192.0.2.9:443 [b a]"},
		{"host name", "", nodes{named("a", "x.example."), named("b", "x.example.")}, "lb x.example:443 [a b]"},
		{"loop", "", nodes{named("a", own)}, "a unused"},
		{"two locations", "", nodes{pod("a", vip), foreign}, "lb 192.0.2.9:443 [a]; b unused"},
		{"listed", "{name: vip, addresses: [192.0.2.9]}", nodes{plain("a", vip), plain("b", vip)}, "vip 192.0.2.9:443 [a b]"},
		{"listed port", "{name: vip, addresses: [192.0.2.9], port: 80, loadBalancer: true}", nodes{plain("a", vip)}, "vip 192.0.2.9:80 [a]"},
		{"listed host name", "{name: vip, addresses: [x.example]}", nodes{named("a", "x.example.")}, "vip x.example:443 [a]"},
		{"own addresses", "{name: vip, addresses: [192.0.2.9], loadBalancer: true}", nodes{plain("a", "10.0.0.1")}, "vip 192.0.2.9:80 []; a 10.0.0.1:443 [] behind"},
		{
			"name of another load balancer", "{name: vip, addresses: [192.0.2.9]}, {name: a, addresses: [192.0.2.8], loadBalancer: true}",
			nodes{pod("a", vip)},
			"vip 192.0.2.9:443 [a]; a 192.0.2.8:80 []",
		},
	} {
		s := compileWith(t, head+"\nlocations: [{name: West US 2, gateways: ["+tc.listed+"]}, {name: West Europe}]\n", tc.nodes)
		if len(s.Monitors) != len(s.Gateways) {
			t.Fatalf("%s: got %d probe targets, want %d", tc.name, len(s.Monitors), len(s.Gateways))
		}
		var lines []string
		for i, g := range s.Gateways {
			name, _, _ := strings.Cut(g.Name, "-")
			line := fmt.Sprintf("%s %s:%d %v", name, strings.Split(string(s.Monitors[i].ID), "/")[2], s.Monitors[i].Check.Port, g.Nodes)
			if g.Behind {
				line += " behind"
			}
			lines = append(lines, line)
		}
		for _, u := range s.Unassigned {
			lines = append(lines, u.Name+" unused")
		}
		if got := strings.Join(lines, "; "); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}
