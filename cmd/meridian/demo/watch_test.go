package demo

import (
	"testing"
	"time"
)

// TestWatchIsComplete checks that a server whose answers have not changed is watched
// until all servers have registered the change and answers have had time to follow.
func TestWatchIsComplete(t *testing.T) {
	now := time.Now()
	early, late := now.Add(-2*answerDelay), now.Add(-answerDelay/2)
	for name, tt := range map[string]struct {
		verdicts []time.Time // of three servers, the watched one first
		sweeps   int         // since its first changed answer
		want     bool
	}{
		"nobody":                {nil, 0, false},
		"alone":                 {[]time.Time{early}, 0, false},
		"alone, and it changed": {[]time.Time{early}, 2, true},
		"one is missing":        {[]time.Time{early, early}, 0, false},
		"the last has just":     {[]time.Time{early, late, early}, 0, false},
		"all long ago":          {[]time.Time{early, early, early}, 0, true},
		"all, first of answers": {[]time.Time{early, late, early}, 1, false},
	} {
		all := &statusChanges{missing: 3}
		w := &watch{sweeps: tt.sweeps, all: all}
		for i, v := range tt.verdicts {
			if all.add(v); i == 0 {
				w.seen.statusChanged = v
			}
		}
		if got := w.isComplete(now); got != tt.want {
			t.Errorf("%s: got over %v, want %v", name, got, tt.want)
		}
	}
}
