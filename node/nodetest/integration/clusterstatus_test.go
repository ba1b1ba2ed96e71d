package integration

import (
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
)

// showsEverywhere waits until the problem with a code contains text on all running nodes,
// or until no node has it if text is empty.
func (c *regionSet) showsEverywhere(t *testing.T, code, text string) {
	t.Helper()
	for _, r := range c.list {
		if r.Node == nil {
			continue
		}
		wait(t, code+" with '"+text+"' at "+r.name, func() bool {
			got := problem(must[api.Status](t)(r.API.Views.Status(t.Context())), code)
			return strings.Contains(got, text) && (got == "") == (text == "")
		})
	}
}

func TestStatusShowsOtherNodes(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions())
	us, eu := c.list[0], c.list[1]
	broken := api.Problem{Severity: "critical", Code: "part_missing", Subject: "audit", Text: "no audit log"}
	eu.Base.Problems.Put(broken)
	c.showsEverywhere(t, broken.Code, broken.Text)
	if s := must[api.Status](t)(us.API.Views.Status(t.Context())); s.OK || problem(s, broken.Code) != "on eu-1: no audit log" {
		t.Errorf("got ok %v and %+v, want the problem of eu-1", s.OK, s.Problems)
	}
	eu.Base.Problems.Drop(broken.Subject)
	c.showsEverywhere(t, broken.Code, "")

	eu.Base.Problems.Put(broken)
	c.showsEverywhere(t, broken.Code, broken.Text)
	if err := eu.Base.Members.Cluster().Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	wait(t, "the report of eu-1 to expire", func() bool { return problem(must[api.Status](t)(us.API.Views.Status(t.Context())), broken.Code) == "" })
}

func TestStatusShowsDiversions(t *testing.T) {
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions())
	us := c.list[0]
	c.awaitNoSuspects(t)
	must[api.Change](t)(us.Decide.Drills.StartDrill(t.Context(), api.DrillOrder{Location: "japaneast", For: "1h", Share: "10%", Force: true}, operatorTerms()))
	c.showsEverywhere(t, "drill_running", "in japaneast, so 10% of its clients are sent elsewhere")
	c.showsEverywhere(t, "partly_drained", "")
	must[api.Change](t)(us.Node.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: "location/westeurope", Property: "shed", Text: "1024"}}, operatorTerms()))
	c.showsEverywhere(t, "partly_drained", "25% of its clients are sent elsewhere. To restore it, run: meridian location enable westeurope")
	us.mustSetDisabled(t, "westeurope", true)
	c.showsEverywhere(t, "partly_drained", "")
}
