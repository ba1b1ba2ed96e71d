package admin

import (
	"strings"
	"testing"
)

func TestIneffectiveBypass(t *testing.T) {
	got := ineffectiveBypass([]string{"degraded", "noSuchCheck", "capacity", "minEnabledLocations"})
	if len(got) != 2 || !strings.Contains(got[0].Text, "liveTraffic") || !strings.Contains(got[1].Text, "force") {
		t.Errorf("got %+v, want the allowed names for noSuchCheck, and force for capacity", got)
	}
}
