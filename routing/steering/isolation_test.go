package steering

import (
	"testing"

	"meridian/routing"
)

func TestIsolatedLocationFailsOpen(t *testing.T) {
	for name, tt := range map[string]struct {
		errors                        float64
		silent, frozen, standby, want bool
	}{
		"all requests fail":     {errors: 1, silent: true, want: true},
		"some succeed":          {errors: 0.9, silent: true},
		"others are in contact": {errors: 1},
		"standby":               {errors: 1, silent: true, standby: true},
		"frozen":                {errors: 1, silent: true, frozen: true},
	} {
		l := newLoop(testService("www", routing.SteeringApply, 20, 0))
		l.Services[0].Available, l.errors, l.Frozen = names{"a"}, rates{"a": tt.errors}, tt.frozen
		l.Sites = map[routing.LocationName]Site{"a": {}, "b": {Silent: true}, "c": {Silent: tt.silent}}
		l.Services[0].HasStandby = tt.standby
		l.run(20)
		if got := l.decisions.Shares()[Target{"www", "a"}].FailOpen; got != tt.want {
			t.Errorf("%s: got fail-open %t, want %t", name, got, tt.want)
		}
		l.errors = nil
		l.run(2)
		l.wantNoShares(t)
	}
}

func TestBypassedLocationIsReportedButNotAvoided(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 20, 20))
	l.errors = rates{"a": 1}
	l.run(20)
	l.Services[0].Bypassed = names{"a"}
	l.run(1)
	if got, want := l.move("www", "a"), (Move{Failing: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
