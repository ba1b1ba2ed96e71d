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
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing/outlier"
)

const shopInBoth = `profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints: [{name: eu, location: westeurope}, {name: us, location: westus2}]
`

func TestRelapseAbortsADrill(t *testing.T) {
	dir := t.TempDir()
	clocktest.Bubble(t, func(t *testing.T) {
		n := newTestNodeOf(t, nodetest.Open(t, dir), twoLocations+shopInBoth)
		order := api.DrillOrder{Location: "westeurope", For: "10m", Force: true}
		change, err := n.StartDrill(t.Context(), order, api.ChangeOptions{By: "alice"})
		if err != nil {
			t.Fatal(err)
		}
		id := strings.TrimPrefix(change.Object, "drill/")
		n.findLocking(id).spec.Context.DNSOnly = false // the fixture registers no gateway
		serve := func(r stats.Request, want string) {
			r.Result = outlier.ResultOf(r.Status)
			for range 12 {
				for range 10 {
					n.counters.Profile("shop").CountResult(&r, "/", netip.Addr{})
				}
				n.run(time.Second)
			}
			if d, err := n.Drill(t.Context(), id); err != nil || d.AbortedBy != want {
				t.Errorf("status %d: got an abort by %q, %v; want %q", r.Status, d.AbortedBy, err, want)
			}
		}
		serve(stats.Request{Status: 200, HandledIn: "westus2"}, "")
		l, loss := n.opts.Snapshots.Load(), drillRun{Began: time.Now(), spec: n.findLocking(id).spec}
		loss.spec.Mode = drill.Loss
		if n.checkRecovery(&loss, l, loss.Began.Add(time.Second)); loss.check != (recoveryCheck{}) {
			t.Error("the check of a loss drill started before the TTL had passed")
		}
		serve(stats.Request{Status: 500, Failed: true, HandledIn: "westus2"}, drill.RecoveryCheck)
	})
}

func TestStandbyWithoutBackends(t *testing.T) {
	l := *newTestNodeOf(t, nodetest.Open(t, t.TempDir()), twoLocations+shopInBoth).opts.Snapshots.Load()
	standby := snapshot.Deployment{Profile: "shop", Location: "westus2"}
	l.Applications.In = map[snapshot.Deployment]snapshot.Application{standby: snapshot.NoBackends}
	for _, mode := range []drill.Mode{drill.Drain, drill.Loss, drill.Outage} {
		got := standbyFaults(&l, &drill.Spec{Location: "westeurope", Mode: mode}, false)
		if len(got) != 1 || got[0].Down != (mode != drill.Drain) {
			t.Errorf("%s: got %+v", mode, got)
		}
	}
}

func TestOnlyTheLossOfAWholeLocationExcusesItsBackends(t *testing.T) {
	for i, spec := range []drill.Spec{
		{Mode: drill.Loss}, {Mode: drill.Drain}, {Mode: drill.Loss, Profile: "shop"}, {Mode: drill.Loss, Share: 0.5},
	} {
		spec.Location = "westus2"
		d := Runner{runs: []*drillRun{{spec: spec, Ended: time.Now()}}}
		if got, want := d.anotherWasLost("westeurope"), i == 0; got != want {
			t.Errorf("%+v: got %t, want %t", spec, got, want)
		}
	}
}
