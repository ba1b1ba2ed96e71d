package drillrunner

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/gateway/stats"
	"meridian/internal/drill"
	"meridian/internal/testing/clocktest"
	"meridian/node/support/nodetest"
)

func TestRelapseAbortsOnlyInEdition2(t *testing.T) {
	const shop = `profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints: [{name: eu, location: westeurope}, {name: us, location: westus2}]
`
	for edition, want := range map[string]string{"": "", "edition: 2\n": drill.RecoveryCheck} {
		dir := t.TempDir()
		clocktest.Bubble(t, func(t *testing.T) {
			n := newTestNodeOf(t, nodetest.Open(t, dir), twoLocations+shop+edition)
			order := api.DrillOrder{Location: "westeurope", For: "10m", Force: true}
			change, err := n.StartDrill(t.Context(), order, api.ChangeOptions{By: "alice"})
			if err != nil {
				t.Fatal(err)
			}
			id := strings.TrimPrefix(change.Object, "drill/")
			n.findLocking(id).spec.Context.DNSOnly = false // the fixture registers no gateway
			serve := func(r stats.Request, want string) {
				for range 12 {
					for range 10 {
						n.counters.Profile("shop").CountResult(&r, "/", netip.Addr{})
					}
					n.run(time.Second)
				}
				if d, err := n.Drill(t.Context(), id); err != nil || d.AbortedBy != want {
					t.Errorf("%q, status %d: got an abort by %q, %v; want %q", edition, r.Status, d.AbortedBy, err, want)
				}
			}
			serve(stats.Request{Status: 200, HandledIn: "westus2"}, "")
			serve(stats.Request{Status: 500, Failed: true, HandledIn: "westus2"}, want)
		})
	}
}
