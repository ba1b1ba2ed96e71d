package overrides

import (
	"strings"
	"testing"
	"time"

	"meridian/cluster/intent"
)

func TestRampNotes(t *testing.T) {
	c := intent.Command{Property: intent.Shed, Text: "3072", Detail: intent.Ramp{Over: 10 * time.Minute}.Detail()}
	if got := strings.Join(rampNotes(c), ""); !strings.Contains(got, "25%") || !strings.Contains(got, "10m") {
		t.Errorf("got %q, want the first share and the duration", got)
	}
	c.Detail = intent.Ramp{}.Detail()
	if got := rampNotes(c); got != nil {
		t.Errorf("got %q for a fixed share, want no note", got)
	}
}
