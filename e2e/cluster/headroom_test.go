//go:build linux

package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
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

// TestDrillScalesFirst drills a location whose traffic needs a second gateway in the other one,
// which the process driver starts. The node that starts the drill and measures the peak then dies.
func TestDrillScalesFirst(t *testing.T) {
	harness.Parallel(t)
	const quickReturn = "    clientCacheTime: 1s\n" // the unit is kept until clients have returned
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, TTL: 1, Extra: quickReturn + shrinkingService})
	us, eu := c.Regions[0], c.Regions[1]
	unit := c.NodeFile(&harness.Region{Name: "unit2", Display: eu.Display, Address: eu.Address.Next()})
	hosttest.Write(t, eu.Dir, "unit.yaml", strings.NewReplacer("dataDir: state", "dataDir: state2", "admin.sock",
		"admin2.sock").Replace(unit),
		"hold", "", "unit", "cd "+eu.Dir+"; while [ -e hold ]; do sleep 0.1; done; exec meridian serve -c unit.yaml\n")
	overwrite(t, eu.Path("node.yaml"), c.NodeFile(eu)+"scaling: {process: {run: [/bin/sh, "+eu.Path("unit")+"]}}\n")
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "service.yaml", strings.ReplaceAll(c.Service(), ", primary:",
			", unitCapacity: {requestsPerSecond: 14}, primary:"))
	}
	c.Start(t)
	c.SendSteadily(t)
	headroom := func(want ...string) {
		t.Helper()
		hosttest.Eventually(t, 3*harness.StartTime, fmt.Sprint("the results being ", want), func() (bool, string) {
			s, err := eu.API.Status(t.Context())
			h := s.Headroom
			return len(h) == 2 && h[0].Result == want[0] && h[1].Result == want[1] && h[0].Load > 120 && h[0].Load < 180, fmt.Sprintf("%+v, %v", h, err)
		})
	}
	prints := func(r *harness.Region, command, want string) {
		t.Helper()
		out := hosttest.Run(t, append([]string{"meridian", "--server", r.Server()}, strings.Fields(command)...)...)
		if t.Logf("%s:\n%.1500s", command, out); !strings.Contains(out, want) {
			t.Fatalf("%s: want %q", command, want)
		}
	}
	headroom(api.HeadroomNeedsScaling, api.HeadroomOverloaded)
	prints(eu, "status", "after scaling")
	prints(eu, "simulate --disable westeurope", "AFTER STEERING")
	prints(eu, "drill start westus2 --for 1m --dry-run", "from 1 to 2 gateways")
	if got := awaitUnits(t, eu, eu.ID, 1); len(got.History) > 0 {
		t.Fatalf("after a dry run: got %+v, want no scaling", got.History)
	}

	_, err := us.API.StartDrill(t.Context(), api.DrillOrder{Location: us.ID, For: "1m"}, api.ChangeOptions{Timeout: 2 * time.Second})
	if err == nil || !strings.Contains(err.Error(), "only 1 of 2 healthy gateways") {
		t.Fatalf("while the gateway does not start: got %v, want a refusal", err)
	}
	remove(t, eu.Path("hold"))
	prints(us, "drill start westus2 --for 20s --scale-timeout 1m", "was scaled from 1 to 2")
	prints(eu, "drill report", "was scaled from 1 to 2")
	us.Kill()
	harness.Always(t, 12*time.Second, "two units during the drill", func() (bool, string) {
		got, err := eu.API.AutoscaleOf(t.Context(), eu.ID)
		return got.Wanted == 2, fmt.Sprintf("%+v, %v", got, err)
	})
	hosttest.Eventually(t, time.Minute, "the unit being released", func() (bool, string) {
		got, err := eu.API.AutoscaleOf(t.Context(), eu.ID)
		return got.Wanted == 1, fmt.Sprintf("%+v, %v", got, err)
	})
	headroom(api.HeadroomNeedsScaling, api.HeadroomStranded)
}
