package plans

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/nodetest"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

const twoTeams = nodetest.Header + `profiles:
  - {name: pay, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1, alwaysServe: Enabled}]}
  - {name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, profile: pay}]}
`

// setTarget changes the endpoint of pay, with a token that is limited to the given profiles.
func (n *testNode) setTarget(t *testing.T, address string, dryRun bool, profiles ...string) (api.Change, error) {
	t.Helper()
	o := terms()
	o.Profiles, o.DryRun = profiles, dryRun
	var e api.ResourceEdit
	change := `[{"action":"update","kind":"endpoint","name":"pay/a","set":[{"key":"target","value":"` + address + `"}]}]`
	if err := json.Unmarshal([]byte(change), &e.Changes); err != nil {
		t.Fatal(err)
	}
	return n.Editor.EditResources(t.Context(), e, o)
}

func TestTeamNeitherSetsNorClearsTheHeldPlan(t *testing.T) {
	danger := ""
	n := startNode(t, t.TempDir(), twoTeams, func(o *Options) {
		fromAPI(o)
		o.CheckTraffic = func(context.Context, *snapshot.Generation, *snapshot.Generation) []safety.Violation {
			if danger == "" {
				return nil
			}
			return []safety.Violation{{Rule: catalogue.CheckLiveTraffic, Text: danger}}
		}
	})
	danger = "the team's mistake"
	_, err := n.setTarget(t, "192.0.2.2", false, "pay")
	if wantError(t, err, api.Conflict, danger); n.Status.showHeld() != nil || n.countEvents("plan_held") > 0 {
		t.Errorf("got held plan %+v and %d events, want neither", n.Status.showHeld(), n.countEvents("plan_held"))
	}

	danger = "the administrator's mistake"
	_, err = n.setTarget(t, "192.0.2.3", false)
	wantError(t, err, api.Conflict, danger)
	for _, danger = range []string{"another mistake", ""} {
		_, err := n.setTarget(t, "192.0.2.4", false, "pay")
		if held := n.Status.showHeld(); (err == nil) != (danger == "") || held == nil || !strings.Contains(held.Why, "administrator") {
			t.Errorf("with danger %q: got error %v and held plan %+v, want the administrator's", danger, err, held)
		}
	}
	if _, err := n.setTarget(t, "192.0.2.5", false); err != nil || n.Status.showHeld() != nil {
		t.Errorf("after the administrator's next edit: got error %v and held plan %+v, want neither", err, n.Status.showHeld())
	}
}

func TestSummaryOmitsOtherTeams(t *testing.T) {
	n := startNode(t, t.TempDir(), twoTeams, fromAPI)
	if c, err := n.setTarget(t, "192.0.2.2", true); err != nil || !strings.Contains(c.Answers.Text, "shop changed") {
		t.Fatalf("unrestricted: got %+v, %v; want both profiles", c.Answers, err)
	}
	for _, dryRun := range []bool{true, false} {
		c, err := n.setTarget(t, "192.0.2.2", dryRun, "pay")
		if err != nil || len(c.Answers.Profiles) != 1 || strings.Contains(c.Answers.Text, "shop") {
			t.Errorf("dry run %t: got %+v, %v; want only pay", dryRun, c.Answers, err)
		}
	}
}
