package rtt

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"meridian/routing"
)

const interval = 15 * time.Second

func TestNetworkMovesOnEnoughSamplesAndAClearGain(t *testing.T) {
	for _, c := range []struct {
		name    string
		samples int
		times   pathTimes
		want    routing.LocationName
	}{
		{"clear gain", 5, pathTimes{"near": 50, "second": 30}, "second"},
		{"fastest of several", 5, pathTimes{"near": 50, "second": 30, "third": 20}, "third"},
		{"too few samples", 4, pathTimes{"near": 50, "second": 30}, "near"},
		{"small gain", 100, pathTimes{"near": 50, "second": 47}, "near"},
		{"small share of a long time", 100, pathTimes{"near": 300, "second": 293}, "near"},
		{"nothing to compare", 100, pathTimes{"second": 10}, "near"},
		{"loopback", 100, pathTimes{"near": 0.4, "second": 0.02}, "near"},
		{"unknown location", 100, pathTimes{"near": 50, "other": 10}, "near"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newTestService(t)
			s.measure(testNetwork(1, 1), c.samples, c.times)
			s.step(interval)
			s.wantFirst(testNetwork(1, 1), c.want)
			s.wantFirst(testNetwork(1, 2), "near")
		})
	}
}

func TestObserveAndFixedClientsGetTimesOnly(t *testing.T) {
	for name, change := range map[string]func(*testService){
		"observe": func(s *testService) { s.Apply = false },
		"fixed":   func(s *testService) { s.fixed = netip.MustParsePrefix("20.0.0.0/8") },
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestService(t)
			for i := range 4 {
				s.measure(testNetwork(1, i), 20, pathTimes{"near": 90, "second": 30})
			}
			s.step(interval)
			s.wantFirst(testNetwork(1, 1), "second")
			change(s)
			s.step(interval)
			for e := range s.table.All() {
				if len(e.Prefer) > 0 || e.Explore != "" || len(e.Times) != 2 || e.Times[0].Ms != 30 || e.Times[1].Ms != 90 {
					t.Errorf("got %+v, want the times 30 and 90 and no route", e)
				}
			}
			if s.table.Len() != 5 || !s.table.SameRoutes(nil) {
				t.Errorf("got %d entries, want 5 that change no route", s.table.Len())
			}
		})
	}
}

