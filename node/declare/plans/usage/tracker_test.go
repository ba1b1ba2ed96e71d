package usage

import (
	"testing"
	"time"

	"meridian/configs/plandiff"
	"meridian/gateway/l4"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

// TestTrafficExpires: traffic counts for an hour after it ends, and an open
// connection is traffic for as long as it is open.
func TestTrafficExpires(t *testing.T) {
	tracker, start := &Tracker{last: map[plandiff.TrafficKey]time.Time{}}, time.Unix(1e9, 0)
	listeners := []l4.ListenerStatus{
		{Name: "open", Open: 1},
		{Name: "ended", Outcomes: map[l4.Outcome]uint64{"here": 1}},
		{Name: "unused"},
	}
	tracker.record(start, []plandiff.TrafficKey{plandiff.APITraffic("orders", "")}, nil, listeners)
	if tracker.record(start.Add(window-time.Second), nil, nil, listeners); len(tracker.last) != 3 {
		t.Errorf("within the window: got %v, want the API and two listeners", tracker.last)
	}
	if tracker.record(start.Add(window), nil, nil, listeners); len(tracker.last) != 1 || tracker.last[plandiff.ListenerTraffic("open")].IsZero() {
		t.Errorf("after the window: got %v, want only the open listener", tracker.last)
	}
}

func TestFailingTrafficIsNotProtected(t *testing.T) {
	var results []bool
	o := options(t, nodetest.Open(t, t.TempDir()))
	o.APIs = func(used func(api, operation string, worked bool)) {
		for _, worked := range results {
			used("orders", "", worked)
		}
	}
	tracker, keys := New(o), []plandiff.TrafficKey{plandiff.APITraffic("orders", "")}
	for i, step := range []struct {
		results []bool
		want    int
	}{{[]bool{true}, 1}, {[]bool{false}, 0}, {nil, 0}, {[]bool{true}, 1}, {nil, 1}} {
		if results = step.results; len(tracker.Used(t.Context(), keys)) != step.want {
			t.Errorf("step %d: want %d used APIs", i, step.want)
		}
	}
}

func TestIdleStandbyDoesNotHoldARepair(t *testing.T) {
	keys := []plandiff.TrafficKey{plandiff.APITraffic("orders", "")}
	// A node's story has + for a success, - for a failure, and | for a change of the plan.
	replyAfter := func(story string) (reply []plandiff.TrafficKey) {
		var event rune
		o, live := options(t, nodetest.New(t)), nodetest.Live(t, withAPI)
		o.Live = func() *snapshot.Live { return live }
		o.APIs = func(used func(api, operation string, worked bool)) {
			if event != '|' {
				used("orders", "", event == '+')
			}
		}
		tracker := New(o)
		for _, event = range story {
			if event == '|' {
				prev := live
				live = nodetest.Live(t, withAPI)
				tracker.Follow(prev, live)
			}
			reply, _ = tracker.handleUsed(t.Context(), "", keys)
		}
		return reply
	}
	for _, tt := range []struct {
		name, one, other string
		protected        bool
	}{
		{"the standby is idle", "+|-", "+|", false},
		{"the standby has taken over", "+|-", "+|+", true},
		{"one region fails without a change", "+-", "+", true},
		{"the service is quiet", "+|", "+|", true},
		{"a scanner visits the standby", "+|", "|-", true},
		{"it has never worked", "-", "|", false},
	} {
		replies := [][]plandiff.TrafficKey{replyAfter(tt.one), replyAfter(tt.other)}
		if got := working(keys, replies)[keys[0]]; got != tt.protected {
			t.Errorf("%s: got protected %v from the replies %v", tt.name, got, replies)
		}
	}
}
