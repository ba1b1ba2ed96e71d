package scaling

import (
	"testing"
	"time"

	"meridian/internal/autoscale"
	"meridian/node/nodetest"
)

// TestReservationExpires covers a drill that never starts, in a profile without scale-in rules.
func TestReservationExpires(t *testing.T) {
	l, v := nodetest.Live(t, twoLocations), &reservation{At: time.Now(), Units: 4, Before: 2}
	for name, c := range map[string]struct {
		age                    time.Duration
		decided, maximum, want int
	}{
		"scale-in":      {time.Minute, 3, 9, 4},
		"scale-out":     {time.Minute, 5, 9, 5},
		"lower maximum": {time.Minute, 3, 3, 3},
		"expired":       {reservationTime, 4, 9, 2},
	} {
		f := &evaluation{at: v.At.Add(c.age), present: 4, profile: &autoscale.Profile{Minimum: 1, Maximum: c.maximum}}
		f.Units = c.decided
		if new(Scaler).applyHold(l, f, v); f.Units != c.want {
			t.Errorf("%s: got %d units, want %d", name, f.Units, c.want)
		}
	}
}
