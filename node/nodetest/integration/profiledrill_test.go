package integration

import (
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/internal/testing/longtest"
	"meridian/routing"
)

// TestProfileDrills runs drills of two services in one location at the same time, and checks
// that each is judged by its own traffic.
func TestProfileDrills(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	const endpoints = "trafficRoutingMethod: Priority, endpoints: [{name: us, location: westus2}, {name: eu, location: westeurope}]}\n"
	const shop = "  - {name: shop, " + endpoints
	const others = ownGateways + "  - {name: pay, " + quickMonitor + ", " + endpoints
	nodes := withProbes(withGateways(threeRegions()))
	nodes[0].lines = append(nodes[0].lines, "planSource: api")
	c := startRegions(t, others+shop, nodes)
	us, eu, jp := c.list[0], c.list[1], c.list[2]
	c.awaitGateways(t)
	c.awaitNoSuspects(t)
	start := func(profile, mode string) (string, error) {
		order := api.DrillOrder{Location: "westus2", Profile: profile, Mode: mode, For: "1h", Force: true, Hypothesis: &api.DrillHypothesis{MaxErrors: new(int64)}}
		change, err := eu.Decide.Drills.StartDrill(t.Context(), order, operatorTerms())
		return strings.TrimPrefix(change.Object, "drill/"), err
	}
	_, err := start("shop", "outage")
	wantRefusal(t, "without its own check", err, api.Conflict, "use loss mode")
	drain, outage := must[string](t)(start("shop", "drain")), must[string](t)(start("pay", "outage"))
	for host, want := range map[string]int{"contoso": 200, "shop": 200, "pay": 503} {
		if got, _, _ := us.visit(t, host+".gtm.test"); got != want {
			t.Errorf("%s: got status %d, want %d", host, got, want)
		}
	}
	for id, failed := range map[string]uint64{drain: 0, outage: 1} {
		var got drill.Report
		wait(t, "the result of "+id, func() bool {
			got = jp.drillReport(t, id)
			return got.Failures.Requests > 0 && len(got.Profiles) == 1 && got.Profiles[0].Result == drill.Moved
		})
		if len(got.Detection.Monitors) != 1 || got.Failures.Requests != 1 || got.Late.N != 1 || got.Failures.Failed() != failed || got.Profiles[0].Failed != failed || got.Detection.First.Known != (id == outage) {
			t.Errorf("%s: got %+v, %+v and %+v, want one late request and %d failed", got.Spec.Profile, got.Failures, got.Late, got.Detection, failed)
		}
	}
	c.awaitStatus(t, "westus2", routing.Online)

	disable := []api.Switch{{Object: "profileLocation/shop/westus2", Property: "disableLocation", Text: "true"}}
	must[api.Change](t)(jp.Declare.Overrides.Switch(t.Context(), disable, operatorTerms()))
	for view, got := range map[string]string{
		"status":  problem(must[api.Status](t)(eu.API.Views.Status(t.Context())), "switched_off"),
		"profile": must[api.Profile](t)(eu.API.Views.Profile(t.Context(), "shop")).Why,
		"resolve": must[api.ResolveResult](t)(eu.API.Views.Resolve(t.Context(), api.ResolveRequest{Name: "shop", Type: "A", Explain: true})).TraceText,
	} {
		if !strings.Contains(got, "westus2 is disabled for profile shop by alice") {
			t.Errorf("%s: got %q, want the override", view, got)
		}
	}
	if got := must[api.Location](t)(eu.API.Views.Location(t.Context(), "westus2")); len(got.Profiles) != 2 || got.DisableGateway {
		t.Errorf("got %+v, want an enabled location with the overrides of two profiles", got)
	}

	must[api.Change](t)(jp.Decide.Drills.AbortDrill(t.Context(), outage, operatorTerms()))
	stop := []api.Switch{{Object: "profileSteering/shop", Property: "steeringStopped", Text: "true"}}
	must[api.Change](t)(jp.Declare.Overrides.Switch(t.Context(), stop, operatorTerms()))
	checkChangesInReport(t, eu, drain, outage)
	terms := operatorTerms()
	terms.Bypass = []string{"liveTraffic"}
	must[api.Change](t)(us.Declare.Plans.Editor.PutPlan(t.Context(), api.Bundle{Document: others}, "", terms))
	wait(t, "the end of the removed profile's overrides and drill", func() bool { return len(eu.State.Publisher.Load().Outcome.Effective) == 0 })
}

// checkChangesInReport checks that the report of shop's running drill lists the two overrides of shop, unless the
// caller may not see them, and that the stored report of pay's drill has none.
func checkChangesInReport(t *testing.T, r *member, shop, pay string) {
	t.Helper()
	var got []drill.Change
	wait(t, "the overrides in the report", func() bool {
		got = r.drillReport(t, shop).Changes
		return len(got) == 2
	})
	if c := got[0]; c.Subject != "profileLocation/shop/westus2" || c.By != "alice" || c.Reason != "test" {
		t.Errorf("got %+v, want alice's override", c)
	}
	steering := func(e *api.Event) bool { return e.Subject == "profileSteering/shop" }
	body := string(must[api.DrillReport](t)(r.Decide.Drills.DrillReport(t.Context(), shop, "markdown", steering)).Body)
	if strings.Count(body, "| alice | test |\n")-strings.Count(body, "decided | – | alice | test |\n") != 1 {
		t.Errorf("got\n%s\nwant only the visible override", body)
	}
	if got := r.drillReport(t, pay).Changes; len(got) > 0 {
		t.Errorf("got %+v, want no overrides of other services", got)
	}
}
