package drillrunner

import (
	"testing"

	"meridian/admin/api"
	"meridian/gateway/stats"
	"meridian/internal/drill"
)

// TestLateHistogram checks that the histogram loses no counts, is exact below 100 seconds, and fits
// in a drill's log.
func TestLateHistogram(t *testing.T) {
	h := stats.Histogram{Even: true, Buckets: make([]uint64, stats.EvenBuckets)}
	for i := range h.Buckets {
		h.Buckets[i] = uint64(i)
	}
	got := lateHistogram(h)
	sum := uint64(0)
	for i, n := range got.Counts {
		sum += n
		if i < lateSeconds && n != uint64(i) {
			t.Errorf("got %d requests in second %d, want %d", n, i, i)
		}
	}
	if want := uint64(stats.EvenBuckets * (stats.EvenBuckets - 1) / 2); sum != want {
		t.Errorf("got %d requests, want %d", sum, want)
	}
	if n := len(got.Counts); n != len(got.Bounds)+1 || n > drill.MaxBuckets {
		t.Errorf("got %d buckets with %d bounds, want at most %d", n, len(got.Bounds), drill.MaxBuckets)
	}
}

// TestWithoutFirstStep: the first step of a drill is shown once it is over.
func TestWithoutFirstStep(t *testing.T) {
	curve := []api.DrillPoint{{Second: -1}, {Second: 0}, {Second: 1}, {Second: 2}}
	for points, want := range []int{0, 1, 2, 2, 4} {
		if got := len(withoutFirstStep(curve[:points])); got != want {
			t.Errorf("of %d points: got %d, want %d", points, got, want)
		}
	}
}
