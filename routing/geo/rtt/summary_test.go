package rtt

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"meridian/routing"
)

// summaryConditions ranks "near" before "far" for everyone. The first byte of an address
// selects its area, and 3.0.0.0/8 is fixed.
func summaryConditions(apply bool) Conditions {
	rank := []routing.LocationID{2, 0, 1}
	return Conditions{
		Apply:     apply,
		Locations: []Location{{Name: "near", Candidate: true}, {Name: "far", Candidate: true}, {Name: "unused"}},
		Prior: func(s Scope) Prior {
			first := s.Network.Addr().As4()[0]
			return Prior{Area: Area{Code: [...]routing.GeoCode{"", "US-WA", "EG", "DE"}[first%4]}, Rank: rank, Fixed: first == 3}
		},
	}
}

func summaryScope(network string) Scope { return Scope{Network: netip.MustParsePrefix(network)} }

// summaryTimes returns the times to "near" and "far".
func summaryTimes(nearMs, farMs float64, farSamples int) []Estimate {
	return []Estimate{{Location: "near", Ms: nearMs, Samples: 10, Networks: 3}, {Location: "far", Ms: farMs, Samples: farSamples, Networks: 3}}
}

func TestSummarize(t *testing.T) {
	far := []routing.LocationName{"far"}
	table := NewTable([]Entry{
		// moves and saves 60 ms
		{Scope: summaryScope("2.0.0.0/24"), Traffic: 20, Prefer: far, Times: summaryTimes(100, 40, 10)},
		// sparse: follows its area, which saves 30 ms
		{Scope: summaryScope("2.0.1.0/24"), Traffic: 10, Times: summaryTimes(90, 70, 1)},
		{Scope: Scope{Area: Area{Code: "EG"}}, Kind: KindArea, Traffic: 30, Prefer: far, Times: summaryTimes(80, 50, 10)},
		// could save 10 ms, but has not moved
		{Scope: summaryScope("1.0.0.0/24"), Traffic: 10, Times: summaryTimes(30, 20, 10)},
		// the gain is within the noise
		{Scope: summaryScope("1.0.1.0/24"), Traffic: 20, Times: summaryTimes(30, 29, 10)},
		// too few samples, and a location that no Performance profile uses
		{Scope: summaryScope("1.0.2.0/24"), Traffic: 30, Times: append(summaryTimes(30, 5, 2), Estimate{Location: "unused", Ms: 1, Samples: 10})},
		// fixed
		{Scope: summaryScope("3.0.0.0/24"), Traffic: 10, Prefer: far, Times: summaryTimes(200, 10, 10)},
		// made from other entries, or only for a location that has left the plan
		{Scope: summaryScope("1.9.9.0/24"), Kind: KindResolver, Traffic: 500, Times: summaryTimes(100, 10, 10)},
		{Scope: summaryScope("1.0.3.0/24"), Traffic: 500, Times: []Estimate{{Location: "removed", Ms: 1, Samples: 10}}},
	})
	savings := func(applied bool) (countries, networks []Saving) {
		egypt, us := Move{"EG", "near", "far", applied}, Move{"US", "near", "far", false}
		countries = []Saving{
			{egypt, Scope{Area: Area{Code: "EG"}}, 280.0 / 3, 130.0 / 3, 0.3}, {us, Scope{Area: Area{Code: "US"}}, 30, 20, 0.1},
		}
		networks = []Saving{
			{egypt, summaryScope("2.0.0.0/24"), 100, 40, 0.2}, {egypt, summaryScope("2.0.1.0/24"), 80, 50, 0.1}, {us, summaryScope("1.0.0.0/24"), 30, 20, 0.1},
		}
		return countries, networks
	}
	observed := Summary{
		Networks: 6, Samples: 113, PossibleMs: 16, MovableShare: 0.4, UncomparedShare: 0.3, FixedShare: 0.1,
		Locations: []GroupSummary{{"", "near", 6, 60, 1, 67}, {"", "far", 6, 43, 0, 0}, {"", "unused", 1, 10, 0, 0}},
		Countries: []GroupSummary{{"US", "near", 3, 62, 0.6, 30}, {"EG", "near", 2, 31, 0.3, 290.0 / 3}, {"DE", "near", 1, 20, 0.1, 200}},
	}
	observed.CountrySavings, observed.NetworkSavings = savings(false)
	applied := Summary{
		Networks: 6, Samples: 113, SavedMs: 15, PossibleMs: 1, MovedShare: 0.3, MovableShare: 0.1, UncomparedShare: 0.3, FixedShare: 0.1,
		Locations: []GroupSummary{{"", "near", 6, 60, 0.7, 380.0 / 7}, {"", "far", 6, 43, 0.3, 50}, {"", "unused", 1, 10, 0, 0}},
		Countries: []GroupSummary{{"US", "near", 3, 62, 0.6, 30}, {"EG", "far", 2, 31, 0.3, 50}, {"DE", "near", 1, 20, 0.1, 200}},
	}
	applied.CountrySavings, applied.NetworkSavings = savings(true)
	for apply, want := range map[bool]Summary{false: observed, true: applied} {
		got := Summarize(table, summaryConditions(apply))
		if diff := cmp.Diff(want, got, cmpopts.EquateApprox(0.002, 0), cmpopts.EquateComparable(netip.Prefix{})); diff != "" {
			t.Errorf("apply %t (-want +got):\n%s", apply, diff)
		}
	}
}

func TestSummarizeEmptyTable(t *testing.T) {
	want := Summary{Locations: []GroupSummary{{Location: "near"}, {Location: "far"}, {Location: "unused"}}}
	if diff := cmp.Diff(want, Summarize(nil, summaryConditions(true))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// TestSummarizeReportsALoss checks that a move to a location that has since become slower
// is not hidden.
func TestSummarizeReportsALoss(t *testing.T) {
	table := NewTable([]Entry{{Scope: summaryScope("2.0.0.0/24"), Prefer: []routing.LocationName{"far"}, Times: summaryTimes(40, 100, 10)}})
	if got := Summarize(table, summaryConditions(true)); got.SavedMs > -59 || got.MovedShare != 1 {
		t.Errorf("got %v ms saved by a share of %v, want -60 ms by all", got.SavedMs, got.MovedShare)
	}
}

// summaryTable has many networks, of which every second is sparse.
func summaryTable(networks int) *Table {
	entries := make([]Entry, networks)
	for i := range entries {
		address := netip.AddrFrom4([4]byte{byte(4 + i>>16), byte(i >> 8), byte(i), 0})
		entries[i] = Entry{Scope: Scope{Network: Network(address)}, Traffic: 1, Times: summaryTimes(float64(20+i%100), 10, 1+i%2*9)}
	}
	return NewTable(entries)
}

func TestSummarizeKeepsLargestSavings(t *testing.T) {
	got := Summarize(summaryTable(100), summaryConditions(false)).NetworkSavings
	if len(got) != topSavings || got[0].Client != summaryScope("4.0.99.0/24") || got[topSavings-1].Client != summaryScope("4.0.81.0/24") {
		t.Errorf("got %v, want the networks from 4.0.99.0/24 down to 4.0.81.0/24", got)
	}
}

func BenchmarkSummarize(b *testing.B) {
	table, conditions := summaryTable(130_000), summaryConditions(true)
	b.ReportAllocs()
	for b.Loop() {
		Summarize(table, conditions)
	}
}
