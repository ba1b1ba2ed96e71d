package views

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

// TestConsequences checks that problems caused by a lost location or node name it as their
// cause, and that unrelated ones do not.
func TestConsequences(t *testing.T) {
	causes := map[string][]string{
		"target/g1": {"location/westus", "node/one"}, "target/g2": {"location/westus", "node/two"}, "location/westus": {"location/westus", "node/one"},
		"node/three": {"location/japan"}, "target/g3": {"location/japan", "node/three"}, "location/japan": {"location/japan", "node/three"},
	}
	problems := []api.Problem{
		{Code: "target_down", Subject: "target/g1", Text: "g1 is down"},
		{Code: catalogue.NodeUnreachable, Subject: "node/one", Text: "node one cannot be reached"},
		{Code: "capacity", Subject: "location/westus", Text: "0 of 1 nodes are alive"},
		{Code: "target_down", Subject: "target/g2", Text: "g2 is down"},
		{Code: "target_down", Subject: "target/shop", Text: "shop is down"},
		{Code: "down_unconfirmed", Subject: "target/g1", Text: "clients are still sent to g1"},
		{Code: catalogue.NodeUnreachable, Subject: "node/three", Text: "node three cannot be reached"},
		{Code: "target_down", Subject: "target/g3", Text: "g3 is down"},
		{Code: "capacity", Subject: "location/japan", Text: "0 of 1 nodes are alive"},
		{Code: catalogue.LocationLost, Subject: "location/japan", Text: "no gateway of japan is up"},
	}
	setFollowsFrom(problems, causes)
	got := map[string][]string{}
	for _, p := range problems {
		got[p.FollowsFrom] = append(got[p.FollowsFrom], p.Text)
	}
	want := map[string][]string{
		"": {
			"node one cannot be reached", "g2 is down", "shop is down", "clients are still sent to g1",
			"no gateway of japan is up",
		},
		"node/one":       {"g1 is down", "0 of 1 nodes are alive"},
		"location/japan": {"node three cannot be reached", "g3 is down", "0 of 1 nodes are alive"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
