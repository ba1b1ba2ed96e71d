package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"meridian/admin/api"
)

// failing connects to a server that rejects its first requests with the given faults.
func failing(t *testing.T, faults ...api.Fault) *cluster {
	t.Helper()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		i := int(requests.Add(1)) - 1
		if i >= len(faults) {
			fmt.Fprint(w, "{}")
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(faults[i].Status)
		json.NewEncoder(w).Encode(faults[i])
	}))
	t.Cleanup(server.Close)
	c, m := &cluster{}, providerModel{Servers: []string{server.URL}, Token: types.StringValue("test")}
	if err := m.configure(c); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestRetries(t *testing.T) {
	for _, tc := range []struct {
		kind    api.Kind
		status  int
		retried bool
	}{{api.Busy, 503, true}, {api.TooMany, 429, true}, {api.Unavailable, 503, true}, {api.Timeout, 504, false}, {api.Conflict, 409, false}} {
		_, err := failing(t, api.Fault{Code: tc.kind, Status: tc.status}).edit(t.Context(), api.ResourceChange{})
		if (err == nil) != tc.retried {
			t.Errorf("%s: got %v, want a retry = %t", tc.kind, err, tc.retried)
		}
	}
}

func TestOnlyThePrimaryConfirmsADeletion(t *testing.T) {
	notFound, gone := api.Fault{Code: api.NotFound, Status: 404}, api.Fault{Code: api.Precondition, Status: 412}
	if got, err := failing(t, notFound, notFound).current(t.Context(), profileKind, "shop", "1"); err == nil {
		t.Errorf("404 for every request: got %v, want an error", got)
	}
	got, err := failing(t, notFound, gone).current(t.Context(), profileKind, "shop", "1")
	if err != nil || got.Value != nil {
		t.Errorf("without the profile: got %v, %v, want no value and no error", got, err)
	}
}

func TestRemoveAfterAnotherChange(t *testing.T) {
	changed := api.Fault{Code: api.Precondition, Status: 412}
	if _, err := failing(t, changed).remove(t.Context(), profileKind, "shop", "1"); err == nil {
		t.Error("got no error for a profile that has changed")
	}
	if _, err := failing(t, changed, api.Fault{Code: api.Unavailable, Status: 503}).remove(t.Context(), profileKind, "shop", "1"); err == nil {
		t.Error("got no error although the primary has not said that the profile is gone")
	}
	if _, err := failing(t, changed, changed).remove(t.Context(), profileKind, "shop", "1"); err != nil {
		t.Errorf("got %v for a profile that is already gone", err)
	}
}

func TestBypassMustNotEndOverrides(t *testing.T) {
	for _, discard := range []bool{false, true} {
		m := providerModel{
			Servers: []string{"unix://" + t.TempDir() + "/s"}, Token: types.StringValue("test"),
			Bypass: []string{"minEnabledLocations"}, DiscardOverrides: types.BoolValue(discard),
		}
		if err := m.configure(&cluster{}); (err == nil) != discard {
			t.Errorf("discard_overrides = %t: got %v", discard, err)
		}
	}
}

// Terraform creates a replacement under another name independently of the deletion, so only the plan can stop it.
func TestPlanRefusesToRemoveDisabledResource(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"locations":[{"id":"off","settings":[{"property":"disableGateway","layers":[{"value":"true"}]}]}]}`)
	}))
	defer server.Close()
	r := planResource{kind{name: locationKind}, &cluster{}}
	m := providerModel{Servers: []string{server.URL}, Token: types.StringValue("test")}
	if err := m.configure(r.cluster); err != nil {
		t.Fatal(err)
	}
	shape := tftypes.Object{AttributeTypes: map[string]tftypes.Type{"id": tftypes.String}}
	for id, refused := range map[string]bool{"off": true, "on": false} {
		var req resource.ModifyPlanRequest
		var resp resource.ModifyPlanResponse
		req.State.Raw = tftypes.NewValue(shape, map[string]tftypes.Value{"id": tftypes.NewValue(tftypes.String, id)})
		req.Plan.Raw = tftypes.NewValue(shape, nil)
		if r.ModifyPlan(t.Context(), req, &resp); resp.Diagnostics.HasError() != refused {
			t.Errorf("%s: got %v, want a refusal = %t", id, resp.Diagnostics, refused)
		}
	}
}
