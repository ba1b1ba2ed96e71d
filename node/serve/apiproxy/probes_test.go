package apiproxy

import (
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/routing"
)

func TestBackendFailureBeginsWithItsFirstProbe(t *testing.T) {
	var got api.Event
	s, first := &Server{opts: Options{Record: func(e api.Event) { got = e }}}, time.Unix(1000, 0)
	s.healthChanged(healthprobe.Transition{Target: "b", Old: routing.Up, New: routing.Down, First: first})
	if got.Kind != "backend_down" || got.Began == nil || !got.Began.Equal(first) {
		t.Errorf("got %+v, want a backend_down that began at %v", got, first)
	}
}
