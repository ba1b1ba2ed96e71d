package integration

import (
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/internal/testing/longtest"
	"meridian/node/state/snapshot"
)

// TestSwitching disables and enables locations in a cluster of three.
func TestSwitching(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions())
	c.awaitReachable(t)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *regionSet)
	}{
		{"everywhere", testSwitchEverywhere},
		{"again", testSwitchAgain},
		{"forecast", testForecast},
		{"dry run", testSwitchDryRun},
		{"minimum", testSwitchMinimum},
		{"unknown", testSwitchUnknown},
		{"lease", testSwitchLease},
		{"forced", testForcedHealth},
		{"freeze", testFreeze},
		{"waits", testSwitchWaits},
	} {
		c.awaitNoSuspects(t)
		t.Run(test.name, func(t *testing.T) { test.run(t, c) })
	}
}

// testSwitchEverywhere checks that when a disable returns, all nodes have withdrawn the location
// from DNS and saved the override.
func testSwitchEverywhere(t *testing.T, c *regionSet) {
	before := c.list[0].contoso(t)
	for i, r := range c.list {
		location, answer := before, ""
		for _, x := range []struct{ id, addr string }{{"westus2", "192.0.2.10"}, {"westeurope", "192.0.2.20"}, {"japaneast", "192.0.2.30"}} {
			if x.addr == before {
				location, answer = x.id, x.addr
			}
		}
		out := r.mustSetDisabled(t, location, true)
		if !out.Reached || len(out.Applied) != 3 || len(out.Missing) != 0 || out.Durable != 3 || out.ID == "" {
			t.Errorf("node %d: got %+v, want it applied and durable at three nodes", i, out)
		}
		for _, at := range c.list {
			if got := at.contoso(t); got == answer {
				t.Errorf("%s off at %s: %s still answers %s", location, r.name, at.name, got)
			}
			line := `msg="setting changed" object=location/` + location + ` setting=disableGateway value="true, by `
			wait(t, at.name+" logging "+line, func() bool { return strings.Contains(at.files.log.String(), line) })
		}
		r.mustSetDisabled(t, location, false)
		for _, at := range c.list {
			if got := at.contoso(t); got != answer {
				t.Errorf("%s on at %s: %s answers %s, want %s", location, r.name, at.name, got, answer)
			}
		}
	}
	if got := c.list[2].activeOverrides(t, "westus2"); len(got) != 0 {
		t.Errorf("enabled again: got intent %v, want none", got)
	}
}

// activeOverrides returns the overrides in effect for a location.
func (r *member) activeOverrides(t *testing.T, location string) []api.Intent {
	t.Helper()
	l := must[api.Location](t)(r.Node.API.Views.Location(t.Context(), location))
	return l.Settings[0].Layers
}

// testSwitchAgain checks that repeating an override changes nothing.
func testSwitchAgain(t *testing.T, c *regionSet) {
	c.list[0].mustSetDisabled(t, "japaneast", true)
	if out := c.list[1].mustSetDisabled(t, "japaneast", true); !out.Noop || out.ID != "" || !out.Reached {
		t.Errorf("again, elsewhere: got %+v, want no change", out)
	}
	c.list[2].mustSetDisabled(t, "japaneast", false)
	if out := c.list[0].mustSetDisabled(t, "japaneast", false); !out.Noop {
		t.Errorf("enabled again: got %+v, want no change", out)
	}
}

// testSwitchDryRun checks that a dry run reports the changed answers without applying them.
func testSwitchDryRun(t *testing.T, c *regionSet) {
	terms := operatorTerms()
	terms.DryRun = true
	answer := c.list[0].contoso(t)
	location := map[string]string{"192.0.2.10": "westus2", "192.0.2.20": "westeurope", "192.0.2.30": "japaneast"}[answer]
	out, err := c.list[1].setDisabled(t, location, true, terms)
	if err != nil || !out.DryRun || out.ID != "" || out.Answers == nil || len(out.Answers.Profiles) == 0 {
		t.Errorf("got %+v, %v, want a change of answers", out, err)
	}
	if got := c.list[1].contoso(t); got != answer {
		t.Errorf("after a dry run: got %s, want %s still", got, answer)
	}
}

