package simulation

import (
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/world"
	"meridian/node/declare/plans"
	"meridian/routing"
)

func TestRemovingALocationFailsNoRequest(t *testing.T) {
	longtest.SampleUnderRace(t)
	inActiveWorldWith(t, gatewayWorld(3, world.NoHairpin), worldService{useAPI: true}, "", func(a *activeWorld) {
		n, standby := a.serving(preferredRegion), simLocations()[standbyRegion]
		remove := func(now bool) error {
			edit := api.PlanEdit{Remove: standby, Now: now}
			_, err := n.Declare.Plans.Editor.EditPlan(a.t.Context(), edit, "", operatorOptions())
			return err
		}
		a.check(a.switchover(n, standbyRegion, false))
		a.expectNoFailures("switchover", 10*time.Second, "0?1")
		for _, now := range []bool{true, false} { // with planSource: file, --now is sent as false
			if err := remove(now); err == nil || !strings.Contains(err.Error(), "is the active location") {
				a.t.Fatalf("removing the active location, now %t: got %v, want a refusal", now, err)
			}
		}
		a.check(a.switchover(n, preferredRegion, false))
		a.expectNoFailures("switch back", 10*time.Second, "1?0")

		a.check(remove(false))
		a.left[standbyRegion].Store(true)
		a.left[preferredRegion].Store(true) // simulating ten minutes of requests is slow
		a.expectNoFailures("draining", plans.SafeQuiet-5*time.Second, "0?")
		a.left[preferredRegion].Store(false)
		a.expectNoFailures("removal", 40*time.Second, "0")
		if n.State.Publisher.Load().Declares(routing.LocationName(standby)) {
			a.t.Errorf("%s is still in the plan", standby)
		}
	})
}
