package base

import (
	"testing"
	"time"
)

// TestPulse: a node that did not run for a while, by either clock, begins anew.
func TestPulse(t *testing.T) {
	start := time.Now()
	wall := start.Round(0) // without a monotonic reading: as after the clock was set
	for name, test := range map[string]struct {
		last, now time.Time
		restarted bool
	}{
		"runs":                    {start.Add(time.Minute), start.Add(time.Minute + PauseTime - 1), false},
		"was stopped":             {start.Add(time.Minute), start.Add(time.Minute + PauseTime), true},
		"machine was suspended":   {wall.Add(time.Minute), wall.Add(time.Hour), true},
		"clock was set back":      {wall.Add(time.Minute), wall.Add(-time.Hour), false},
		"clock was set a bit off": {wall.Add(time.Minute), wall.Add(time.Minute + time.Second), false},
	} {
		p, want := pulse{since: start, last: test.last}, start
		if test.restarted {
			want = test.now
		}
		if got := p.beat(test.now); !got.Equal(want) || !p.beat(test.now.Add(time.Second)).Equal(want) {
			t.Errorf("%s: got it running since %v, want %v", name, got, want)
		}
	}
}
