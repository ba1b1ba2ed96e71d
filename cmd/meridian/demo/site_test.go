package demo

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"meridian/admin/api"
	"meridian/admin/client"
)

// TestNotReadyWhileANodeCatchesUp covers a gateway that is healthy but still withdrawn from DNS. If
// the demo began then, it would record the wrong usual location for that gateway's clients.
func TestNotReadyWhileANodeCatchesUp(t *testing.T) {
	var plan api.PlanState
	plan.Version.Term = 1
	var health api.Health
	for _, p := range places() {
		health.Targets = append(health.Targets, api.TargetHealth{ID: "@" + string(p.ID), Location: string(p.ID), Verdict: "up"})
	}
	for code, want := range map[string]bool{"node_not_ready": false, "backends_out": true} {
		responses := map[string]any{"/v1/plan": plan, "/v1/health": health, "/v1/status": api.Status{Problems: []api.Problem{{Code: code}}}}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if err := json.NewEncoder(w).Encode(responses[r.URL.Path]); err != nil {
				t.Error(err)
			}
		}))
		t.Cleanup(server.Close)
		c, err := client.New(client.Options{Servers: []string{server.URL}})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := (&site{api: c}).isReady(t.Context()); got != want || err != nil {
			t.Errorf("with the problem %s: got %v, %v; want %v", code, got, err, want)
		}
	}
}
