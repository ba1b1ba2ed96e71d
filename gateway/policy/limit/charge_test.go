package limit

import (
	"testing"
	"time"
)

func TestChargesOfALocation(t *testing.T) {
	a, b := New(Options{}), New(Options{})
	now := time.Now()
	a.Charge("k", 1000, time.Minute, 700, now)
	if err := b.Merge("a", a.Usage(now), now); err != nil {
		t.Fatal(err)
	}
	if left, wait := b.Balance("k", 1000, time.Minute, 300, now); left != 300 || wait != 0 {
		t.Errorf("at the peer: got %d and %v, want all of the remaining 300 immediately", left, wait)
	}
	now = now.Add(20 * time.Second)
	a.Charge("k", 1000, time.Minute, 500, now)
	if left, wait := a.Balance("k", 1000, time.Minute, 1, now); left != -200 || wait != 40*time.Second {
		t.Errorf("after an overshoot: got %d and %v, want -200 and 40s", left, wait)
	}
}