// testSwitchMinimum: the last enabled location stays, unless its rule is
// bypassed.
func testSwitchMinimum(t *testing.T, c *regionSet) {
	c.list[0].mustSetDisabled(t, "westus2", true)
	c.list[1].mustSetDisabled(t, "westeurope", true)
	_, err := c.list[2].setDisabled(t, "japaneast", true, operatorTerms())
	wantRefusal(t, "the last location", err, api.Conflict, "minEnabledLocations")
	if got := c.list[0].contoso(t); got != "192.0.2.30" {
		t.Errorf("got %s, want the last location", got)
	}
	terms := operatorTerms()
	terms.Bypass = []string{catalogue.CheckMinEnabled}
	if _, err := c.list[2].setDisabled(t, "japaneast", true, terms); err != nil {
		t.Errorf("bypassed: got %v", err)
	}
	for _, r := range c.list {
		if got := r.contoso(t); got != "NXDOMAIN" {
			t.Errorf("%s with nothing on: got %s, want NXDOMAIN, as in Azure", r.name, got)
		}
		if !hasEvent(r.Node, "switched", "location westus2 is disabled, by alice: test") {
			t.Errorf("%s: no event tells of the switch: %v", r.name, kinds(r.Node))
		}
	}
	for _, id := range []string{"westus2", "westeurope", "japaneast"} {
		c.list[0].mustSetDisabled(t, id, false)
	}
}

// testSwitchUnknown checks that an object that is not in the plan can be neither overridden nor
// reset.
func testSwitchUnknown(t *testing.T, c *regionSet) {
	_, err := c.list[0].setDisabled(t, "atlantis", true, operatorTerms())
	wantRefusal(t, "off", err, api.NotFound, "atlantis")
	_, err = c.list[0].Node.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: "location/atlantis", Property: "disableGateway", Reset: true}}, operatorTerms())
	wantRefusal(t, "reset", err, api.NotFound, "atlantis")
	_, err = c.list[0].Node.Declare.Overrides.Change(t.Context(), "nothing", operatorTerms())
	wantRefusal(t, "change", err, api.NotFound, "nothing")
}

// testSwitchLease checks that a temporary override expires on all nodes.
func testSwitchLease(t *testing.T, c *regionSet) {
	out := must[api.Change](t)(c.list[1].Node.Declare.Overrides.Switch(t.Context(), []api.Switch{{
		Object: "location/westeurope", Property: "disableGateway", Text: snapshot.True, For: time.Second,
	}}, operatorTerms()))
	if out.Until == nil || !out.Reached {
		t.Errorf("got %+v, want an end", out)
	}
	for _, r := range c.list {
		wait(t, "the end of the lease at "+r.name, func() bool { return len(r.activeOverrides(t, "westeurope")) == 0 })
	}
	if late := time.Since(*out.Until); late < -100*time.Millisecond || late > 5*time.Second {
		t.Errorf("ended %v after its end", late)
	}
}

