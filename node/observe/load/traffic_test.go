package load

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/autoscale"
	"meridian/node/base/members"
)

// TestTraffic checks that counters are converted to counts per step, also across a restart, and
// kept for an hour.
func TestTraffic(t *testing.T) {
	tr := newTraffic()
	begin := time.Unix(1_000_000_000, 0)
	node := members.Registration{}
	node.ID, node.Place = "n1", "eu"
	report := func(second int, answers, requests, errors uint64) {
		r := members.Report{
			Version: cluster.Version{Minor: uint64(second) + 1},
			Answers: map[string]uint64{"us": answers}, Arrivals: map[string]uint64{"here": requests, "relayed_in": 1000}, Errors: errors,
			Load: map[string]float64{autoscale.Latency95: float64(second)},
		}
		tr.collect(begin.Add(time.Duration(second)*time.Second), []members.Registration{node}, map[cluster.NodeID]members.Report{"n1": r})
	}
	report(0, 100, 50, 5) // the first report is only a baseline
	report(10, 107, 60, 5)
	report(12, 108, 60, 6)
	report(12, 999, 999, 9) // the same report once more
	report(20, 3, 2, 1)     // it has started again
	report(30, 3, 2, 1)
	want := api.Traffic{Start: begin.Add(10 * time.Second).UTC(), StepSeconds: 10, Locations: []api.LocationTraffic{
		{ID: "eu", Answers: []uint64{0, 0}, Requests: []uint64{10, 2}, Errors: []uint64{1, 1}, Latency: []*float64{new(11.0), new(20.0)}},
		{ID: "us", Answers: []uint64{8, 3}, Requests: []uint64{0, 0}, Errors: []uint64{0, 0}, Latency: []*float64{nil, nil}},
	}}
	if diff := cmp.Diff(want, tr.show()); diff != "" {
		t.Errorf("want and got: %s", diff)
	}
	for second := 40; second < 2*3600; second += 10 {
		report(second, 3, uint64(second), 1)
	}
	got := tr.show()
	if len(got.Locations) != 1 || len(got.Locations[0].Requests) != trafficSteps || !got.Start.Equal(begin.Add(3590*time.Second)) {
		t.Errorf("after two hours: got %d locations from %v, want eu alone with its last hour", len(got.Locations), got.Start)
	}
	report(60, 3, 1, 1) // the clock was set back
	if got := tr.show(); len(got.Locations) != 1 || len(got.Locations[0].Requests) != 0 {
		t.Errorf("clock set back: got %+v, want nothing that is complete", got)
	}
}
