package main

import (
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestOwnViewIsShownBeforeTheNodeIsIsolated(t *testing.T) {
	for _, want := range []bool{false, true} {
		var out strings.Builder
		writeProblems(&out, &api.Status{Causes: []api.Cause{{OwnView: want}}}, false)
		if strings.Contains(out.String(), "only its own view") != want {
			t.Errorf("got %q, want a banner: %t", out.String(), want)
		}
	}
}
