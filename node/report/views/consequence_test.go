package views

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

// TestConsequences checks that problems caused by a lost location or node are grouped into one
// line, and that unrelated ones stay separate.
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
	problems = append(problems, api.Problem{Subject: "target/g4", Text: "g4 is down", FollowsFrom: "node/untold"})
	var got []string
	for _, p := range (&api.Status{Problems: problems}).Folded() {
		got = append(got, p.Text)
	}
	want := []string{
		"node one cannot be reached; g1 is down; 0 of 1 nodes are alive", "g2 is down", "shop is down", "clients are still sent to g1",
		"no gateway of japan is up; node three cannot be reached; g3 is down; 0 of 1 nodes are alive", "g4 is down",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
