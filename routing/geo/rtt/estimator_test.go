package rtt

import (
	"math/rand/v2"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

func TestStepReturnsTheSameTableIfNothingChanged(t *testing.T) {
	s := newTestService(t)
	if s.step(interval); s.table != nil {
		t.Errorf("got a table with %d entries without any samples, want nil", s.table.Len())
	}
	for i := range 20 {
		s.measure(testNetwork(i%4, i), 10, pathTimes{"near": 90, "second": 30})
	}
	s.step(interval)
	first := s.table
	if s.step(2 * time.Minute); s.table != first {
		t.Error("got a new table without new samples")
	}
	s.measure(testNetwork(0, 0), 1, pathTimes{"second": 31})
	if s.step(interval); s.table == first || !s.table.SameRoutes(first) {
		t.Error("got the same table or other routes after one more sample, want a new table with the same routes")
	}
}

func TestNewEstimatorMovesNobody(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := newTestService(t)
		var networks []netip.Prefix
		for i := range 60 {
			networks = append(networks, testNetwork(i%7, i))
			s.useResolver(networks[i], testNetwork(200, i%3))
			for j, l := range s.Locations {
				for range random.IntN(20) {
					s.measure(networks[i], 1, pathTimes{l.Name: float64(20+(i%7*j*13+int(seed))%30) + random.ExpFloat64()*10})
				}
			}
		}
		s.step(interval)
		s.step(interval)
		before := s.table
		s.restart()
		s.step(interval)
		s.step(time.Hour)
		for _, n := range append(networks, testNetwork(200, 0), testNetwork(200, 1), testNetwork(1, 255), testNetwork(99, 1)) {
			if got, want := s.route(n).Prefer, before.Route(n, testArea()).Prefer; got != want {
				t.Errorf("seed %d: %s prefers %v after the restart, want %v", seed, n, got, want)
			}
		}
	}
}

// addNetworks adds samples of the networks with the numbers from first to before last.
func addNetworks(s *testService, first, last int, network func(int) netip.Prefix, times pathTimes) {
	var b Batch
	for i := first; i < last; i++ {
		for location, ms := range times {
			for !b.Add(Scope{Network: network(i)}, location, ms+float64(i%7)) {
				s.estimator.Add(s.Conditions, &b)
				b = Batch{}
			}
		}
	}
	s.estimator.Add(s.Conditions, &b)
}

func numberedIPv4(i int) netip.Prefix {
	return Network(netip.AddrFrom4([4]byte{byte(30 + i>>16), byte(i >> 8), byte(i), 0}))
}

func numberedIPv6(i int) netip.Prefix {
	return Network(netip.AddrFrom16([16]byte{0x2a, 0, 0, byte(i >> 16), byte(i >> 8), byte(i)}))
}

func heapInUse() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func TestMillionNetworks(t *testing.T) {
	longtest.Mark(t)
	s := newTestService(t)
	moved, sparse := testNetwork(1, 1), testNetwork(2, 1)
	s.measure(moved, 5, pathTimes{"near": 90, "second": 30})
	s.measure(sparse, 2, pathTimes{"near": 20})
	s.step(interval)
	start := heapInUse()
	addNetworks(s, 0, 800_000, numberedIPv4, pathTimes{"near": 20})
	addNetworks(s, 0, 200_000, numberedIPv6, pathTimes{"near": 20, "second": 30, "third": 40})
	s.step(interval)

	if n := len(s.estimator.networks); n < maxNetworks || n > maxNetworks+evictionBatch {
		t.Errorf("got %d networks, want about %d", n, maxNetworks)
	}
	if used := heapInUse() - start; used > 80<<20 {
		t.Errorf("got %d MiB of memory, want at most 80", used>>20)
	}
	s.wantFirst(moved, "second")
	if entries := s.table.Lookup(sparse, testArea()); len(entries) == 0 || entries[0].Kind != KindNetwork {
		t.Errorf("got %+v, want the sparse network to be kept", entries)
	}
	ipv4 := 0
	for _, n := range s.estimator.networks {
		if n.key.prefix.is4() {
			ipv4++
		}
	}
	if ipv4 < maxNetworks*9/10 {
		t.Errorf("got %d IPv4 networks, want four IPv6 blocks to displace at most a tenth", ipv4)
	}
}

func TestLargestTableCanBeParsed(t *testing.T) {
	longtest.Mark(t)
	s := newTestService(t)
	names := []routing.LocationName{"a", "b", "c", "d", "e", "f", "g", "h", "i"}
	s.setLocations(names...)
	times := pathTimes{}
	for i, name := range names {
		times[name] = float64(200 + 10*i)
	}
	addNetworks(s, 0, maxNetworks, numberedIPv4, times)
	s.step(interval)
	got := reparse(t, s.table).Lookup(numberedIPv4(0), testArea())[0].Times
	if len(got) < MaxPreferred || !slices.IsSortedFunc(got, func(a, b Estimate) int { return int(a.Ms - b.Ms) }) || got[0].Location != "a" {
		t.Errorf("got the times %v, want at least the fastest three", got)
	}
}

func BenchmarkStep(b *testing.B) {
	s := newTestService(nil)
	addNetworks(s, 0, 100_000, numberedIPv4, pathTimes{"near": 50, "second": 30, "third": 40})
	for b.Loop() {
		addNetworks(s, 0, 2000, func(i int) netip.Prefix { return numberedIPv4(50 * i) }, pathTimes{"near": 50})
		s.Now = s.Now.Add(interval)
		s.table = s.estimator.Step(s.Conditions)
	}
	b.ReportMetric(float64(cap(s.table.body)+32*cap(s.table.rows))/100_000, "table-B/network")
}
