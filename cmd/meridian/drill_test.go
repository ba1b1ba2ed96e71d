package main

import (
	"strings"
	"testing"

	"meridian/admin/api"
)

// TestWriteDrill: figures are shown only for the time since the drill's start.
func TestWriteDrill(t *testing.T) {
	before := api.DrillPoint{Second: 0, Answers: 1, Arrivals: 1, Errors: 7}
	for want, curve := range map[string][]api.DrillPoint{
		"nothing is measured yet": {before},
		"after 2 s: 0.0 % of answers, 25.0 % of arrivals, 3 errors since the start": {before, {Second: 1, Errors: 2}, {Second: 2, Arrivals: .25, Errors: 1}},
	} {
		var b strings.Builder
		writeDrill(&b, &api.Drill{ID: "d1", State: "running", Curve: curve})
		if got := b.String(); !strings.HasSuffix(got, "\n"+want+"\n") {
			t.Errorf("got\n%swant %q last", got, want)
		}
	}
}

// TestWriteDrillMissing: a verdict is not shown without the nodes that it leaves out.
func TestWriteDrillMissing(t *testing.T) {
	var b strings.Builder
	writeDrill(&b, &api.Drill{ID: "d1", State: "ended", Verdict: "met", Missing: []string{"eu-1", "jp-1"}})
	if got, want := b.String(), "hypothesis: met\nwarning: without the measurements of eu-1, jp-1,"; !strings.Contains(got, want) {
		t.Errorf("got\n%swant %q", got, want)
	}
}
