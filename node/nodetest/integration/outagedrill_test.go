package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/internal/testing/longtest"
	"meridian/routing"
)

// quickMonitor detects a failure within three seconds. Its probes do not overlap.
const quickMonitor = "monitorConfig: " +
	"{intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 1, fastInterval: off}"

// withProbes adds the probe role to nodes.
func withProbes(list []*member) []*member {
	for _, r := range list {
		r.roles += ", probe"
	}
	return list
}

// awaitStatus waits until a location has a status at all nodes.
func (c *regionSet) awaitStatus(t *testing.T, location routing.LocationName, want routing.Status) {
	t.Helper()
	for _, r := range c.list {
		wait(t, fmt.Sprintf("%s is %s at %s", location, want, r.name), func() bool { return r.State.Publisher.Load().Snapshot.LocationStatus(location) == want })
		r.State.Publisher.Flush()
	}
}

// TestOutageDrill checks that health checks, not the drill, withdraw the location, and
// that it returns after an abort.
func TestOutageDrill(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, strings.Replace(ownGateways, "ttl: 1}", "ttl: 1, "+quickMonitor+"}", 1), withProbes(withGateways(threeRegions())))
	us, eu, jp := c.list[0], c.list[1], c.list[2]
	c.awaitGateways(t)
	for _, location := range []routing.LocationName{"westus2", "westeurope", "japaneast"} {
		c.awaitStatus(t, location, routing.Online)
	}
	id := c.failingDrill(t, "outage")
	if a := eu.State.Publisher.Load().Assess("westus2"); a.OutOfService() || !a.Lost() {
		t.Errorf("got off %t, lost %t, want the location lost but not disabled", a.OutOfService(), a.Lost())
	}
	c.awaitStatus(t, "westus2", routing.Degraded)
	checkDrillIsNamed(t, eu, id)

	must[api.Change](t)(jp.Decide.Drills.AbortDrill(t.Context(), id, operatorTerms()))
	if status, _, _ := us.visit(t, "contoso.gtm.test"); status != 200 {
		t.Errorf("got status %d after the abort, want 200", status)
	}
	c.awaitStatus(t, "westus2", routing.Online)
	if got := jp.drillReport(t, id); got.Verdict != drill.NotMet || got.Detection.First.After < 2*time.Second || !got.Detection.Last.Known {
		t.Errorf("got %s, %+v, want not met, and a detection after two probes had timed out", got.Verdict, got.Detection)
	}
}

// checkDrillIsNamed checks that health, resolve and status give the drill as the cause.
func checkDrillIsNamed(t *testing.T, r *member, id string) {
	t.Helper()
	targets := must[api.Health](t)(r.API.Views.Health(t.Context())).Targets
	if !slices.ContainsFunc(targets, func(h api.TargetHealth) bool { return h.Reason == "drill" && strings.Contains(h.Detail, id) }) {
		t.Errorf("health: got %+v, want drill %s as a reason", targets, id)
	}
	if got := must[api.ResolveResult](t)(r.API.Views.Resolve(t.Context(), api.ResolveRequest{Name: "contoso", Type: "A", Explain: true})).TraceText; !strings.Contains(got, id) {
		t.Errorf("resolve: got\n%s\nwant drill %s", got, id)
	}
	for _, p := range must[api.Status](t)(r.API.Views.Status(t.Context())).Problems {
		if strings.Contains(p.Subject, "westus2") && (p.Severity != "info" || !strings.Contains(p.Text, id)) {
			t.Errorf("status: got %+v, want information that names the drill", p)
		}
	}
}
