package admin_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"meridian/admin"
	"meridian/admin/api"
)

func (c *fakeCluster) Autoscale(_ context.Context, location string) ([]api.Autoscale, error) {
	scaling := func(when, location string, from, to int) api.Scaling {
		return api.Scaling{At: at(when), Location: location, From: from, To: to, By: "autoscale", Reason: "Capacity is 82"}
	}
	all := []api.Autoscale{{
		Location: "westus2", Name: "West US 2", Units: 2, Wanted: 3, Why: "3 ordered by autoscale", Setting: "gateways",
		CooldownUntil: new(at("2026-01-02T04:04:05Z")), Node: "us-1", Driver: "command", Error: "exit status 1", Attempts: 2, Retry: new(at("2026-01-02T03:04:07Z")),
		Evaluation: &api.Evaluation{
			At: at("2026-01-02T03:04:05Z"), Profile: "default", Minimum: 1, Maximum: 4, Default: 2, Text: "Capacity is 82",
			Rules: []api.RuleReading{{Metric: "Capacity", Window: 1800, Operator: ">", Threshold: 70, Value: new(82.0), Collected: true, Holds: true, Action: "+1", Cooldown: 3600}},
		},
		History: []api.Scaling{scaling("2026-01-02T03:04:05Z", "westus2", 2, 3), scaling("2026-01-01T03:04:05Z", "westus2", 1, 2)},
	}, {
		Location: "japaneast", Name: "Japan East", Units: 1, Wanted: 1, Why: "nobody has ordered a number yet",
		History: []api.Scaling{scaling("2026-01-01T12:00:00Z", "japaneast", 2, 1)},
	}}
	if location == "" {
		return all, nil
	}
	for _, a := range all {
		if a.Location == location {
			return []api.Autoscale{a}, nil
		}
	}
	return nil, api.Errorf(api.NotFound, "location %q: no such location", location)
}

func (c *fakeCluster) Scalings(location string) (out []api.Scaling, err error) {
	all, err := c.Autoscale(context.Background(), location)
	for _, a := range all {
		out = append(out, a.History...)
	}
	return out, err
}

func (c *fakeCluster) OrderUnits(ctx context.Context, location string, units int, t api.ChangeOptions) (api.Change, error) {
	return c.take(ctx, t, "units of %s %d", location, units)
}

// autoscaleRequests are those about the number of units.
func autoscaleRequests() []orderRequest {
	return []orderRequest{
		{"GET", "/v1/autoscale", "", 200, false, ""},
		{"GET", "/v1/autoscale/West%20US%202", "", 200, false, ""},
		{"GET", "/v1/autoscale/nowhere", "", 404, false, ""},
		{"GET", "/v1/scalings", "", 200, false, ""},
		{"GET", "/v1/scalings?location=Japan%20East&limit=1", "", 200, false, ""},
		{"GET", "/v1/scalings?location=nowhere", "", 404, false, ""},
		{"PUT", "/v1/autoscale/West%20US%202/units", `{"units":3,"reason":"sale"}`, 200, false, "units of westus2 3"},
		{"PUT", "/v1/autoscale/westus2/units", `{"units":1}`, 200, false, "units of westus2 1"},
		{"PUT", "/v1/autoscale/westus2/units", `{"units":513}`, 422, true, ""},
		{"PUT", "/v1/autoscale/westus2/units", `{"units":0}`, 422, true, ""},
		{"PUT", "/v1/autoscale/westus2/units", `{}`, 422, true, ""},
	}
}

// TestScalings: the changes of all locations are in one list, newest first; the
// list of locations has none.
func TestScalings(t *testing.T) {
	f := start(t, func(o *admin.Options) { o.Sources = clusterSources(o.Sources, &fakeCluster{}) })
	var got api.Scalings
	_, body := f.get(t, "/v1/scalings?limit=2")
	if err := json.Unmarshal(body, &got); err != nil {
		t.Fatal(err)
	}
	if len(got.Scalings) != 2 || got.Scalings[0].To != 3 || got.Scalings[1].Location != "japaneast" {
		t.Errorf("got %s, want the latest of both locations", body)
	}
	if _, body := f.get(t, "/v1/autoscale"); strings.Contains(string(body), "history") {
		t.Errorf("got %s, want no history", body)
	}
}
