package integration

import (
	"os"
	"slices"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/node/base/overridetable"
	"meridian/node/state/snapshot"
)

// TestDamagedStateIsReplaced checks that a starting node repairs damaged replicated state on disk
// from the previous generation, without renewing temporary overrides.
func TestDamagedStateIsReplaced(t *testing.T) {
	w := newNodeDir(t, threePlaces)
	n := w.start(t, nil)
	r := &member{Node: n, name: "a-1"}
	r.mustSetDisabled(t, "westus2", true)
	until := must[api.Change](t)(n.Declare.Overrides.Switch(t.Context(), []api.Switch{
		{Object: "location/westeurope", Property: "disableGateway", Text: snapshot.True, For: time.Hour},
	}, api.ChangeOptions{By: "alice", Reason: "test"})).Until
	r.mustSetDisabled(t, "westus2", false)
	stop(t, n)
	file := w.path("data/" + overridetable.File + ".current")
	damaged := must[[]byte](t)(os.ReadFile(file))
	damaged[len(damaged)/2] ^= 1
	if err := os.WriteFile(file, damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	n = w.start(t, nil)
	if !hasEvent(n, "state_damaged", "previous generation") {
		t.Fatalf("got %v, want the damage told of", kinds(n))
	}
	if err := os.Remove(w.path("data/" + overridetable.File + ".previous")); err != nil {
		t.Fatal(err)
	}
	stop(t, n)
	n = w.start(t, nil)
	if slices.Contains(kinds(n), "state_damaged") {
		t.Errorf("got %v, want the state replaced at the start before", kinds(n))
	}
	l := must[api.Location](t)(n.API.Views.Location(t.Context(), "westeurope"))
	if !l.DisableGateway || l.Settings[0].Intent.Until == nil || l.Settings[0].Intent.Until.After(until.Add(time.Second)) {
		t.Errorf("got %+v, want it off until %v", l.Settings, until)
	}
}
