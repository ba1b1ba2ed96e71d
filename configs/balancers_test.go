package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/internal/network/dnswire"
)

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
