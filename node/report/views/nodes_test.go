package views

import (
	"strings"
	"testing"

	"meridian/cluster/intent"
	"meridian/node/nodetest"
)

func TestWitnessIsNotUnassigned(t *testing.T) {
	l := nodetest.Live(t, nodetest.Services)
	for roles, want := range map[string]bool{
		"probe": false, "probe admin": false,
		"probe dns": true, "probe gateway": true, "gateway admin": true, "admin": true,
	} {
		n := &intent.Node{Location: "lab", State: intent.Active, Roles: strings.Fields(roles)}
		if got := isUnassigned(n, l); got != want {
			t.Errorf("%s, in a location that is not in the plan: got %t, want %t", roles, got, want)
		}
	}
}
