package views

import (
	"testing"
	"time"

	"meridian/healthprobe"
	"meridian/routing"
)

// TestInconclusiveProbes checks that status reports a prober whose recent probes were all inconclusive.
func TestInconclusiveProbes(t *testing.T) {
	at := time.Unix(1000, 0)
	taught := healthprobe.Verdict{Last: healthprobe.Result{At: at, Reason: healthprobe.ReasonRefused}}
	troubled := healthprobe.Verdict{Trouble: healthprobe.Result{At: at, Reason: healthprobe.ReasonNoRoute, Detail: "no route to 192.0.2.1"}}
	for _, tt := range []struct {
		name     string
		verdicts []healthprobe.Verdict
		want     string
	}{
		{"no targets", nil, ""},
		{"not probed yet", []healthprobe.Verdict{{}}, ""},
		{"one of two taught something", []healthprobe.Verdict{troubled, taught}, ""},
		{"none did", []healthprobe.Verdict{troubled, troubled}, "all probes from this node are inconclusive, so it cannot detect health changes: no_route (no route to 192.0.2.1)"},
	} {
		got := ""
		for _, p := range inconclusiveProblem(tt.verdicts) {
			got += p.Text
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// TestFailingTargetsWithoutStatus checks that status is not clean while targets without a health status fail their
// probes.
func TestFailingTargetsWithoutStatus(t *testing.T) {
	failed := healthprobe.Verdict{Target: "shop/a", Last: healthprobe.Result{At: time.Unix(1000, 0), Reason: healthprobe.ReasonRefused}}
	down := failed
	down.Health = routing.Down
	for _, tt := range []struct {
		name     string
		verdicts []healthprobe.Verdict
		want     string
	}{
		{"not probed yet", []healthprobe.Verdict{{}}, ""},
		{"judged", []healthprobe.Verdict{down}, ""},
		{"one of two failed before any verdict", []healthprobe.Verdict{failed, down}, "1 target has no health status yet and failed its latest probe: shop/a (refused)"},
	} {
		got := ""
		for _, p := range uncheckedProblem(tt.verdicts) {
			got += p.Text
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
