package observer

import (
	"context"
	"testing"
	"time"

	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
)

type healthyProber struct{ healthprobe.Describer }

func (healthyProber) Probe(context.Context, healthprobe.Target) healthprobe.Result {
	return healthprobe.Result{Reason: healthprobe.ReasonOK}
}

// TestOutageProber checks that a probe in a drill takes its whole timeout, and does not
// count if the drill ends in the meantime.
func TestOutageProber(t *testing.T) {
	const timeout = 3 * time.Second
	for _, c := range []struct {
		drillLeft, took time.Duration
		want            healthprobe.Reason
	}{
		{0, 0, healthprobe.ReasonOK},
		{time.Second, timeout, healthprobe.ReasonCanceled},
		{time.Minute, timeout, healthprobe.ReasonDrill},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			start := time.Now()
			p := outageProber{real: healthyProber{}, outageOf: func(healthprobe.TargetID) string {
				if time.Since(start) < c.drillLeft {
					return "d1"
				}
				return ""
			}}
			got := p.Probe(t.Context(), healthprobe.Target{Check: healthprobe.Check{Timeout: timeout}})
			if got.Reason != c.want || time.Since(start) != c.took {
				t.Errorf("%v of the drill left: got %s after %v, want %s after %v", c.drillLeft, got.Reason, time.Since(start), c.want, c.took)
			}
		})
	}
}
