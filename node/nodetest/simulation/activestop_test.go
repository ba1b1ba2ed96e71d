package simulation

import (
	"context"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/internal/testing/world"
)

// stopTimeout is the time that the daemon allows for a shutdown.
const stopTimeout = 5 * time.Minute

// stopActive stops the only gateway of the active location, and returns how long that took.
func (a *activeWorld) stopActive() time.Duration {
	start := time.Now()
	a.left[preferredRegion].Store(true)
	ctx, cancel := context.WithTimeout(a.t.Context(), stopTimeout)
	defer cancel()
	a.check(a.nodes[preferredRegion].node.Shutdown(ctx))
	return time.Since(start)
}

// TestSingleActiveStopLeavesNoGap checks that long requests do not keep a stopping gateway from being
// restarted or replaced while other requests wait for that.
func TestSingleActiveStopLeavesNoGap(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Run("slow request", func(t *testing.T) {
		inActiveWorld(t, gatewayWorld(2, world.IPv6Only), "", func(a *activeWorld) {
			a.tasks.Go(func() {
				if err := a.send(standbyRegion, slowPath, time.Hour); err != nil {
					a.t.Errorf("the slow request failed: %v", err)
				}
			})
			time.Sleep(time.Second)
			if took := a.stopActive(); took > slowTime+10*time.Second {
				a.t.Errorf("the stop took %v, want it to end with the slow request", took)
			}
			time.Sleep(5 * time.Second)
			a.start(preferredRegion)
			a.expectNoFailures("restart", 20*time.Second, "0")
		})
	})
	t.Run("slow requests keep arriving", func(t *testing.T) {
		inActiveWorld(t, gatewayWorld(3, world.NoHairpin), "", func(a *activeWorld) {
			for i := range 20 {
				time.AfterFunc(time.Duration(i)*8*time.Second, func() { _ = a.send(standbyRegion, slowPath, time.Hour) })
			}
			a.stopActive()
			a.expectNoFailures("failover", slowTime, "01")
		})
	})
	t.Run("endless request", func(t *testing.T) {
		inActiveWorld(t, gatewayWorld(3, world.Flat), "", func(a *activeWorld) {
			a.tasks.Go(func() { _ = a.send(preferredRegion, endlessPath, time.Hour) })
			time.Sleep(time.Second)
			a.stopActive()
			a.expectNoFailures("failover", 20*time.Second, "01")
		})
	})
}
