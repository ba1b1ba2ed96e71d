package rtt

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"meridian/routing"
)

// testService runs an estimator for four locations. Clients in 10.0.0.0/8 have no
// known position. All others are in one area, from which the locations are 500,
// 1,000, 1,500 and 15,000 km away.
type testService struct {
	t *testing.T
	Conditions
	estimator *Estimator
	table     *Table
	km        map[routing.LocationName]float64
	fixed     netip.Prefix
}

// pathTimes are round-trip times by location.
type pathTimes map[routing.LocationName]float64

func testArea() Area { return Area{Code: "DE", Cell: CellAt(50, 9)} }

func newTestService(t *testing.T) *testService {
	s := &testService{t: t, estimator: NewEstimator(nil), km: pathTimes{"near": 500, "second": 1000, "third": 1500, "far": 15000}}
	s.Conditions = Conditions{Now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Apply: true, Exploration: 0.02, MaxShift: 1}
	s.setLocations("near", "second", "third", "far")
	return s
}

func (s *testService) setLocations(names ...routing.LocationName) {
	s.Locations = nil
	located := Prior{Area: testArea()}
	for i, name := range names {
		s.Locations = append(s.Locations, Location{Name: name, Candidate: true, Available: true, Measurable: true})
		located.Rank = append(located.Rank, routing.LocationID(i))
		located.Km, located.Ms = append(located.Km, s.km[name]), append(located.Ms, 8+s.km[name]/60)
	}
	slices.SortStableFunc(located.Rank, func(a, b routing.LocationID) int { return int(located.Km[a] - located.Km[b]) })
	unknown := Prior{Ms: make([]float64, len(names)), Km: slices.Repeat([]float64{-1}, len(names))}
	private := netip.MustParsePrefix("10.0.0.0/8")
	s.Prior = func(scope Scope) Prior {
		p := located
		if private.Contains(scope.Network.Addr()) {
			p = unknown
		}
		p.Fixed = s.fixed.Contains(scope.Network.Addr())
		return p
	}
}

// testNetwork returns the network 20.block.n.0/24.
func testNetwork(block, n int) netip.Prefix {
	return netip.MustParsePrefix(fmt.Sprintf("20.%d.%d.0/24", block, n))
}

// measure adds n samples of a network for each location.
func (s *testService) measure(network netip.Prefix, n int, times pathTimes) {
	var b Batch
	for location, ms := range times {
		for range n {
			b.Add(Scope{Network: network}, location, ms)
		}
	}
	s.estimator.Add(s.Conditions, &b)
}

func (s *testService) useResolver(client, resolver netip.Prefix) {
	var b Batch
	b.AddResolver(client, resolver)
	s.estimator.Add(s.Conditions, &b)
}

// step advances the time and runs a step. It checks that the table routes as the
// estimator assumes.
func (s *testService) step(d time.Duration) {
	s.t.Helper()
	s.Now = s.Now.Add(d)
	s.table = s.estimator.Step(s.Conditions)
	for _, n := range s.estimator.networks {
		if !n.active() || !n.key.prefix.isNetwork() || s.fixed.IsValid() {
			continue
		}
		var want [MaxPreferred]routing.LocationName
		for i, id := range n.route {
			want[i] = s.estimator.locations.name(id)
		}
		if got := s.table.Route(n.key.prefix.unpack(), n.area.unpack()).Prefer; got != want {
			s.t.Fatalf("%s: the table prefers %v, the estimator %v", n.key.prefix.unpack(), got, want)
		}
	}
}

// restart replaces the estimator with one that has only the encoded table.
func (s *testService) restart() {
	s.t.Helper()
	s.estimator = NewEstimator(reparse(s.t, s.table))
}

func reparse(t *testing.T, table *Table) *Table {
	t.Helper()
	data, err := table.MarshalBinary()
	if err != nil {
		t.Fatal(err)
	}
	if table, err = ParseTable(data); err != nil {
		t.Fatal(err)
	}
	return table
}

func (s *testService) route(network netip.Prefix) Route {
	return s.table.Route(network, s.Prior(Scope{Network: network}).Area)
}

// first returns the location that a network is sent to, or "" if any is.
func (s *testService) first(network netip.Prefix) routing.LocationName {
	if l := s.route(network).Prefer[0]; l != "" {
		return l
	}
	if rank := s.Prior(Scope{Network: network}).Rank; len(rank) > 0 {
		return s.Locations[rank[0]].Name
	}
	return ""
}

func (s *testService) wantFirst(network netip.Prefix, want routing.LocationName) {
	s.t.Helper()
	if got := s.first(network); got != want {
		s.t.Errorf("%s is sent to %q, want %q; entries: %+v", network, got, want, s.table.Lookup(network, testArea()))
	}
}

func (s *testService) wantExplore(network netip.Prefix, want routing.LocationName) {
	s.t.Helper()
	if got := s.route(network).Explore; got != want {
		s.t.Errorf("%s explores %q, want %q; entries: %+v", network, got, want, s.table.Lookup(network, testArea()))
	}
}
