package lifecycle

import (
	"testing"
	"time"
)

// TestSuspension checks that a gap on either clock restarts the running time.
func TestSuspension(t *testing.T) {
	start := time.Now()
	wall := start.Round(0) // without a monotonic reading: as after the clock was set
	for name, test := range map[string]struct {
		last, now time.Time
		restarted bool
	}{
		"runs":                    {start.Add(time.Minute), start.Add(time.Minute + SuspendThreshold - 1), false},
		"was stopped":             {start.Add(time.Minute), start.Add(time.Minute + SuspendThreshold), true},
		"machine was suspended":   {wall.Add(time.Minute), wall.Add(time.Hour), true},
		"clock was set back":      {wall.Add(time.Minute), wall.Add(-time.Hour), false},
		"clock was set a bit off": {wall.Add(time.Minute), wall.Add(time.Minute + time.Second), false},
	} {
		p, want := heartbeat{since: start, first: start, last: test.last}, start
		if test.restarted {
			want = test.now
		}
		for _, later := range []time.Duration{0, time.Second, resumeWindow} {
			got, resumed := p.beat(test.now.Add(later))
			if !got.Equal(want) || resumed != (test.restarted && later < resumeWindow) {
				t.Errorf("%s, %v later: got it running since %v and resumed %t, want since %v", name, later, got, resumed, want)
			}
		}
	}
}

// TestSlowStart: a node that took long to start was not suspended, and accepts changes.
func TestSlowStart(t *testing.T) {
	start := time.Now()
	p := heartbeat{since: start, last: start}
	for _, after := range []time.Duration{SuspendThreshold, SuspendThreshold + time.Second} {
		if _, resumed := p.beat(start.Add(after)); resumed {
			t.Errorf("%v after the start: got resumed, want not", after)
		}
	}
}