func TestOnlyCandidatesAreRanked(t *testing.T) {
	s, n := newTestService(t), testNetwork(1, 1)
	s.Locations[0].Candidate, s.Locations[3].Candidate = false, false
	s.measure(n, 10, pathTimes{"second": 60, "third": 40, "far": 10})
	s.step(interval)
	if got, want := s.route(n).Prefer, [MaxPreferred]routing.LocationName{"third"}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLocationsChangeBetweenSteps(t *testing.T) {
	s, n := newTestService(t), testNetwork(1, 1)
	s.measure(n, 10, pathTimes{"near": 90, "second": 60, "third": 30})
	s.step(interval)
	s.km["new"] = 100
	s.setLocations("far", "third", "new", "second", "near")
	s.step(interval)
	s.wantFirst(n, "third")
	s.wantExplore(n, "new")
	s.setLocations("second", "near")
	s.step(interval)
	s.wantFirst(n, "second")
	if times := s.table.Lookup(n, testArea())[0].Times; len(times) != 2 {
		t.Errorf("got the times %v, want only those of the remaining locations", times)
	}
}

func TestClientsWithoutPositionLearn(t *testing.T) {
	s := newTestService(t)
	n, alike := netip.MustParsePrefix("10.1.1.0/24"), netip.MustParsePrefix("10.2.1.0/24")
	s.measure(n, 10, pathTimes{"near": 20, "far": 40})
	s.measure(alike, 10, pathTimes{"near": 20, "far": 21})
	s.step(interval)
	s.wantFirst(n, "near")
	s.wantFirst(alike, "")
	for range 4 {
		s.measure(n, 20, pathTimes{"near": 41})
		s.step(interval)
	}
	s.wantFirst(n, "near")
}

func TestEquallyNearLocationsAreSharedUntilOneIsFaster(t *testing.T) {
	s := newTestService(t)
	s.km["second"] = s.km["near"]
	s.setLocations("near", "second", "third")
	s.measure(testNetwork(1, 1), 10, pathTimes{"near": 20, "second": 21, "third": 80})
	s.measure(testNetwork(2, 1), 10, pathTimes{"near": 20, "second": 50})
	s.step(interval)
	if same, faster := s.route(testNetwork(1, 1)).Prefer[0], s.route(testNetwork(2, 1)).Prefer[0]; same != "" || faster != "near" {
		t.Errorf("got the preferences %q and %q, want none and near", same, faster)
	}
}

func TestPostedRangesCoverTheirNetworks(t *testing.T) {
	s := newTestService(t)
	var b Batch
	for range minSamples {
		b.Add(Scope{Area: Area{Code: "GEO-EU"}}, "near", 50)
		b.Add(Scope{Area: Area{Code: "GEO-EU"}}, "second", 20)
	}
	s.estimator.Add(s.Conditions, &b)
	s.measure(netip.MustParsePrefix("20.16.0.0/12"), 5, pathTimes{"second": 50, "third": 20})
	s.measure(testNetwork(17, 1), 1, pathTimes{"near": 50})
	s.measure(testNetwork(17, 2), 5, pathTimes{"near": 10, "third": 50})
	s.step(interval)
	s.wantFirst(testNetwork(1, 1), "second")
	s.wantFirst(testNetwork(17, 1), "third")
	s.wantFirst(testNetwork(17, 2), "near")
}

func TestLastingSlowdownIsFollowedAndABriefOneIsNot(t *testing.T) {
	s, n := newTestService(t), testNetwork(1, 1)
	s.measure(n, 100, pathTimes{"near": 20, "second": 40})
	s.step(interval)
	for _, ms := range []float64{100, 20, 100, 100} {
		s.measure(n, 100, pathTimes{"near": ms})
		s.step(interval)
		s.wantFirst(n, "near")
	}
	s.step(interval)
	s.wantFirst(n, "second")

	// The location that it has left is checked again soon.
	s.measure(n, 100, pathTimes{"third": 90})
	s.step(interval)
	s.wantExplore(n, "")
	s.step(firstRecheck)
	for i := 0; s.first(n) != "near" && i < windowSize; i++ {
		s.wantExplore(n, "near")
		s.measure(n, 1, pathTimes{"near": 20})
		s.step(interval)
	}
	s.wantFirst(n, "near")
}

func TestFiveSlowSamplesReplaceAFullWindow(t *testing.T) {
	s, n := newTestService(t), testNetwork(1, 1)
	s.measure(n, 100, pathTimes{"near": 20, "second": 40})
	for range minSamples {
		s.step(time.Minute)
		s.wantFirst(n, "near")
		s.measure(n, 1, pathTimes{"near": 100})
	}
	s.step(interval)
	s.step(riseDelay)
	s.wantFirst(n, "second")
}

func TestNoiseDoesNotChangeRankings(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s := newTestService(t)
	const networks = 12
	changes, last := 0, map[netip.Prefix][MaxPreferred]routing.LocationName{}
	for range 1000 {
		for i := range networks {
			for range 1 + i%3*4 {
				for location, ms := range []float64{40, 41, 42} {
					ms += random.ExpFloat64() * 4
					if random.IntN(20) == 0 {
						ms += 1000
					}
					if random.IntN(4) == 0 {
						ms += 35 // a slower last mile in the same network
					}
					s.measure(testNetwork(i%4, i), 1, pathTimes{s.Locations[location].Name: ms})
				}
			}
		}
		s.step(interval)
		for i := range networks {
			n := testNetwork(i%4, i)
			if now := s.route(n).Prefer; now != last[n] && !(last[n][0] == "" && now == [MaxPreferred]routing.LocationName{"near"}) {
				changes++
			}
			last[n] = s.route(n).Prefer
		}
	}
	if changes > 2 {
		t.Errorf("got %d changes for %d networks in four hours, want at most 2", changes, networks)
	}
}

func TestOscillatingPathIsDamped(t *testing.T) {
	for name, c := range map[string]struct{ oscillating, steady routing.LocationName }{
		"first location": {"near", "second"},
		"failover order": {"second", "third"},
	} {
		t.Run(name, func(t *testing.T) {
			s, n := newTestService(t), testNetwork(1, 1)
			changes := 0
			for minute := range 12 * 60 {
				before := s.route(n).Prefer
				times := pathTimes{"near": 10}
				times[c.steady], times[c.oscillating] = 50, float64(20+80*(minute/5%2))
				s.measure(n, 20, times)
				if s.step(time.Minute); s.route(n).Prefer != before {
					changes++
				}
			}
			if changes < 2 || changes > 9 {
				t.Errorf("got %d changes for 143 changes of the path, want between 2 and 9", changes)
			}
		})
	}
}

func TestFading(t *testing.T) {
	s, n, idle := newTestService(t), testNetwork(1, 1), testNetwork(2, 1)
	s.Exploration = 0
	s.measure(n, 100, pathTimes{"near": 90, "second": 30})
	s.measure(idle, 100, pathTimes{"near": 90, "second": 30})
	s.step(interval)
	for range 20 {
		s.step(24 * time.Hour)
		s.measure(n, 3, pathTimes{"second": 50})
		s.step(interval)
		if got := s.table.Lookup(n, testArea())[0].Times[0]; got.Ms != 50 || got.Samples != minSamples {
			t.Fatalf("got %+v, want 50 ms from %d samples", got, minSamples)
		}
		s.wantFirst(n, "second") // even after the time to near has expired
	}
	if entries := slices.Collect(s.table.All()); len(entries) != 1 || len(entries[0].Times) != 1 {
		t.Errorf("got %+v, want one entry with one time", entries)
	}
	s.step(lifetime + time.Hour)
	if s.table.Len() != 0 || len(s.estimator.index) != 0 {
		t.Errorf("got %d entries and %d in the index, want none", s.table.Len(), len(s.estimator.index))
	}
}

func TestMovesRespectTheLimit(t *testing.T) {
	for name, c := range map[string]struct {
		first   byte
		samples int
	}{
		"networks":                  {20, 10},
		"members of a group":        {20, 2},
		"networks without position": {10, 2},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestService(t)
			s.Apply, s.MaxShift = false, 0.1
			network := func(i int) netip.Prefix { return Network(netip.AddrFrom4([4]byte{c.first, 1, byte(i), 0})) }
			for i := range 100 {
				s.measure(network(i), c.samples, pathTimes{"near": float64(50 + i), "second": 20})
			}
			s.step(interval)
			s.Apply = true
			moved := []int{0, 0, 0, 0}
			for step := range 44 {
				if step == 10 {
					s.restart()
				}
				s.step(interval)
				n := 0
				for i := range 100 {
					if s.first(network(i)) == "second" {
						n++
					} else if i >= 90 && c.samples >= minSamples {
						t.Fatalf("network %d has one of the largest gains and has not moved", i)
					}
				}
				if n > moved[len(moved)-4]+10 || n < moved[len(moved)-1] {
					t.Fatalf("step %d: %d networks have moved, after %v; want at most 10 more in a minute", step, n, moved)
				}
				moved = append(moved, n)
			}
			if moved[len(moved)-1] != 100 {
				t.Errorf("got %v, want all networks to move", moved)
			}
		})
	}
}

