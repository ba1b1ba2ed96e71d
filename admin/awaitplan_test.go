package admin_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"

	"meridian/admin"
	"meridian/admin/api"
)

// TestChangeAtLaggingNode checks that a node waits for the newest plan before it rejects a change
// of an unknown object, and that no other change waits.
func TestChangeAtLaggingNode(t *testing.T) {
	notFound, conflict := api.Errorf(api.NotFound, "not in the plan"), api.Errorf(api.Conflict, "not safe")
	for _, tt := range []struct {
		name          string
		before, after error // the results with the active plan and with the newest one
		status, waits int
	}{
		{"known", nil, nil, http.StatusOK, 0},
		{"rejected", conflict, nil, http.StatusConflict, 0},
		{"new", notFound, nil, http.StatusOK, 1},
		{"unknown", notFound, notFound, http.StatusNotFound, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var waits atomic.Int32
			c := &fakeCluster{order: func(_ context.Context, terms api.ChangeOptions) (api.Change, error) {
				if waits.Load() == 0 {
					return change(terms), tt.before
				}
				return change(terms), tt.after
			}}
			f := start(t, func(o *admin.Options) {
				o.Sources = clusterSources(o.Sources, c)
				o.Sources.AwaitPlan = func(context.Context) { waits.Add(1) }
			})
			resp, body := f.send(t, "PATCH", "/v1/locations/westus2", `{"disableGateway":true}`)
			if got := int(waits.Load()); resp.StatusCode != tt.status || got != tt.waits {
				t.Errorf("got %d %s after %d waits, want %d after %d", resp.StatusCode, body, got, tt.status, tt.waits)
			}
		})
	}
}