// testForcedHealth checks that a forced health status applies on all nodes until it is reset.
func testForcedHealth(t *testing.T, c *regionSet) {
	force := func(s api.Switch) {
		t.Helper()
		for id := range c.list[0].State.Publisher.Load().Index.Monitor {
			s.Object, s.Property = "target/"+string(id), "verdict"
			if strings.Contains(string(id), "192.0.2.10") {
				must[api.Change](t)(c.list[2].Node.Declare.Overrides.Switch(t.Context(), []api.Switch{s}, operatorTerms()))
			}
		}
	}
	status := func(r *member) string {
		return must[api.Location](t)(r.Node.API.Views.Location(t.Context(), "westus2")).Status
	}
	force(api.Switch{Text: "down"})
	for _, r := range c.list {
		if got := status(r); got != "Degraded" {
			t.Errorf("forced down: %s says %s", r.name, got)
		}
	}
	c.list[0].mustSetDisabled(t, "westus2", true)
	_, err := c.list[1].setDisabled(t, "westus2", false, operatorTerms())
	wantRefusal(t, "enabling what is down", err, api.Conflict, catalogue.CheckDegraded)
	terms := operatorTerms()
	terms.Bypass = []string{catalogue.CheckDegraded}
	if _, err := c.list[1].setDisabled(t, "westus2", false, terms); err != nil {
		t.Errorf("bypassed: got %v", err)
	}
	force(api.Switch{Reset: true})
	if got := status(c.list[0]); got == "Degraded" {
		t.Errorf("taken back: got %s", got)
	}
}

// testFreeze checks that failover is paused and resumed on all nodes.
func testFreeze(t *testing.T, c *regionSet) {
	freeze := api.Switch{Object: string(intent.ServiceObject), Property: string(intent.Frozen), Text: snapshot.True, For: time.Hour}
	must[api.Change](t)(c.list[0].Node.Declare.Overrides.Switch(t.Context(), []api.Switch{freeze}, operatorTerms()))
	for _, r := range c.list {
		if f := must[api.Freeze](t)(r.Node.Declare.Overrides.ReadFreeze(t.Context())); !f.Frozen || f.Intent == nil || f.Intent.By != "alice" {
			t.Errorf("%s: got %+v, want it frozen by alice", r.name, f)
		}
		if got := problem(must[api.Status](t)(r.Node.API.Views.Status(t.Context())), "frozen"); got == "" {
			t.Errorf("%s: status does not tell of the freeze", r.name)
		}
	}
	freeze.Text, freeze.For, freeze.Reset = "", 0, true
	must[api.Change](t)(c.list[1].Node.Declare.Overrides.Switch(t.Context(), []api.Switch{freeze}, operatorTerms()))
	for _, r := range c.list {
		if f := must[api.Freeze](t)(r.Node.Declare.Overrides.ReadFreeze(t.Context())); f.Frozen {
			t.Errorf("%s: still frozen", r.name)
		}
	}
}

// testSwitchWaits checks that a change reaches the running nodes, and stays incomplete until a
// stopped node returns.
func testSwitchWaits(t *testing.T, c *regionSet) {
	gone := c.list[2]
	c.down(t, gone)
	out := c.list[0].mustSetDisabled(t, "westeurope", true)
	if !out.Reached || len(out.Applied) != 2 || len(out.Missing) != 1 || out.Missing[0].Name != "jp-1" || out.Missing[0].Reachable || out.Durable != 2 {
		t.Errorf("a node is gone: got %+v, want it applied at two, one out of reach", out)
	}
	terms := operatorTerms()
	terms.Wait, terms.Timeout = api.WaitAll, 300*time.Millisecond
	if out := must[api.Change](t)(c.list[0].Node.Declare.Overrides.Change(t.Context(), out.ID, terms)); out.Reached {
		t.Errorf("waiting for all: got %+v, want it not reached", out)
	}
	terms.Wait = api.WaitNone
	if out := must[api.Change](t)(c.list[0].Node.Declare.Overrides.Change(t.Context(), out.ID, terms)); !out.Reached {
		t.Errorf("waiting for none: got %+v, want it reached", out)
	}
	c.up(t, gone)
	terms.Wait, terms.Timeout = api.WaitAll, patience
	if out := must[api.Change](t)(c.list[0].Node.Declare.Overrides.Change(t.Context(), out.ID, terms)); !out.Reached || len(out.Applied) != 3 {
		t.Errorf("when it is back: got %+v, want it everywhere", out)
	}
	if got := gone.activeOverrides(t, "westeurope"); len(got) != 1 || got[0].By != "alice" || got[0].Node != "us-1" {
		t.Errorf("at the node that was gone: got %+v", got)
	}
}
