package routing

import (
	"strings"
	"testing"
)

func TestLocationOfANestedTarget(t *testing.T) {
	for parents, want := range map[string][2]LocationName{
		"a,a": {"a", "a"}, "a,": {"", "a"}, ",a": {"", "a"}, "a,b": {}, "a,b,,a": {}, ",": {},
	} {
		plan := &Plan{Profiles: []Profile{{Name: "pool", Endpoints: []Endpoint{{}}}, {Name: "parent"}}}
		for at := range strings.SplitSeq(parents, ",") {
			e := Endpoint{Target: Target{Kind: TargetProfile, Profile: "pool"}, Location: LocationName(at), Bound: at != ""}
			plan.Profiles[1].Endpoints = append(plan.Profiles[1].Endpoints, e)
		}
		if got := [2]LocationName{plan.Homes()[0], plan.Whereabouts()[0]}; got != want {
			t.Errorf("with parents in %q: got home and whereabouts %q, want %q", parents, got, want)
		}
	}
}
