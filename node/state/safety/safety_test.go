package safety

import (
	"testing"
	"time"
)

// TestShiftsOfAMinute checks that the traffic shifts of plans add up, and expire after a minute.
func TestShiftsOfAMinute(t *testing.T) {
	var s Shifts
	start := time.Now()
	s.Add(start, 30)
	s.Add(start.Add(40*time.Second), 25)
	for after, want := range map[time.Duration]float64{41 * time.Second: 55, 59 * time.Second: 55} {
		if got := s.LastMinute(start.Add(after)); got != want {
			t.Errorf("after %v: got %v %%, want %v", after, got, want)
		}
	}
	if got := s.LastMinute(start.Add(61 * time.Second)); got != 25 {
		t.Errorf("after 61 s: got %v %%, want 25", got)
	}
	if got := s.LastMinute(start.Add(101 * time.Second)); got != 0 || len(s.latest) != 0 {
		t.Errorf("after 101 s: got %v %% of %d plans, want nothing", got, len(s.latest))
	}
}
