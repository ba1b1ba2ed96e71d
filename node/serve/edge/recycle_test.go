package edge

import (
	"testing"
	"time"
)

func TestMovedTTLs(t *testing.T) {
	state := func(local, remote, priority int) map[endpointKey]attraction {
		return map[endpointKey]attraction{
			{"p", "here"}:  {local: true, slots: local, cache: cacheTimes{ttl: time.Minute}},
			{"p", "there"}: {slots: remote, priority: priority, cache: cacheTimes{ttl: time.Minute}},
		}
	}
	for name, tt := range map[string]struct {
		after map[endpointKey]attraction
		want  bool
	}{
		"steady state":             {state(5, 5, 1), false},
		"another location fails":   {state(5, 0, 1), false},
		"this location gains":      {state(9, 5, 1), false},
		"another location gains":   {state(5, 9, 1), true},
		"this location loses":      {state(4, 5, 1), true},
		"this location is removed": {nil, true},
		"a priority changes":       {state(5, 5, 2), true},
	} {
		if got, _ := movedTTLs(state(5, 5, 1), tt.after); (len(got) > 0) != tt.want {
			t.Errorf("%s: got TTLs %v, want recycling to be %t", name, got, tt.want)
		}
	}
}
