package snapshot

import (
	"testing"

	"meridian/cluster/intent"
	"meridian/internal/drill"
	"meridian/routing"
)

// Gateways call Assess for every request.
func TestAssessDoesNotAllocate(t *testing.T) {
	l := served(t, compiled(t, slowDocument, nil))
	l = l.WithOverrides(l.FoldInput([]intent.Held{{
		Object: intent.LocationObject("westus2"), Property: intent.DisableGateway, Layer: intent.Drill,
		Text: True, For: intent.MaxFor, Detail: []byte(`{"mode":"outage"}`),
	}}))
	l.Snapshot = l.Folding.Snapshot()
	l.CacheAssessments()
	for name, want := range map[routing.LocationName]drill.Mode{"westus2": drill.Outage, "westeurope": ""} {
		var got drill.Mode
		if allocs := testing.AllocsPerRun(100, func() { got = l.Assess(name).Drill }); got != want || allocs != 0 {
			t.Errorf("%s: got %q with %v allocations, want %q with none", name, got, allocs, want)
		}
	}
}
