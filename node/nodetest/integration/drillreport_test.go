package integration

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/internal/testing/longtest"
)

// failingDrill starts a drill of West US 2 in which no request may fail, and makes one
// request fail. It returns the drill's id.
func (c *regionSet) failingDrill(t *testing.T, mode string) string {
	t.Helper()
	c.awaitNoSuspects(t)
	order := api.DrillOrder{Location: "westus2", Mode: mode, For: "1h", Force: true, Hypothesis: &api.DrillHypothesis{MaxErrors: new(int64)}}
	id := strings.TrimPrefix(must[api.Change](t)(c.list[1].Decide.Drills.StartDrill(t.Context(), order, operatorTerms())).Object, "drill/")
	if status, _, _ := c.list[0].visit(t, "contoso.gtm.test"); status != 503 {
		t.Fatalf("got status %d in %s mode, want 503", status, mode)
	}
	return id
}

// listed returns the result of a drill in a node's list, which never asks other nodes.
func (r *member) listed(t *testing.T, id string) string {
	t.Helper()
	all := must[api.Drills](t)(r.Decide.Drills.Drills(t.Context(), 100)).Drills
	if i := slices.IndexFunc(all, func(d api.Drill) bool { return d.ID == id }); i >= 0 {
		return all[i].Verdict
	}
	return ""
}

// TestDrillReportOutlivesItsRegion checks that the report is stored without being
// requested, and reads the same at all nodes after the drilled region is gone.
func TestDrillReportOutlivesItsRegion(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, ownGateways, withGateways(threeRegions()))
	us, eu, jp := c.list[0], c.list[1], c.list[2]
	c.awaitGateways(t)
	c.down(t, jp) // it learns of the drill only from the stored report
	id := c.failingDrill(t, "loss")
	must[api.Change](t)(eu.Decide.Drills.AbortDrill(t.Context(), id, operatorTerms()))
	wait(t, "the result in the list", func() bool { return eu.listed(t, id) == "not_met" })
	wait(t, "the final result", func() bool { return !eu.drill(t, id).Provisional })
	c.up(t, jp)
	wait(t, "the replicated result", func() bool { return jp.listed(t, id) == "not_met" })
	wait(t, "the reply of jp-1", func() bool { return len(eu.drillReport(t, id).Missing) == 0 })
	want := must[api.DrillReport](t)(eu.Decide.Drills.DrillReport(t.Context(), id, "markdown", nil)).Body
	if !bytes.Contains(want, []byte("Refused 1 request")) || !bytes.Contains(want, []byte("detection would add")) {
		t.Fatalf("got\n%s\nwant the refused request and the expected detection time", want)
	}

	c.down(t, us, eu)
	c.up(t, eu)
	for _, r := range []*member{eu, jp} {
		if got := r.listed(t, id); got != "not_met" {
			t.Errorf("%s: got %q in the list, want not_met", r.name, got)
		}
		if got := must[api.DrillReport](t)(r.Decide.Drills.DrillReport(t.Context(), id, "markdown", nil)).Body; !bytes.Equal(got, want) {
			t.Errorf("%s: got\n%s\nwant\n%s", r.name, got, want)
		}
	}
}

// TestDrillReportWithLateLog checks that the report names a gateway that is down when
// the drill ends, and is completed when the gateway returns.
func TestDrillReportWithLateLog(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, ownGateways, withGateways(threeRegions()))
	us, eu := c.list[0], c.list[1]
	c.awaitGateways(t)
	id := c.failingDrill(t, "loss")
	wait(t, "the failure in the log", func() bool { return eu.drillReport(t, id).Failures.Refused == 1 })
	c.down(t, us)
	must[api.Change](t)(eu.Decide.Drills.AbortDrill(t.Context(), id, operatorTerms()))
	if d := eu.drill(t, id); d.Verdict != "not_measurable" || !slices.Equal(d.Missing, []string{"us-1"}) || len(d.Incomplete) == 0 {
		t.Errorf("got %q, missing %q, incomplete %q, want it not measurable without us-1", d.Verdict, d.Missing, d.Incomplete)
	}
	c.up(t, us)
	for _, r := range c.list {
		wait(t, "the completed result at "+r.name, func() bool { return r.listed(t, id) == "not_met" })
		if got := r.drillReport(t, id); got.Verdict != drill.NotMet || got.Failures.Refused != 1 || len(got.Missing) > 0 {
			t.Errorf("%s: got %s, %+v, missing %q, want the refused request", r.name, got.Verdict, got.Failures, got.Missing)
		}
	}
}

// TestDrillWithRejectedRequests checks that a drill is not met if the other location
// responds with 401, and that this does not become the baseline of the next drill.
func TestDrillWithRejectedRequests(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, ownGateways, withGateways(threeRegions()))
	us := c.list[0]
	rejecting := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	t.Cleanup(rejecting.Close)
	for _, r := range c.list[1:] {
		c.down(t, r)
		r.backend = rejecting
		c.up(t, r)
	}
	c.awaitGateways(t)
	for range 2 {
		c.awaitNoSuspects(t)
		order := api.DrillOrder{Location: "westus2", For: "1h", Force: true, Hypothesis: &api.DrillHypothesis{MaxErrors: new(int64)}}
		id := strings.TrimPrefix(must[api.Change](t)(us.Decide.Drills.StartDrill(t.Context(), order, operatorTerms())).Object, "drill/")
		for range 20 {
			us.visit(t, "contoso.gtm.test")
		}
		wait(t, "the requests in the log", func() bool { return us.drillReport(t, id).Failures.Requests == 20 })
		must[api.Change](t)(us.Decide.Drills.AbortDrill(t.Context(), id, operatorTerms()))
		if d := us.drill(t, id); d.Verdict != "not_met" || len(d.Regressions) != 1 || !strings.Contains(d.Regressions[0], "20 of 20 requests were rejected") {
			t.Errorf("got %q because of %q, want it not met because of the rejected requests", d.Verdict, d.Regressions)
		}
	}
}
