package main

import (
	"io"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cmd/meridian/output"
)

// TestPlaces checks that tables show a readable label without spaces for each
// location.
func TestPlaces(t *testing.T) {
	for id, want := range map[string]string{"xn1lqs71d": "東京", "westus2": "westus2"} {
		for what, write := range map[string]func(io.Writer){
			"nodes": func(w io.Writer) {
				writeNodes(w, &api.Nodes{Nodes: []api.Node{{Name: "a-1", Location: id, Display: "Some Name"}}})
			},
			"changes": func(w io.Writer) {
				writeChangeProgress(w, &api.Change{Applied: []api.Applied{{Name: "a-1", Location: id}}})
			},
			"heads":   func(w io.Writer) { writeChangeSummary(w, &api.Change{Object: "location/" + id}) },
			"missing": func(w io.Writer) { writeMissing(w, &api.Missing{Name: "a-1", Location: id}) },
			"drills":  func(w io.Writer) { writeDrills(w, &api.Drills{Drills: []api.Drill{{ID: "d1", Location: id}}}) },
			"drill":   func(w io.Writer) { writeDrill(w, &api.Drill{ID: "d1", Location: id}) },
			"backends": func(w io.Writer) {
				output.Rows(w, nil, backendRows(&api.Backend{Nodes: []api.BackendState{{Location: id}}}))
			},
			"breakers": func(w io.Writer) { writeBreakers(w, &api.Breakers{Breakers: []api.OpenBreaker{{Location: id}}}) },
			"profile":  func(w io.Writer) { writeProfile(w, &api.Profile{Endpoints: []api.Endpoint{{Name: "a", Location: id}}}) },
			"matrix":   func(w io.Writer) { writeMatrix(w, &api.Matrix{Observers: []api.Observer{{Location: id}}}) },
		} {
			var b strings.Builder
			write(&b)
			if got := b.String(); !strings.Contains(strings.ToLower(got), want) || strings.Contains(got, "xn") || strings.Contains(got, "Some") {
				t.Errorf("%s of %s: got %q, want %s", what, id, got, want)
			}
		}
	}
}

func TestRepeatedActivationThatTimesOut(t *testing.T) {
	var out strings.Builder
	c := &api.Change{Object: "profileActivation/www", Property: "activeLocation", Value: "westus2"}
	if writeChange(&out, c); !strings.Contains(out.String(), "already requested") || incomplete(c) == nil {
		t.Errorf("got %q and %v, want an incomplete change that was already requested", out.String(), incomplete(c))
	}
}

func TestDisabledLocationOutput(t *testing.T) {
	var out strings.Builder
	writeLocation(&out, &api.Location{ID: "westeurope", Arrivals: &api.Arrivals{
		Open: &api.OpenTraffic{WebSockets: 2, UDPSessions: 1}, Unknown: []string{"jp-1"},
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
