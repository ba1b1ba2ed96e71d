package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/world"
)

// TestChangeThatWasUndoneInAPartitionIsNotReplayed sets and resets an override at an isolated witness. Either
// override would move the service to the standby if the other nodes applied it for a moment.
func TestChangeThatWasUndoneInAPartitionIsNotReplayed(t *testing.T) {
	longtest.SampleUnderRace(t)
	disable := api.Switch{Object: "location/" + simLocations()[preferredRegion], Property: "disableGateway", Text: "true"}
	activate := api.Switch{Object: "profileActivation/www", Property: "activeLocation", Text: simLocations()[standbyRegion]}
	for _, tt := range []struct {
		change  api.Switch
		network world.Network
	}{{disable, world.Flat}, {activate, world.Flat}, {activate, world.NoHairpin}, {activate, world.IPv6Only}} {
		change := tt.change
		inActiveWorld(t, gatewayWorld(3, tt.network), "", func(a *activeWorld) {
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

// TestActivationWithoutMajority follows the runbook for a lost majority. The standby's clients arrive at one gateway
// or at both.
func TestActivationWithoutMajority(t *testing.T) {
	longtest.SampleUnderRace(t)
	for network, uneven := range map[world.Network]bool{world.NoHairpin: true, world.IPv6Only: false} {
		inActiveWorld(t, gatewayWorld(3, network), "", func(a *activeWorld) {
			a.left[witnessRegion].Store(true)
			a.left[preferredRegion].Store(uneven)
			a.expectNoFailures("start", 3*time.Second, "0")
			a.net.setFaults(a.world.With(
				world.Fault{Kind: world.Dark, Region: preferredRegion}, world.Fault{Kind: world.Dark, Region: witnessRegion}))
			a.expect("loss of the majority", 30*time.Second, "0?")
			status := must[api.Status](a.t)(a.serving(standbyRegion).API.Views.Status(a.t.Context()))
			if text := fmt.Sprint(status.Problems); !strings.Contains(text, "profile activate www LOCATION") ||
				strings.Contains(text, "too few backends") || strings.Contains(text, "all clients of www") {
				a.t.Errorf("got the problems %s, want the lost majority, and nothing about healthy backends", text)
			}
			a.check(a.activate(a.serving(standbyRegion), standbyRegion))
			a.expect("activation", 5*time.Second, "1")
			a.expectNoFailures("alone", 10*time.Second, "1")
			a.repair()
			a.expect("return of the majority", 30*time.Second, "1")
			a.check(a.activate(a.serving(standbyRegion), world.Nowhere))
			a.expectNoFailures("end of the activation", 30*time.Second, "1")
		})
	}
}
