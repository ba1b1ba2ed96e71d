package notify

import (
	"testing"
	"time"
)

// TestPauseAfter: costly polls are rarer, and one that stalled does not silence the node.
func TestPauseAfter(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{
		time.Millisecond:       20 * time.Millisecond,
		200 * time.Millisecond: 4 * time.Second,
		statusTimeout:          10 * time.Second,
		time.Hour:              10 * time.Second,
	} {
		if got := pauseAfter(took); got != want {
			t.Errorf("a poll of %v: got a pause of %v, want %v", took, got, want)
		}
	}
}
