//go:build linux

package harness

import (
	"slices"
	"testing"
	"time"
)

// Always polls for the time given and fails the test when ok does not hold.
func Always(t *testing.T, during time.Duration, what string, ok func() (holds bool, seen string)) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(during); time.Now().Before(end); <-tick.C {
		if holds, seen := ok(); !holds {
			t.Fatalf("%s: not so any more: %s", what, seen)
		}
	}
}

// StartTime is how long a node may take until it is ready, on a busy machine.
const StartTime = time.Minute

// Timely checks that the median of three measurements is within a limit: a busy
// machine may delay one of them, but not two. The third is skipped if the first two
// are on the same side of the limit, because it cannot change the result. Timely
// returns the median, or the longer of two measurements.
func Timely(t *testing.T, what string, limit time.Duration, measure func() time.Duration) time.Duration {
	t.Helper()
	took := []time.Duration{measure(), measure()}
	if (took[0] > limit) != (took[1] > limit) {
		took = append(took, measure())
	}
	m := Median(took)
	if m > limit {
		t.Errorf("%s: got %v, want a median of at most %v", what, took, limit)
	}
	return m
}

// Median returns the middle value, or the greater of the two middle values.
func Median(values []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

// Pause lets the processes under test run for a time.
func Pause(t *testing.T, d time.Duration) {
	t.Helper()
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-t.Context().Done():
	}
}

// ConvergeTime is the timeout for a change to reach all regions on a busy machine. It is not a
// performance target.
const ConvergeTime = 15 * time.Second
