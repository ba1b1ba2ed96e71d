package rtt

import (
	"math"
	"net/netip"
	"testing"
	"time"

	"meridian/routing"
)

func TestExplorationTarget(t *testing.T) {
	for _, c := range []struct {
		name    string
		samples int
		times   pathTimes
		change  func(*testService)
		want    routing.LocationName
	}{
		{name: "the runner-up", samples: 10, times: pathTimes{"near": 50}, want: "second"},
		{name: "the next unknown one", samples: 10, times: pathTimes{"near": 50, "second": 60}, want: "third"},
		{name: "all plausible ones are known", samples: 10, times: pathTimes{"near": 50, "second": 60, "third": 70}},
		{name: "light is too slow", samples: 10, times: pathTimes{"near": 13}},
		{name: "another continent", samples: 10, times: pathTimes{"near": 250, "second": 260, "third": 270}, want: "far"},
		{name: "an impossible time", samples: 10, times: pathTimes{"near": 30, "second": 40, "third": 9}, want: "far"},
		{name: "loopback", samples: 10, times: pathTimes{"near": 0.05}},
		{name: "too little traffic", samples: 2, times: pathTimes{"near": 50}},
		{name: "turned off", samples: 10, times: pathTimes{"near": 50}, change: func(s *testService) { s.Exploration = 0 }},
		{name: "unavailable", samples: 10, times: pathTimes{"near": 50}, change: func(s *testService) { s.Locations[1].Available = false }, want: "third"},
		{name: "not measurable", samples: 10, times: pathTimes{"near": 50}, change: func(s *testService) { s.Locations[1].Measurable = false }, want: "third"},
		{name: "no candidate", samples: 10, times: pathTimes{"near": 50}, change: func(s *testService) { s.Locations[1].Candidate = false }, want: "third"},
		{name: "a second profile", samples: 50, times: pathTimes{"near": 10, "second": 90}, want: "third"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newTestService(t)
			if c.change != nil {
				c.change(s)
			}
			s.measure(testNetwork(1, 1), c.samples, c.times)
			s.step(interval)
			s.wantExplore(testNetwork(1, 1), c.want)
		})
	}
}

func TestExplorationStopsAndResumes(t *testing.T) {
	s, n := newTestService(t), netip.MustParsePrefix("10.1.1.0/24")
	s.setLocations("near", "second")
	s.measure(n, 100, pathTimes{"second": 50})
	for range dismissSamples {
		s.step(interval)
		s.wantExplore(n, "near")
		s.measure(n, 1, pathTimes{"near": 60})
	}
	for range 15 {
		s.measure(n, 100, pathTimes{"second": 50})
		s.step(time.Hour)
		s.wantExplore(n, "")
	}
	s.step(time.Hour)
	for range minSamples - dismissSamples {
		s.wantExplore(n, "near")
		s.measure(n, 1, pathTimes{"near": 20, "second": 50})
		s.step(interval)
	}
	s.wantFirst(n, "near")
	s.wantExplore(n, "")
}

func TestMisplacedNetworkExploresWhereItsTimesPoint(t *testing.T) {
	s, n := newTestService(t), testNetwork(1, 1)
	s.Distance = func(a, b routing.LocationID) float64 {
		return math.Abs(s.km[s.Locations[a].Name] - s.km[s.Locations[b].Name])
	}
	s.measure(n, 10, pathTimes{"near": 152}) // hardly more than light needs from the supposed position to far
	s.step(interval)
	s.wantExplore(n, "far")
}

func TestUnmeasuredLocationsComeBeforeSecondSamples(t *testing.T) {
	s, n := newTestService(t), testNetwork(1, 1)
	s.measure(n, 10, pathTimes{"near": 50})
	for _, location := range []routing.LocationName{"second", "third", "second", "third"} {
		s.step(interval)
		s.wantExplore(n, location)
		s.measure(n, 1, pathTimes{location: 70})
	}
	s.step(interval)
	s.wantExplore(n, "")
}

