package simulation

import (
	"fmt"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/world"
)

// TestChangeThatWasUndoneInAPartitionIsNotReplayed sets and resets an override at an isolated witness. Either
// override would move the service to the standby if the other nodes applied it for a moment.
func TestChangeThatWasUndoneInAPartitionIsNotReplayed(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for _, change := range []api.Switch{
		{Object: "location/" + simLocations()[preferredRegion], Property: "disableGateway", Text: "true"},
		{Object: "profileActivation/www", Property: "activeLocation", Text: simLocations()[standbyRegion]},
	} {
		inActiveWorld(t, gatewayWorld(3, world.Flat), "", func(a *activeWorld) {
			a.left[witnessRegion].Store(true)
			witness := a.serving(witnessRegion).Declare.Overrides
			options := api.ChangeOptions{By: "operator", Reason: "mistake", Wait: api.WaitNone}
			options.Bypass = []string{"relay", "degraded"}
			for round := range 4 {
				a.partition(witnessRegion, preferredRegion, standbyRegion)
				a.expectNoFailures("partition", 3*time.Second, "0")
				for _, c := range []api.Switch{change, {Object: change.Object, Property: change.Property, Reset: true}} {
					_, err := witness.Switch(a.t.Context(), []api.Switch{c}, options)
					a.check(err)
					a.expectNoFailures("change at the witness", 2*time.Second, "0")
				}
				a.expectNoFailures("retries", time.Duration(10+2*round)*time.Second, "0")
				a.partition()
				a.expectNoFailures(fmt.Sprint(change.Property, " in round ", round), 10*time.Second, "0")
			}
		})
	}
}
