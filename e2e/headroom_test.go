//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
)

// shrinkingService removes every unit that a drill does not hold.
const shrinkingService = `
autoscale:
  - name: requests
    locations: [West Europe]
    profiles:
      - name: default
        capacity: {minimum: 1, maximum: 2}
        rules:
          - metricTrigger: {metricName: RequestsPerSecond, timeGrain: 5s, timeWindow: 5s, operator: LessThan, threshold: 1000}
            scaleAction: {direction: Decrease, cooldown: 0s}
`

// sendSteadily sends ten requests a second to each gateway until the test ends.
func (c *cluster) sendSteadily(t *testing.T) {
	var senders sync.WaitGroup
	t.Cleanup(senders.Wait)
	for _, r := range c.regions {
		senders.Go(func() {
			for tick := time.Tick(100 * time.Millisecond); t.Context().Err() == nil; <-tick {
				if resp, err := http.Get(r.url()); err == nil {
					_ = resp.Body.Close()
				}
			}
		})
	}
}

// TestDrillScalesFirst drills a location whose traffic needs a second gateway in the other one,
// which the process driver starts. The node that starts the drill and measures the peak then dies.
func TestDrillScalesFirst(t *testing.T) {
	t.Parallel()
	c := newCluster(t, clusterOptions{regions: 2, ttl: 1, extra: shrinkingService})
	us, eu := c.regions[0], c.regions[1]
	unit := c.nodeFile(&region{name: "unit2", display: eu.display, address: eu.address.Next()})
	write(t, eu.dir, "unit.yaml", strings.NewReplacer("dataDir: state", "dataDir: state2", "admin.sock", "admin2.sock").Replace(unit),
		"hold", "", "unit", "cd "+eu.dir+"; while [ -e hold ]; do sleep 0.1; done; exec meridian serve -c unit.yaml\n")
	overwrite(t, eu.path("node.yaml"), c.nodeFile(eu)+"scaling: {process: {run: [/bin/sh, "+eu.path("unit")+"]}}\n")
	for _, r := range c.regions {
		write(t, r.dir, "service.yaml", strings.ReplaceAll(c.service(), ", primary:", ", unitCapacity: {requestsPerSecond: 14}, primary:"))
	}
	c.start(t)
	c.sendSteadily(t)
	headroom := func(want ...string) {
		t.Helper()
		eventually(t, 3*startTime, fmt.Sprint("the results being ", want), func() (bool, string) {
			s, err := eu.api.Status(t.Context())
			h := s.Headroom
			return len(h) == 2 && h[0].Result == want[0] && h[1].Result == want[1] && h[0].Load > 120 && h[0].Load < 180, fmt.Sprintf("%+v, %v", h, err)
		})
	}
	prints := func(r *region, command, want string) {
		t.Helper()
		out := run(t, append([]string{"meridian", "--server", r.server()}, strings.Fields(command)...)...)
		if t.Logf("%s:\n%.1500s", command, out); !strings.Contains(out, want) {
			t.Fatalf("%s: want %q", command, want)
		}
	}
	headroom(api.HeadroomNeedsScaling, api.HeadroomOverloaded)
	prints(eu, "status", "after scaling")
	prints(eu, "simulate --disable westeurope", "AFTER STEERING")
	prints(eu, "drill start westus2 --for 1m --dry-run", "from 1 to 2 gateways")
	if got := eu.scaled(t, eu.id, 1); len(got.History) > 0 {
		t.Fatalf("after a dry run: got %+v, want no scaling", got.History)
	}

	_, err := us.api.StartDrill(t.Context(), api.DrillOrder{Location: us.id, For: "1m"}, api.ChangeOptions{Timeout: 2 * time.Second})
	if err == nil || !strings.Contains(err.Error(), "only 1 of 2 healthy gateways") {
		t.Fatalf("while the gateway does not start: got %v, want a refusal", err)
	}
	remove(t, eu.path("hold"))
	prints(us, "drill start westus2 --for 20s --scale-timeout 1m", "was scaled from 1 to 2")
	prints(eu, "drill report", "was scaled from 1 to 2")
	us.Kill()
	always(t, 12*time.Second, "two units during the drill", func() (bool, string) {
		got, err := eu.api.AutoscaleOf(t.Context(), eu.id)
		return got.Wanted == 2, fmt.Sprintf("%+v, %v", got, err)
	})
	eventually(t, time.Minute, "the unit being released", func() (bool, string) {
		got, err := eu.api.AutoscaleOf(t.Context(), eu.id)
		return got.Wanted == 1, fmt.Sprintf("%+v, %v", got, err)
	})
	headroom(api.HeadroomNeedsScaling, api.HeadroomStranded)
}
