package apiproxy

import (
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway/backend"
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

func TestMembersOfAPoolArePeers(t *testing.T) {
	service := &configs.Service{Probes: []healthprobe.Target{{ID: "A"}, {ID: "b"}, {ID: "alone"}}}
	service.Pools = []backend.Pool{{Name: "p", Members: []backend.Member{{Backend: "a"}, {Backend: "B"}}}}
	if got := probesOf(service); got[0].Peers != "p" || got[1].Peers != "p" || got[2].Peers != "" {
		t.Errorf("got %+v, want only the first two to be peers", got)
	}
}
