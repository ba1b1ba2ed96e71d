package beacon

import (
	"encoding/json"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/dnsserver"
	"meridian/gateway"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

func TestTargetAt(t *testing.T) {
	const regional, second = "contoso-west-01.regional.gtm.test", "our-2.node.gtm.test"
	type gateways = []configs.Gateway
	for _, c := range []struct {
		name     string
		gateways gateways // our-1 is down
		want     string
	}{
		{"one port", gateways{{Name: "our-1", Port: 443, TLS: true}, {Name: "our-2", Port: 443, TLS: true}}, "https://" + regional + ":443"},
		{"different ports", gateways{{Name: "our-1", Port: 80}, {Name: "our-2", Port: 8080}}, "http://" + second + ":8080"},
		{"beside a foreign gateway", gateways{{Name: "foreign", Port: 80}, {Name: "our-2", Port: 80}}, "http://" + second + ":80"},
		{
			"behind a load balancer",
			gateways{{Name: "balancer", Hosts: []dnswire.Name{"lb.example."}, Port: 443, TLS: true}, {Name: "our-2", Port: 8443, TLS: true, Behind: true}},
			"https://" + regional + ":443",
		},
		{"only a foreign gateway", gateways{{Name: "foreign", Port: 80}}, ""},
		{"all down", gateways{{Name: "our-1", Port: 80}}, ""},
	} {
		s := &configs.Service{Name: "contoso", Zones: []dnsserver.Zone{{Origin: "gtm.test."}}, Gateways: gateways{{Name: "far", Location: "east", Port: 1}}}
		var states []routing.Gateway
		for _, g := range c.gateways {
			g.Location = "west"
			s.Gateways = append(s.Gateways, g)
			states = append(states, routing.Gateway{Node: g.Name})
			if g.Name == "our-1" {
				states[len(states)-1].Health = routing.Down
			}
		}
		got := ""
		if target, ok := targetAt(s, "west", states, map[string]bool{"our-1": true, "our-2": true}); ok {
			got = strings.TrimSuffix(target.url(), gateway.BeaconPingPath)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestScript(t *testing.T) {
	const hostile = "\"</script>\u2028"
	b := New(Options{})
	b.plan.Store(&plan{zone: "gtm.test.", ownHost: "own", targets: []target{
		{host: hostile, port: 80},
		{host: "secure", regional: true, tls: true, port: 443},
		{host: "inside", port: 80, internal: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}},
	}})
	if got := b.Uncertified(func(string) bool { return false }); !slices.Equal(got, []string{"secure"}) {
		t.Errorf("got %q without a certificate, want only the target with TLS", got)
	}
	for _, c := range []struct {
		name, client, certificate string
		direct                    bool
		want                      []string
	}{
		{"no certificate", "192.0.2.1", "", true, []string{"http://" + hostile + ":80"}},
		{"certificate for the target", "192.0.2.1", "secure", true, []string{"http://" + hostile + ":80", "https://secure:443"}},
		{"certificate for the own location", "192.0.2.1", "own", true, []string{"http://" + hostile + ":80", "https://secure:443"}},
		{"internal client behind a proxy", "10.0.0.1", "", false, []string{"http://" + hostile + ":80", "http://inside:80"}},
	} {
		text := b.Script(gateway.Visitor{Client: netip.MustParseAddr(c.client), Direct: c.direct, HasCertificate: func(host string) bool { return host == c.certificate }})
		argument := strings.Trim(strings.TrimPrefix(string(text), script), "();\n")
		var got scriptConfig
		if err := json.Unmarshal([]byte(argument), &got); err != nil || strings.ContainsAny(argument, "<\u2028") {
			t.Fatalf("%s: got %s, %v; want escaped JSON", c.name, argument, err)
		}
		if !slices.EqualFunc(got.URLs, c.want, func(url, origin string) bool { return url == origin+gateway.BeaconPingPath }) {
			t.Errorf("%s: got %q, want %q", c.name, got.URLs, c.want)
		}
		if strings.HasSuffix(got.Lookup, ".gtm.test") != c.direct {
			t.Errorf("%s: got the name %q, want one only for direct clients", c.name, got.Lookup)
		}
	}
}
