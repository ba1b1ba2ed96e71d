package main

import (
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
)

func TestHealthOfRecoveredTarget(t *testing.T) {
	until := time.Unix(1_800_000_000, 0)
	for want, target := range map[string]api.TargetHealth{
		"held down until " + formatTime(&until): {HeldUntil: &until},
		"failback is manual":                    {AwaitsRelease: true},
	} {
		target.ID, target.Verdict, target.Reason = "shop/us", "down", "refused"
		var out strings.Builder
		writeHealth(&out, &api.Health{Targets: []api.TargetHealth{target}})
		if got := out.String(); !strings.Contains(got, want) || !strings.Contains(got, "meridian health release shop/us") || strings.Contains(got, "refused") {
			t.Errorf("got\n%s\nwant %q and the release command instead of the old failure", got, want)
		}
	}
}
