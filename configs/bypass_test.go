package configs_test

import (
	"strings"
	"testing"

	"meridian/configs"
)

func TestBypassWarning(t *testing.T) {
	const (
		servers  = "locations: [{name: westus2, gateways: [{name: web1, addresses: [192.0.2.1]}, {name: web2, addresses: [192.0.2.2]}]}]\n"
		balancer = "locations: [{name: westus2, gateways: [{name: lb, addresses: [lb.example.net]}]}]\n"
		probe    = "profiles: [{name: contoso, monitorConfig: {path: /}}]\n"
		api      = "apis: [{name: a, serviceUrl: 'http://10.0.0.5'}]\n"
	)
	node := []configs.Gateway{registered("westus2", "node", "192.0.2.9")}
	for _, c := range []struct {
		name, text string
		options    configs.Options
		want       string // empty if there is no warning
	}{
		{name: "DNS only", text: servers + probe},
		{name: "listed Meridian gateways", text: servers + api},
		{name: "one of the listed gateways has registered", text: servers, options: configs.Options{Gateways: []configs.Gateway{registered("westus2", "web2", "192.0.2.2")}}},
		{name: "load balancer in front of gateways", text: balancer + probe + api, options: configs.Options{Gateways: node}},
		{name: "backend on another port", text: servers + "backends: [{name: b, url: 'http://192.0.2.1:8080'}]"},
		{name: "registered gateway", text: servers, options: configs.Options{Gateways: node}, want: `both "web1" and the Meridian gateway "node"`},
		{name: "APIs added to a DNS-only setup", text: servers + probe + api, want: "the document has APIs"},
		{name: "also a backend", text: servers + "backends: [{name: b, url: 'http://192.0.2.1'}]", want: `same address and port as backend "b"`},
		{name: "load balancer is a backend", text: balancer + "apis: [{name: a, serviceUrl: 'http://LB.example.net:80/x'}]", want: `serviceUrl of API "a"`},
	} {
		var got string
		for _, w := range compileBare(t, head+c.text, c.options).Warnings {
			if w.Path == "locations[0].gateways[0]" {
				got = w.Message
			}
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got warning %q, want %q", c.name, got, c.want)
		}
	}
}
