package world

import (
	"reflect"
	"slices"
	"testing"
)

func TestSeedFixesTheWorld(t *testing.T) {
	for seed := range uint64(500) {
		w := New(seed)
		if again := New(seed); !reflect.DeepEqual(w, again) {
			t.Fatalf("got %v and then %v", w, again)
		}
		if w.NoCertificates && !w.Gateways || w.Gateways && w.Network == DualStackTargets {
			t.Errorf("%v: the choices contradict each other", w)
		}
	}
}

func TestPairwiseSeedsCoverAllPairs(t *testing.T) {
	seeds := PairwiseSeeds()
	covered := map[pair]bool{}
	for _, seed := range seeds {
		for p := range New(seed).pairs() {
			covered[p] = true
		}
	}
	for seed := range uint64(candidates) {
		for p := range New(candidates + seed).pairs() {
			if !covered[p] {
				t.Fatalf("no world has the pair %q", p)
			}
		}
	}
	// The pairs of kinds of fault alone need 62 worlds.
	if len(seeds) > 75 {
		t.Errorf("got %d seeds, want at most 75", len(seeds))
	}
}

func TestGroundTruth(t *testing.T) {
	tests := []struct {
		name                        string
		world                       World
		family                      Family
		works, servable, observable bool // of location 0
	}{
		{"dark", World{Regions: 2, Faults: []Fault{{Dark, 0}}}, IPv4, false, true, true},
		{"target outlives its node", World{Regions: 2, Faults: []Fault{{NodeKilled, 0}}}, IPv4, true, true, false},
		{"gateway does not", World{Regions: 2, Gateways: true, Faults: []Fault{{NodeKilled, 0}}}, IPv4, false, true, true},
		{"no name server", World{Regions: 2, Faults: []Fault{{Dark, 0}, {DNSPort, 1}}}, IPv4, false, false, true},
		{"no witness", World{Regions: 2, Faults: []Fault{{ServicePort, 0}, {NodeKilled, 1}}}, IPv4, false, true, false},
		{"no gossip", World{Regions: 3, Faults: []Fault{{ServicePort, 0}, {GossipPorts, 0}}}, IPv4, false, true, false},
		{"other family", World{Regions: 3, Network: DualStack, Faults: []Fault{{IPv6Lost, 0}}}, IPv4, true, true, false},
		{"one family", World{Regions: 3, Network: DualStack, Faults: []Fault{{IPv6Lost, 0}}}, IPv6, false, true, true},
		{"tie", World{Regions: 2, Network: DualStack, Faults: []Fault{{IPv6Lost, 0}}}, IPv6, false, true, false},
		{"reference", World{Regions: 2, Network: DualStack, Faults: []Fault{{IPv4Lost, 0}}}, IPv4, false, true, true},
		{
			"no reference",
			World{Regions: 2, Network: DualStack, ResolverInside: true, Faults: []Fault{{IPv4Lost, 0}}},
			IPv4, false, true, false,
		},
		{"mutual", World{Regions: 2, Faults: []Fault{{ServicePort, 0}, {ServicePort, 1}}}, IPv4, false, false, false},
		{"unprobed", World{Regions: 3, Network: DualStackTargets, Faults: []Fault{{IPv6Lost, 0}}}, IPv6, false, true, false},
		{"inferred", World{Regions: 3, Network: DualStackTargets, Faults: []Fault{{Dark, 0}}}, IPv6, false, true, true},
	}
	for _, tt := range tests {
		w := tt.world
		got := []bool{w.Works(0, tt.family), w.Servable(Client{0, tt.family}), w.Observable(0, tt.family)}
		if want := []bool{tt.works, tt.servable, tt.observable}; !slices.Equal(got, want) {
			t.Errorf("%s: got works, servable and observable %v, want %v", tt.name, got, want)
		}
	}
}

func TestSuggested(t *testing.T) {
	got := Suggested([]Status{{Region: 1, Problems: []Problem{
		{Text: "run: meridian location disable useast1 --reason WHY"},
		{Text: "run `meridian location disable useast1`, or `meridian health release www/eu`."},
		{Text: "run meridian health --matrix, and then meridian location disable NAME"},
	}}})
	want := []Command{{1, []string{"location", "disable", "useast1"}}, {1, []string{"health", "release", "www/eu"}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
