package integration

import (
	"net/netip"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/dnstest"
	"meridian/node"
)

// TestLocationsBehindHostNames: locations whose gateways are host names are probed,
// answered as a CNAME or flattened, and can be disabled.
func TestLocationsBehindHostNames(t *testing.T) {
	t.Parallel()
	us, eu := newTarget(t, "127.0.0.2"), newTarget(t, "127.0.0.3")
	fake := newFakeDNS(t, func(name, rrtype string) dnstest.Answer {
		address := map[string]string{"us.alb.example.": "127.0.0.2", "eu.alb.example.": "127.0.0.3"}[name]
		if rrtype != "A" || address == "" {
			return dnstest.Answer{}
		}
		return dnstest.Answer{Answer: []string{name + " 20 IN A " + address}}
	})
	n := newNodeDir(t, head+`
locations:
  - {name: West US 2, gateways: [{name: us, addresses: [us.alb.example], port: `+us.port()+`}]}
  - {name: West Europe, gateways: [{name: eu, addresses: [eu.alb.example], port: `+eu.port()+`}]}
profiles:
  - name: contoso
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, intervalInSeconds: 1, toleratedNumberOfFailures: 0}
  - {name: "@", trafficRoutingMethod: Priority, ttl: 300, endpoints: [{name: us, location: West US 2}, {name: eu, location: West Europe}]}
  - {name: loose, endpoints: [{name: us, target: 192.0.2.1, endpointLocation: West US 2, alwaysServe: Enabled}]}
`).start(t, func(o *node.Options) { o.Config.Resolver.Servers = []netip.AddrPort{fake.Addr()} })
	answers := func(alias, address string) func() bool {
		return func() bool {
			named := must[api.ResolveResult](t)(n.API.Views.Resolve(t.Context(), api.ResolveRequest{Name: "contoso", Type: "A", Resolver: netip.MustParseAddr("192.0.2.9")}))
			return len(named.Answers) == 1 && named.Answers[0].Data == alias && addrs(t, n, "gtm.test.") == address
		}
	}
	wait(t, "the first location", answers("us.alb.example.", "127.0.0.2"))
	if got := ask(t, n, "gtm.test.", dnswire.TypeA).Answer[0].TTL; got > 20 {
		t.Errorf("TTL of the flattened answer: got %d, want at most the load balancer's 20", got)
	}
	if l := must[api.Location](t)(n.API.Views.Location(t.Context(), "westus2")); l.Gateways[0].Address != "us.alb.example" {
		t.Errorf("got %+v, want the host name as the gateway's address", l.Gateways)
	}

	disable := func(text string, terms api.ChangeOptions) api.Change {
		return must[api.Change](t)(n.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: "location/westus2", Property: "disableGateway", Text: text}}, terms))
	}
	dry := operatorTerms()
	dry.DryRun = true
	for _, terms := range []api.ChangeOptions{dry, operatorTerms(), operatorTerms()} {
		if notes := strings.Join(disable("true", terms).Notes, "\n"); !strings.Contains(notes, "meridian endpoint disable loose/us") {
			t.Errorf("dry run %v: got notes %q, want the endpoint that is still answered", terms.DryRun, notes)
		}
	}
	if !answers("eu.alb.example.", "127.0.0.3")() {
		t.Error("the disabled location is still answered")
	}
	if notes := disable("false", operatorTerms()).Notes; len(notes) > 0 || !answers("us.alb.example.", "127.0.0.2")() {
		t.Errorf("enabled again: got notes %q, want none and the first location answered", notes)
	}
	us.down()
	wait(t, "failover", answers("eu.alb.example.", "127.0.0.3"))
}
