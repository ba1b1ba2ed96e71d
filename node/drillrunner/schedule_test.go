package drillrunner

import (
	"testing"
	"time"

	"meridian/internal/drill"
)

// TestTwoSchedulesAtOnce: of two drills that are due together each is tried every
// few seconds, and the first refusal is reported.
func TestTwoSchedulesAtOnce(t *testing.T) {
	d := Runner{tried: map[string]attempt{}}
	tries, firsts := 0, 0
	for i := range 10 {
		at := time.Unix(0, 0).Add(time.Duration(i) * time.Second)
		for _, s := range []drill.Spec{{ID: "a-1", Schedule: "a"}, {ID: "b-1", Schedule: "b"}} {
			try, first := d.shouldTry(s, at)
			if try {
				tries++
			}
			if first {
				firsts++
			}
		}
	}
	if tries != 4 || firsts != 2 {
		t.Errorf("got %d tries and %d first ones in 10 s, want 4 and 2", tries, firsts)
	}
}
