package stats

import (
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestHistogram compares quantiles with those of the sorted durations.
func TestHistogram(t *testing.T) {
	for i := range Buckets {
		if got := BucketOf(BucketStart(i)); got != i {
			t.Errorf("bucket %d starts at %s, which is in bucket %d", i, BucketStart(i), got)
		}
		if got := BucketOf(BucketStart(i+1) - time.Microsecond); got != i {
			t.Errorf("bucket %d ends before %s, which is in bucket %d", i, BucketStart(i+1), got)
		}
	}
	if got := BucketOf(1000 * time.Hour); got != Buckets-1 {
		t.Errorf("got bucket %d for 1000 h, want the last", got)
	}
	rapid.Check(t, func(t *rapid.T) {
		all := rapid.SliceOfN(rapid.Int64Range(0, int64(70*time.Hour)), 1, 200).Draw(t, "durations")
		var a, b atomicHistogram
		for i, d := range all {
			[]*atomicHistogram{&a, &b}[i%2].observe(time.Duration(d))
		}
		sum := a.snapshot().Plus(b.snapshot())
		if got := sum.Count(); got != uint64(len(all)) {
			t.Fatalf("got %d durations, want %d", got, len(all))
		}
		slices.Sort(all)
		for _, q := range []float64{0.5, 0.95, 0.99, 1} {
			want := time.Duration(all[max(0, int(q*float64(len(all))+0.999999)-1)])
			got := sum.Quantile(q)
			if low, high := want-want/8-2*time.Microsecond, want+want/8+2*time.Microsecond; got < low || got > high {
				t.Fatalf("quantile %v: got %s, want about %s", q, got, want)
			}
		}
	})
}

// TestNetworksAreBounded checks that the most frequent networks are retained, and that
// their counts are never too low and at most Over too high.
func TestNetworksAreBounded(t *testing.T) {
	n := newTopNetworks()
	now := time.Now()
	true4 := netip.MustParsePrefix("192.0.2.0/24")
	often := 0
	for i := range 100_000 {
		n.add(clientNetwork(netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, byte(i >> 16), byte(i >> 8), byte(i)})), now)
		if i%20 == 0 {
			often++
			n.add(clientNetwork(netip.AddrFrom4([4]byte{192, 0, 2, byte(i)})), now.Add(time.Duration(i)))
		}
	}
	all := n.snapshot()
	if len(all) > maxNetworks {
		t.Errorf("got %d networks, at most %d are kept", len(all), maxNetworks)
	}
	first := all[0]
	if first.Prefix != true4 || first.Requests < uint64(often) || first.Requests-first.Over > uint64(often) {
		t.Errorf("got %+v first, want %s with %d requests", first, true4, often)
	}
	if want := now.Add(99_980); !first.Last.Equal(want) {
		t.Errorf("got last %s, want %s", first.Last, want)
	}
}

// TestLateTracker checks that disabling the location again starts a new period, and that
// a straggler from the old period does not change its start.
func TestLateTracker(t *testing.T) {
	var l LateTracker
	start := time.Now()
	client := netip.MustParseAddr("192.0.2.1")
	l.Begin(start)
	for i := range 100 {
		l.Arrived(start, client, start.Add(time.Duration(i)*time.Second))
	}
	s := l.snapshot()
	if s.Requests != 100 || !s.Last.Equal(start.Add(99*time.Second)) {
		t.Errorf("got %d, last %s", s.Requests, s.Last)
	}
	if q := s.Ages.Quantile(0.5); q < 44*time.Second || q > 57*time.Second {
		t.Errorf("got t50 %s, want about 50 s", q)
	}
	for q, want := range map[float64]time.Duration{0.5: 50 * time.Second, 0.95: 95 * time.Second, 0.99: 99 * time.Second} {
		if got := s.Seconds.Quantile(q); (got - want).Abs() > time.Second {
			t.Errorf("got quantile %v %s, want %s within a second", q, got, want)
		}
	}
	again := start.Add(time.Hour)
	l.Arrived(again, client, again.Add(time.Second))
	l.Arrived(start, client, again.Add(2*time.Second))
	l.Arrived(time.Time{}, client, again.Add(3*time.Second))
	s = l.snapshot()
	if !s.Since.Equal(again) || s.Requests != 3 || l.total.Load() != 103 {
		t.Errorf("got %+v of %d", s, l.total.Load())
	}
}

// TestCountsTogether checks that concurrent updates lose no counts.
func TestCountsTogether(t *testing.T) {
	g := New()
	var wg sync.WaitGroup
	since := time.Now()
	for i := range 8 {
		wg.Go(func() {
			for n := range 1000 {
				g.Relayed("b", "test")
				g.Late.Arrived(since, netip.AddrFrom4([4]byte{192, 0, byte(i), byte(n)}), since.Add(time.Second))
			}
		})
	}
	wg.Wait()
	c := g.Counts()
	sum := uint64(0)
	for _, n := range c.Late.Networks {
		sum += n.Requests
	}
	if c.RelayedTo["b"] != 8000 || c.Late.Requests != 8000 || c.Late.Ages.Count() != 8000 || sum != 8000 || len(c.Late.Networks) != 8 {
		t.Errorf("got %d relayed, %d late, %d ages, %d in %d networks; want 8000 of each, 8", c.RelayedTo["b"],
			c.Late.Requests, c.Late.Ages.Count(), sum, len(c.Late.Networks))
	}
}

func TestSeriesOfRemovedAPIsAreDeleted(t *testing.T) {
	var s apiSeries
	for _, api := range []string{"", APIOther, "kept", "removed"} {
		s.get(seriesKey{"west", api})
	}
	if got := *s.prune(func(api string) bool { return api == "kept" }); len(got) != 3 || got[seriesKey{"west", "removed"}] != nil {
		t.Errorf("got %v; want all series but the removed one", got)
	}
}

// TestSeriesAreBounded checks that the number of series stays bounded as APIs come and
// go.
func TestSeriesAreBounded(t *testing.T) {
	var s apiSeries
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for i := range 2 * maxSeries {
				s.get(seriesKey{"west", strconv.Itoa(i)}).classes[2].Add(1)
			}
		})
	}
	wg.Wait()
	sum := uint64(0)
	for _, a := range *s.current.Load() {
		sum += a.classes[2].Load()
	}
	if n := len(*s.current.Load()); n > maxSeries+1 || sum != 8*maxSeries {
		t.Errorf("got %d series with %d requests, want at most %d with %d", n, sum, maxSeries+1, 8*maxSeries)
	}
	if n := testing.AllocsPerRun(10, func() { s.get(seriesKey{"west", "beyond the limit"}) }); n > 0 {
		t.Errorf("a request beyond the limit: got %v allocations, want 0", n)
	}
}
