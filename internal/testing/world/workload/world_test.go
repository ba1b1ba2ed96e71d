package workload

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/world"
)

func TestSeedFixesTheWorldAndItsRequests(t *testing.T) {
	for seed := range uint64(200) {
		w := New(seed)
		if again := New(seed); !reflect.DeepEqual(w, again) {
			t.Fatalf("got %v and then %v", w, again)
		}
		first, second := w.Schedule(1), w.Schedule(1)
		for range 200 {
			if a, b := first.Next(), second.Next(); a != b || a.Timeout() >= Lag {
				t.Fatalf("%v: got %+v and %+v, want the same request with a timeout below %v", w, a, b, Lag)
			}
		}
	}
}

func TestSampleHasEveryKindAndIncident(t *testing.T) {
	kinds, incidents := Kinds(), Incidents()
	for _, seed := range SampleSeeds() {
		w := New(seed)
		kinds = slices.DeleteFunc(kinds, func(k Kind) bool { return k == w.Kind })
		incidents = slices.DeleteFunc(incidents, func(i Incident) bool { return i == w.Incident })
	}
	if len(kinds)+len(incidents) > 0 {
		t.Errorf("the sample lacks %v and %v", kinds, incidents)
	}
}

// The laws must not require anything of a healthy world except that it is left alone.
func TestHealthyWorldsNeedNoSteering(t *testing.T) {
	for seed := range uint64(30) {
		w := New(seed)
		w.Incident = None
		if got := w.Judge(simulate(w, fakeSteering{}), nil); len(got) > 0 {
			t.Errorf("%v: got %v, want no violations", w, got)
		}
	}
}

func TestDeadline(t *testing.T) {
	capacities := func(declared bool, second, third float64) func(*World) {
		return func(w *World) {
			w.Kind, w.Declared = Shedding, declared
			w.Regions[0].Capacity, w.Regions[1].Capacity, w.Regions[2].Capacity = 20, second, third
		}
	}
	tests := []struct {
		name   string
		change func(*World)
		want   time.Duration // 0 if the clients need not be served
	}{
		{"errors", func(*World) {}, 20 * time.Second},
		{"low traffic", func(w *World) { w.Regions[0].Rate = 4 }, 40 * time.Second},
		{"near silence", func(w *World) { w.Kind = NearSilence }, 0},
		{"neighbours", func(w *World) { w.Incident = NeighboursFail }, 40 * time.Second},
		{"sessions", func(w *World) { w.Kind = Sessions }, 0},
		{"sessions in a pool", func(w *World) { w.Kind, w.Incident = Sessions, MemberFails }, 20 * time.Second},
		{"room anywhere", capacities(false, 50, 50), 20 * time.Second},
		{"room in one region", capacities(false, 15, 50), 40 * time.Second},
		{"room in both together", capacities(false, 20, 20), 0},
		{"declared room in both together", capacities(true, 20, 20), 20 * time.Second},
		{"no room", capacities(true, 15, 15), 0},
	}
	for _, tt := range tests {
		w := plainWorld(Uniform, Errors)
		tt.change(&w)
		if got, ok := w.deadline(0); got != tt.want || ok != (tt.want > 0) {
			t.Errorf("%s: got %v, %t, want %v", tt.name, got, ok, tt.want)
		}
	}
}

// plainWorld returns a world with three equal regions, and an incident in region 0 from 40 s to 160 s.
func plainWorld(kind Kind, incident Incident) World {
	region := Region{Rate: 10, Slowness: 1}
	return World{
		Seed: 1, Kind: kind, Method: world.Performance, Regions: []Region{region, region, region}, Members: 2,
		Latency: 20 * time.Millisecond, ShedStatus: 429, Severity: 0.3, NewClass: Report,
		Incident: incident, Healthy: 40 * time.Second, Duration: 2 * time.Minute,
	}
}
