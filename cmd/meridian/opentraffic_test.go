package main

import (
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestDisabledLocationOutput(t *testing.T) {
	var out strings.Builder
	writeLocation(&out, &api.Location{ID: "westeurope", Arrivals: &api.Arrivals{
		Open: &api.OpenTraffic{WebSockets: 2, UDPSessions: 1}, Outdated: []string{"jp-1"},
		Backends: []api.BackendTraffic{{Backend: "db", Node: "us-1", Location: "westus2", Open: api.OpenTraffic{TCPConnections: 3}}},
	}})
	writeBackends(&out, &api.Backends{Backends: []api.Backend{{Name: "db", Region: "westeurope", LocationState: "disabled"}}})
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{
		"open at its gateways: 2 WebSockets, 1 UDP session", "not counted: jp-1", "db us-1 westus2 3 TCP connections",
		"db Avoided", "db: location westeurope is disabled",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}