func TestNetworkAboveTheLimitMovesAlone(t *testing.T) {
	s := newTestService(t)
	s.MaxShift = 0.1
	small, large, larger := testNetwork(1, 1), testNetwork(2, 1), testNetwork(3, 1)
	s.measure(small, 10, pathTimes{"near": 90, "second": 20})
	s.measure(large, 100, pathTimes{"near": 80, "third": 20})
	s.measure(larger, 110, pathTimes{"near": 70, "far": 20})
	for minute := range 7 {
		s.step(time.Minute)
		got := []bool{s.first(small) != "near", s.first(large) != "near", s.first(larger) != "near"}
		if want := []bool{true, minute >= 1, minute >= 6}; !slices.Equal(got, want) {
			t.Errorf("minute %d: got the moves %v, want %v", minute, got, want)
		}
	}
}

func TestFastestOfManyLocationsIsKept(t *testing.T) {
	var names []routing.LocationName
	for i := range 2 * maxSeries {
		names = append(names, routing.LocationName(rune('A'+i)))
	}
	for _, fastest := range names[1:] {
		s, n := newTestService(t), testNetwork(1, 1)
		s.setLocations(names...)
		var b Batch
		for i, name := range names {
			ms := float64(50 + i)
			if name == fastest {
				ms = 10
			}
			for range minSamples {
				b.Add(Scope{Network: n}, name, ms)
			}
		}
		s.estimator.Add(s.Conditions, &b)
		s.step(interval)
		s.wantFirst(n, fastest)
	}
}
