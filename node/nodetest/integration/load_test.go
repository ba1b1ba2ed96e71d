package integration

import (
	"testing"
	"time"

	"meridian/internal/autoscale"
	"meridian/internal/testing/longtest"
)

// scaled is a plan with rules about the gateways' load.
const scaled = ownGateways + `
autoscale:
  - name: gateways
    profiles:
      - name: default
        capacity: {minimum: 1, maximum: 4}
        rules:
          - metricTrigger: {metricName: Requests, timeGrain: 5s, timeWindow: 1h, operator: GreaterThan, threshold: 70}
            scaleAction: {direction: Increase}
`

// TestLoad checks that every node knows the load of all gateways, and that a new node gets the
// history of the longest-running one.
func TestLoad(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, scaled, withGateways(threeRegions()[:2]))
	us, eu := c.list[0], c.list[1]
	requests := autoscale.Series{Metric: autoscale.Requests, Grain: 5 * time.Second}
	for _, r := range c.list {
		wait(t, "load of both at "+r.name, func() bool {
			for _, report := range r.Base.Members.Reports() {
				if _, measured := report.Load[autoscale.Capacity]; !measured {
					return false
				}
			}
			return len(r.Observe.Load.ClientRates()) == 2
		})
	}

	c.down(t, eu)
	begun := us.Observe.Load.Since("westus2")[requests]
	wait(t, "an earlier grain", func() bool { return time.Since(begun) > requests.Grain })
	c.up(t, eu)
	wait(t, "the history", func() bool { return eu.Observe.Load.Since("westus2")[requests].Equal(begun) })
	if got := len(eu.Observe.Load.Samples("westus2", time.Now())[requests]); got == 0 {
		t.Error("got no samples of the time before the start")
	}
}
