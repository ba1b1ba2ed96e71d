package drillrunner

import (
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/gateway/stats"
	"meridian/internal/drill"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
)

// TestLateHistogram checks that the histogram loses no counts, is exact below 100 seconds, and fits
// in a drill's log.
func TestLateHistogram(t *testing.T) {
	h := stats.Histogram{Even: true, Buckets: make([]uint64, stats.EvenBuckets)}
	for i := range h.Buckets {
		h.Buckets[i] = uint64(i)
	}
	got := coarsen(h, coarseBounds(h, stats.EvenBuckets))
	sum := uint64(0)
	for i, n := range got.Counts {
		sum += n
		if i < exactLateSeconds && n != uint64(i) {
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

// TestLatencyHistogram checks that merging buckets keeps the counts exact, and that no upper bound exceeds
// 1.3 times the lower bound.
func TestLatencyHistogram(t *testing.T) {
	h := stats.Histogram{Buckets: make([]uint64, stats.Buckets)}
	for i := range h.Buckets {
		h.Buckets[i] = uint64(i)
	}
	got := coarsen(h, coarseBounds(h, stats.Buckets))
	var sum, want uint64
	fine := 0
	for i, bound := range got.Bounds {
		for ; h.Start(fine+1).Seconds() <= bound; fine++ {
			want += h.Buckets[fine]
		}
		if sum += got.Counts[i]; sum != want || i > 0 && bound > 1.3*got.Bounds[i-1] {
			t.Errorf("bucket %d: got %d up to %v s, want %d", i, sum, bound, want)
		}
	}
	if n := len(got.Bounds); n >= drill.MaxBuckets || got.Bounds[n-1] < 86400 {
		t.Errorf("got the bounds %v, want fewer than %d up to a day", got.Bounds, drill.MaxBuckets)
	}
}

// TestServiceDrillHasLatencyBaseline checks that the latency before a drill of one service covers exactly the
// requests of that time, whenever the drill starts.
func TestServiceDrillHasLatencyBaseline(t *testing.T) {
	for _, seconds := range []int{3, 30, 95} {
		dir := t.TempDir()
		clocktest.Bubble(t, func(t *testing.T) {
			n := newTestNodeOf(t, nodetest.Open(t, dir), twoLocations+shopInBoth)
			for range seconds {
				n.counters.Profile("shop").Count(&stats.Request{Outcome: stats.OutcomeHere, Took: 40 * time.Millisecond})
				n.run(time.Second)
			}
			n.before = n.readCounters(n.opts.Snapshots.Load(), drill.Spec{Profile: "shop"})
			r := n.report(t, n.start(t, api.DrillOrder{Location: "westeurope", Profile: "shop", For: "1m", Force: true}))
			before, want := r.Latency[0], r.Shares[0].Arrivals[0].Of
			if before.Requests != want || want < uint64(min(seconds-1, 60)) || before.P99.High > .05 {
				t.Errorf("after %d s: got %+v, want %d requests of 40 ms", seconds, before, want)
			}
		})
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