func TestSlowdownResumesExploration(t *testing.T) {
	s, n := newTestService(t), testNetwork(1, 1)
	s.measure(n, 100, pathTimes{"near": 10})
	s.step(interval)
	s.wantExplore(n, "")
	s.measure(n, 100, pathTimes{"near": 90})
	s.step(interval)
	s.step(riseDelay)
	s.wantExplore(n, "second")
}

func TestExplorationWithoutSamplesBacksOff(t *testing.T) {
	s, n := newTestService(t), testNetwork(1, 1)
	var targets []routing.LocationName
	for range 20 {
		s.measure(n, 1000, pathTimes{"near": 50})
		s.step(time.Hour)
		if target := s.route(n).Explore; len(targets) == 0 || target != targets[len(targets)-1] {
			targets = append(targets, target)
		}
	}
	if len(targets) != 4 || targets[0] != "second" || targets[1] != "third" || targets[2] != "" || targets[3] != "second" {
		t.Errorf("got the targets %q, want second, third, none and second", targets)
	}
}

func TestGroupExploresForSparseMembers(t *testing.T) {
	s := newTestService(t)
	for i := range 10 {
		s.measure(testNetwork(1, i), 2, pathTimes{"near": 50})
	}
	s.step(interval)
	s.wantExplore(testNetwork(1, 9), "second")
	s.wantExplore(testNetwork(1, 99), "second")
	for i := range 5 {
		s.measure(testNetwork(1, i), 1, pathTimes{"second": 70})
	}
	s.measure(testNetwork(1, 10), 2*busyTraffic, pathTimes{"near": 50})
	s.step(interval)
	s.wantExplore(testNetwork(1, 9), "third")
	s.wantExplore(testNetwork(1, 99), "third")
	s.wantExplore(testNetwork(1, 10), "second")
}

// TestClientsReturnAfterAnOutage sends clients to a distant location while theirs is unavailable.
// They must return, and must not look for an alternative to a location that they have left.
func TestClientsReturnAfterAnOutage(t *testing.T) {
	s := newTestService(t)
	run := func(minutes int, times pathTimes) {
		for range minutes {
			for i := range 10 {
				s.measure(testNetwork(i%5, i), 5, times)
			}
			s.step(time.Minute)
		}
	}
	run(60, pathTimes{"near": 10})
	s.Locations[0].Available = false
	run(120, pathTimes{"second": 90})
	s.Locations[0].Available = true
	run(15, pathTimes{"near": 10})
	for _, n := range []netip.Prefix{testNetwork(0, 0), testNetwork(0, 99), testNetwork(99, 1)} {
		s.wantFirst(n, "near")
		s.wantExplore(n, "")
	}
}

// TestSummarizeAgreesWithExploration checks that the saving of a network is unknown for
// as long as it has a location to explore, and no longer.
func TestSummarizeAgreesWithExploration(t *testing.T) {
	for _, c := range []struct {
		name     string
		nearMs   float64
		samples  int
		explored pathTimes
		want     float64
	}{
		{name: "not explored", nearMs: 50, want: 1},
		{name: "the others are too far away", nearMs: 13},
		{name: "one slow sample", nearMs: 50, samples: 1, explored: pathTimes{"second": 60, "third": 70}, want: 1},
		{name: "dismissed", nearMs: 50, samples: dismissSamples, explored: pathTimes{"second": 60, "third": 70}},
		{name: "one is left", nearMs: 50, samples: dismissSamples, explored: pathTimes{"second": 60}, want: 1},
		{name: "one is promising", nearMs: 50, samples: dismissSamples, explored: pathTimes{"second": 60, "third": 30}, want: 1},
	} {
		s, n := newTestService(t), testNetwork(1, 1)
		s.measure(n, 10, pathTimes{"near": c.nearMs})
		s.measure(n, c.samples, c.explored)
		s.step(interval)
		got, explores := Summarize(s.table, s.Conditions).UncomparedShare, s.route(n).Explore
		if got != c.want || (explores != "") != (c.want > 0) {
			t.Errorf("%s: got an unknown share of %v while exploring %q, want %v", c.name, got, explores, c.want)
		}
	}
}
