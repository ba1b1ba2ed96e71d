package integration

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/dnstest"
	"meridian/node"
)

// TestAdvertisedHostName checks that a load balancer's host name is probed and flattened,
// that a stopping gateway does not fail its probes, and that each node behind it counts
// towards minHealthyGateways unless it has crashed.
func TestAdvertisedHostName(t *testing.T) {
	t.Parallel()
	balancer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Meridian-Gateway", "leaving")
		w.Header().Set("Meridian-Balancer", "serving")
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer balancer.Close()
	fake := newFakeDNS(t, func(name, rrtype string) dnstest.Answer {
		if rrtype != "A" {
			return dnstest.Answer{}
		}
		return dnstest.Answer{Answer: []string{name + " 20 IN A 127.0.0.1"}}
	})
	n := newNodeDir(t, head+`
locations: [{name: West US 2, minHealthyGateways: 2}]
profiles: [{name: contoso, trafficRoutingMethod: Priority, monitorConfig: {intervalInSeconds: 1}}]
`).start(t, func(o *node.Options) { o.Config.Resolver.Servers = []netip.AddrPort{fake.Addr()} })
	var pods []configs.Gateway
	for _, step := range []struct{ pod, status string }{{"a", "Degraded"}, {"b", "Online"}} {
		pods = append(pods, configs.Gateway{
			Location: "westus2", Name: step.pod, Hosts: []dnswire.Name{"lb.example."},
			Port: netip.MustParseAddrPort(balancer.Listener.Addr().String()).Port(),
		})
		wait(t, "the status "+step.status, func() bool {
			n.Declare.Plans.Recompiler.FollowGateways(pods)
			l := must[api.Location](t)(n.API.Views.Location(t.Context(), "westus2"))
			return l.Status == step.status && len(l.Gateways) == 1 && l.Gateways[0].Verdict == "up"
		})
	}
	for _, step := range []struct {
		crashed map[string]bool
		status  string
	}{{map[string]bool{"a": true}, "Degraded"}, {nil, "Online"}} {
		n.State.Publisher.UpdateCrashed(step.crashed)
		wait(t, "the status "+step.status, func() bool {
			n.Declare.Plans.Recompiler.FollowGateways(pods)
			l := must[api.Location](t)(n.API.Views.Location(t.Context(), "westus2"))
			return l.Status == step.status && len(l.Gateways) == 1 && len(l.Gateways[0].Nodes) == 2-len(step.crashed)
		})
	}
	for _, name := range []string{"contoso", "contoso-westus2-01.direct", "b.node"} {
		wait(t, "the address of "+name, func() bool {
			n.Declare.Plans.Recompiler.FollowGateways(pods)
			return addrs(t, n, name+".gtm.test.") == "127.0.0.1"
		})
	}
}
