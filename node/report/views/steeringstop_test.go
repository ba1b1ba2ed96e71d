package views

import (
	"strings"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/node/nodetest"
)

func TestSteeringStopsAreReported(t *testing.T) {
	timed := nodetest.SteeringStop(intent.ServiceObject)
	timed.Layer, timed.For = intent.Timed, time.Hour
	pay, removed := intent.ProfileSteeringObject("pay"), intent.ProfileSteeringObject("removed")
	l := liveView{nodetest.Live(t, nodetest.Services, timed, nodetest.SteeringStop(pay), nodetest.SteeringStop(removed))}
	want := map[string][]string{
		"service":             {"all profiles", " until ", "run: meridian steering resume"},
		"profileSteering/pay": {"profile pay", "run: meridian steering resume pay"},
	}
	got := l.steeringStops()
	if len(got) != len(want) {
		t.Fatalf("got %+v, want %d problems", got, len(want))
	}
	for _, p := range got {
		for _, text := range append(want[p.Subject], "alice", "(harmful)") {
			if p.Severity != "info" || !strings.Contains(p.Text, text) {
				t.Errorf("got %+v, want a note with %q", p, text)
			}
		}
	}
}
