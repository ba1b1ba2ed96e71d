package limit

import (
	"fmt"
	"math"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

func TestForecast(t *testing.T) {
	const calls, watched = 80, 4 * time.Second
	for name, tt := range map[string]struct {
		perMinute, clients int
		within             time.Duration
		want               float64
	}{
		"far too low":  {120, 1, watched, 0.9},
		"four clients": {120, 4, watched, 0.6},
		"slow clients": {6, 20, watched, 0.9},
		"high enough":  {1200, 1, watched, 0},
		"many clients": {10, 40, watched, 0},
		"a burst":      {120, 1, time.Second, 0},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			l := New(Options{})
			forecast := l.Watch(func() {
				for i := range calls {
					l.Take(fmt.Sprint(i%tt.clients), tt.perMinute, time.Minute, 1, time.Now())
					time.Sleep(tt.within / calls)
				}
				time.Sleep(watched - tt.within)
			})
			if got, seen := forecast[Rule{tt.perMinute, time.Minute}]; !seen || math.Abs(got-tt.want) > 0.001 {
				t.Errorf("%s: got %v, want %v", name, forecast, tt.want)
			}
		})
	}
}

func TestForecastIgnoresOneGreedyClient(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		l := New(Options{})
		forecast := l.Watch(func() {
			for i := range 80 {
				l.Take(fmt.Sprint(min(i, 5)), 10, time.Minute, 1, time.Now())
				time.Sleep(50 * time.Millisecond)
			}
		})
		if forecast[Rule{10, time.Minute}] != 0 {
			t.Errorf("got %v, want 0", forecast)
		}
	})
}
