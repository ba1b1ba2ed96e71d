package drillrunner

import (
	"context"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// expectLoad predicts a load in West US 2, whose second gateway of 10 rps takes delay to start.
func (n *testNode) expectLoad(load float64, delay time.Duration) (requests *int) {
	requests, ready := new(0), time.Now().Add(delay)
	n.opts.Reserve = func(context.Context, *drill.Spec, drill.Scaling, time.Duration) error { *requests++; return nil }
	n.opts.Gateways = func(*snapshot.Live, routing.LocationName) int {
		return 1 + int(snapshot.Number(!time.Now().Before(ready)))
	}
	n.opts.Forecast = func(_ context.Context, _ *snapshot.Live, _ *drill.Spec, scale bool) *drill.Forecast {
		type rates = map[routing.LocationName]float64
		f := &drill.Forecast{Binding: true, Loads: rates{"westus2": load}, Capacity: rates{"westus2": 10 * float64(n.opts.Gateways(nil, ""))}}
		if scale {
			f.Scaling, f.Capacity["westus2"] = []drill.Scaling{{Location: "westus2", From: 1, To: 2}}, 20
		}
		return f
	}
	return requests
}

func TestDrillWaitsForGateways(t *testing.T) {
	for name, c := range map[string]struct {
		load          float64
		delay, waits  time.Duration
		force, starts bool
	}{
		"in time":        {15, time.Second, time.Second, false, true},
		"missing":        {15, time.Hour, time.Minute, false, false},
		"forced":         {15, time.Hour, time.Minute, true, true},
		"not needed now": {5, time.Hour, time.Minute, false, true},
		"never enough":   {25, time.Second, 0, false, false},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			n := newTestNode(t, nodetest.New(t))
			n.expectLoad(c.load, c.delay)
			began := time.Now()
			_, err := n.StartDrill(t.Context(), api.DrillOrder{Location: "westeurope", For: "1m", Force: c.force}, api.ChangeOptions{By: "alice", Timeout: time.Minute})
			if waited := time.Since(began).Round(time.Second); (len(n.overrides) > 0) != c.starts || waited != c.waits {
				t.Errorf("%s: got %v after %s, want %+v", name, err, waited, c)
			}
		})
	}
}

func TestScheduledDrillWaitsOnce(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) { // it is midnight on a Saturday
		n := newTestNode(t, nodetest.New(t))
		schedules := nodetest.Compile(t, twoLocations+`drills: [{name: weekly, location: West Europe, for: 26m, window: {days: [Saturday], start: "00:00", duration: 30m}}]`).Service.Drills
		if got := schedules[0].ScalingWait(time.Now().Add(5 * time.Second)); got != 230*time.Second {
			t.Errorf("got a wait of %s, want the spare time of the window", got)
		}
		n.opts.Snapshots.Load().Service.Drills = schedules
		requests := n.expectLoad(15, 3*time.Minute)
		if n.run(170 * time.Second); len(n.opts.Snapshots.Load().Overrides) > 0 {
			t.Fatal("the drill started without the gateway")
		}
		if n.run(20 * time.Second); *requests != 1 || len(n.overrides) != 1 || !strings.Contains(string(n.overrides[0].Detail), `"healthy":2`) {
			t.Errorf("got %d requests and %+v, want one drill with two gateways", *requests, n.overrides)
		}
	})
}
