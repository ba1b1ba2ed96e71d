package usage

import (
	"testing"
	"time"

	"meridian/configs/plandiff"
	"meridian/gateway/l4"
)

// TestTrafficExpires: traffic counts for an hour after it ends, and an open
// connection is traffic for as long as it is open.
func TestTrafficExpires(t *testing.T) {
	tracker, start := &Tracker{last: map[plandiff.TrafficKey]time.Time{}}, time.Unix(1e9, 0)
	listeners := []l4.ListenerStatus{
		{Name: "open", Counts: l4.Counts{Open: 1}},
		{Name: "ended", Counts: l4.Counts{Outcomes: map[l4.Outcome]uint64{"here": 1}}},
		{Name: "unused"},
	}
	tracker.record(start, []plandiff.TrafficKey{plandiff.APITraffic("orders", "")}, listeners)
	if tracker.record(start.Add(window-time.Second), nil, listeners); len(tracker.last) != 3 {
		t.Errorf("within the window: got %v, want the API and two listeners", tracker.last)
	}
	if tracker.record(start.Add(window), nil, listeners); len(tracker.last) != 1 || tracker.last[plandiff.ListenerTraffic("open")].IsZero() {
		t.Errorf("after the window: got %v, want only the open listener", tracker.last)
	}
}
