package plans

import (
	"testing"

	"meridian/admin/api"
	"meridian/node/state/snapshot"
)

// TestPlacedRefusals checks that another node's objection is reported at the source position of its
// value, if it concerns one.
func TestPlacedRefusals(t *testing.T) {
	b, err := parseBundle(nil, api.Bundle{Name: "mine.yaml", Document: "name: shop\nzone: gtm.example.com\nprofiles:\n  - name: shop\n    ttl: 5\n"})
	if err != nil {
		t.Fatal(err)
	}
	found := []api.PlanProblem{{File: snapshot.ProposedFile, Line: 1, Column: 70, Path: "profiles[0].ttl", Message: "no"}, {Message: "neither"}}
	locateProblems(found, b)
	held := &HeldPlan{Rejections: []api.PlanRefusal{{Name: "eu-1", Problems: found}}}
	const want = "plan held: node eu-1 cannot compile it: mine.yaml:5:10: profiles[0].ttl: no; node eu-1 cannot compile it: neither"
	if got := held.Error(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
