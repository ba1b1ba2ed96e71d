package integration

import (
	"net/netip"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"

	"meridian/admin/api"
	"meridian/internal/testing/dnstest"
	"meridian/node"
	"meridian/node/state/snapshot"
)

const delegated = `name: contoso
zone: gtm.test
nameServers:
  - {name: ns1.gtm.test, addresses: [127.0.0.1]}
  - {name: ns2.gtm.test, addresses: [127.0.0.13]}
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 192.0.2.1, alwaysServe: Enabled}]
`

// TestZoneCheck checks that the result of a delegation check reaches the admin API, status
// and the metrics. Package delegation tests the individual findings.
func TestZoneCheck(t *testing.T) {
	t.Parallel()
	recursive := newFakeDNS(t, func(string, string) dnstest.Answer { return dnstest.Answer{Rcode: "SERVFAIL"} })
	document := strings.Replace(delegated, "  - {name: ns2.gtm.test, addresses: [127.0.0.13]}\n", "", 1)
	n := newNodeDir(t, document).start(t, func(o *node.Options) { o.Config.Resolver.Servers = []netip.AddrPort{recursive.Addr()} })
	if got := delegationMetric(t, n); got != -1 {
		t.Errorf("metric before the first check: got %v, want -1", got)
	}
	var c api.ZoneCheck
	if code := get(t, n, "POST", "/v1/zone/check", &c); code != 200 {
		t.Fatalf("status: got %d", code)
	}
	if c.OK || len(c.Text) != 1 || !strings.Contains(c.Text[0], "cannot find the parent zone") || len(c.Asked) != 4 {
		t.Fatalf("got %+v, want only the missing parent, and four answers from the node itself", c)
	}
	if got := delegationMetric(t, n); got != 0 {
		t.Errorf("metric: got %v, want 0", got)
	}
	if s := status(t, n); s.OK || problem(s, "delegation_differs") != c.Text[0] {
		t.Errorf("status: got ok %t, problems %v", s.OK, s.Problems)
	}
	var z api.Zone
	if get(t, n, "GET", "/v1/zone", &z); z.Check == nil || z.Serial != 1 || len(z.NameServers) != 1 {
		t.Errorf("zone: got %+v", z)
	}
}

// TestDelegationLines checks the records for the parent zone, which include IPv4 and IPv6 glue only
// for names inside the zone.
func TestDelegationLines(t *testing.T) {
	g := compilePlan(t, strings.Replace(delegated, "  - {name: ns2.gtm.test, addresses: [127.0.0.13]}", `  - {name: ns2.gtm.test, addresses: [192.0.2.2, "2001:db8::2"]}
  - {name: ns.example.net}`, 1))
	got := strings.Join(snapshot.DelegationLines(g.Service.Zones[0]), "\n")
	want := `gtm.test. 86400 IN NS ns1.gtm.test.
gtm.test. 86400 IN NS ns2.gtm.test.
gtm.test. 86400 IN NS ns.example.net.
ns1.gtm.test. 86400 IN A 127.0.0.1
ns2.gtm.test. 86400 IN A 192.0.2.2
ns2.gtm.test. 86400 IN AAAA 2001:db8::2`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func delegationMetric(t *testing.T, n *node.Node) float64 {
	t.Helper()
	for _, f := range must[[]*dto.MetricFamily](t)(n.Base.Registry.Gather()) {
		if f.GetName() == "meridian_zone_delegation_ok" {
			return f.GetMetric()[0].GetGauge().GetValue()
		}
	}
	t.Fatal("no metric of the delegation")
	return 0
}
