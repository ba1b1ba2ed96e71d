package healthprobe

import (
	"testing"
	"time"

	"meridian/routing"
)

// TestDrillIsNoFlap checks that failures simulated by a drill take a target down, but
// cause no hold-down and need no release, unlike a real failure during the drill.
func TestDrillIsNoFlap(t *testing.T) {
	for _, c := range []struct {
		name     string
		failback Failback
		probes   []Reason
		want     routing.Health
	}{
		{"two drills", FailbackAuto, []Reason{ReasonDrill, ReasonOK, ReasonDrill, ReasonOK}, routing.Up},
		{"a failure after a drill", FailbackAuto, []Reason{ReasonDrill, ReasonOK, ReasonRefused, ReasonOK}, routing.Up},
		{"two failures", FailbackAuto, []Reason{ReasonRefused, ReasonOK, ReasonRefused, ReasonOK}, routing.Down},
		{"during a drill", FailbackAuto, []Reason{ReasonDrill}, routing.Down},
		{"manual failback", FailbackManual, []Reason{ReasonDrill, ReasonDrill, ReasonOK}, routing.Up},
		{"a failure during a drill", FailbackManual, []Reason{ReasonDrill, ReasonRefused, ReasonOK}, routing.Down},
	} {
		now := time.Unix(1000, 0)
		tracker := NewTracker("t", Check{Interval: time.Second, Failback: c.failback}, now)
		for _, reason := range append([]Reason{ReasonOK}, c.probes...) {
			now = now.Add(time.Second)
			tracker.Observe(now, Result{At: now, Reason: reason})
		}
		if got := tracker.health; got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

// TestOneSuccessEndsASimulatedFailure checks that only a real failure needs several successes.
func TestOneSuccessEndsASimulatedFailure(t *testing.T) {
	for first, want := range map[Reason]routing.Health{ReasonDrill: routing.Up, ReasonRefused: routing.Down} {
		now := time.Unix(1000, 0)
		tracker := NewTracker("t", Check{Interval: time.Second, Rise: 3, HoldDown: HoldDown{Off: true}}, now)
		for _, reason := range []Reason{ReasonOK, first, ReasonDrill, ReasonOK} {
			now = now.Add(time.Second)
			tracker.Observe(now, Result{At: now, Reason: reason})
		}
		if tracker.health != want {
			t.Errorf("after a failure with the reason %s: got %s, want %s", first, tracker.health, want)
		}
	}
}
