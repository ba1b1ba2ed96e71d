//go:build linux

package harness

import (
	"testing"
	"time"
)

// TestTimely checks how many measurements Timely takes, and which one it returns.
func TestTimely(t *testing.T) {
	Parallel(t)
	for _, tc := range []struct {
		took []time.Duration
		want time.Duration
	}{
		{[]time.Duration{2, 1}, 2},
		{[]time.Duration{9, 1, 3}, 3},
		{[]time.Duration{1, 9, 3}, 3},
	} {
		taken := 0
		got := Timely(t, "example", 5, func() time.Duration { taken++; return tc.took[taken-1] })
		if got != tc.want || taken != len(tc.took) {
			t.Errorf("%v: got %v after %d measurements, want %v after %d", tc.took, got, taken, tc.want, len(tc.took))
		}
	}
}
