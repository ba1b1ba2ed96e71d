package observer

import (
	"context"
	"testing"
	"time"

	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
)

type fixedProber struct {
	healthprobe.Describer
	reason healthprobe.Reason
}

func (p fixedProber) Probe(context.Context, healthprobe.Target) healthprobe.Result {
	return healthprobe.Result{Reason: p.reason}
}

// TestOutageProber checks that a probe in a drill takes its whole timeout, and does not
// count if the drill ends in the meantime or the target cannot be probed.
func TestOutageProber(t *testing.T) {
	const timeout = 3 * time.Second
	for _, c := range []struct {
		drillLeft, took time.Duration
		actual, want    healthprobe.Reason
	}{
		{0, 0, healthprobe.ReasonOK, healthprobe.ReasonOK},
		{time.Second, timeout, healthprobe.ReasonOK, healthprobe.ReasonCanceled},
		{time.Minute, timeout, healthprobe.ReasonOK, healthprobe.ReasonDrill},
		{time.Minute, timeout, healthprobe.ReasonRefused, healthprobe.ReasonDrill},
		{time.Minute, 0, healthprobe.ReasonNoRoute, healthprobe.ReasonNoRoute},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			start := time.Now()
			p := outageProber{real: fixedProber{reason: c.actual}, outageOf: func(healthprobe.TargetID) string {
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
