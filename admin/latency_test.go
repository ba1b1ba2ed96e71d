package admin_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/admin/client"
)

func (c *fakeCluster) Latency(context.Context) (api.Latency, error) {
	saving := api.LatencySaving{Client: "198.51.100.0/24", Country: "EG", From: "westus2", To: "westeurope", FromMs: 180, ToMs: 60, Share: 1}
	return api.Latency{
		Mode: "observe", Version: 3, Networks: 1, Nodes: []api.LatencyNode{{Name: "us-1", Version: 3}},
		Locations:      []api.LatencyLocation{{ID: "westus2", Ms: new(180.0)}},
		Countries:      []api.LatencyCountry{{Code: "EG", Source: "measured", Ms: 180, Location: "westus2"}},
		NetworkSavings: []api.LatencySaving{saving},
	}, nil
}

func (c *fakeCluster) LatencyEntries(_ context.Context, client string, _ int) (api.LatencyEntries, error) {
	return api.LatencyEntries{Mode: "observe", Client: client, Total: 1, Entries: []api.LatencyEntry{{
		Client: "198.51.100.0/24", Kind: "network", Times: []api.LatencyTime{{Location: "westus2", Ms: 180, Samples: 9, Updated: at("2026-01-02T03:04:05Z")}},
	}}}, nil
}

func (c *fakeCluster) ExportLatency(context.Context, bool) (api.LatencyExport, error) {
	return api.LatencyExport{CSV: "client,location,ms\n", OmittedRows: 2}, nil
}

func (c *fakeCluster) AddSamples(ctx context.Context, name string, csv []byte, dryRun bool) (api.AcceptedSamples, error) {
	_, err := c.take(ctx, api.ChangeOptions{}, "samples %s %d bytes dry run %t", name, len(csv), dryRun)
	return api.AcceptedSamples{Samples: 2, Clients: 1}, err
}

func (c *fakeCluster) ResetLatency(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
	t.Wait = api.WaitReachable
	return c.take(ctx, t, "reset latency %q dry run %t", t.Reason, t.DryRun)
}

func latencyRequests() []orderRequest {
	return []orderRequest{
		{"GET", "/v1/latency", "", 200, false, ""},
		{"GET", "/v1/latency/entries?client=DE&limit=5", "", 200, false, ""},
		{"GET", "/v1/latency/entries?limit=0", "", 422, true, ""},
		{"GET", "/v1/latency/export?all=true", "", 200, false, ""},
		{"POST", "/v1/latency/samples", "DE,westus2,150", 200, false, "samples samples 14 bytes dry run false"},
		{"POST", "/v1/latency/samples?name=a.csv&dryRun=true", "DE,westus2,150", 200, false, "samples a.csv 14 bytes dry run true"},
		{"POST", "/v1/latency/reset", "", 200, false, `reset latency "" dry run false`},
		{"POST", "/v1/latency/reset?dryRun=true", `{"reason":"new provider"}`, 200, false, `reset latency "new provider" dry run true`},
	}
}

// TestPostSamples checks that a file may exceed the usual body limit, is added once if the
// request is repeated, and is recorded in the audit log.
func TestPostSamples(t *testing.T) {
	c := &fakeCluster{}
	f := start(t, func(o *admin.Options) { o.Sources, o.Audit = clusterSources(o.Sources, c), auditLog(t) })
	caller, err := client.New(client.Options{Servers: []string{f.url}})
	if err != nil {
		t.Fatal(err)
	}
	defer caller.Close()
	for range 2 {
		got, err := caller.AddSamples(t.Context(), "big.csv", []byte(strings.Repeat("x", 100_000)), api.ChangeOptions{Reason: "survey", Key: "k1"})
		if err != nil || got.Samples != 2 {
			t.Fatalf("got %+v, %v, want 2 samples", got, err)
		}
	}
	if got, want := c.lines(), "samples big.csv 100000 bytes dry run false"; got != want {
		t.Errorf("received %q, want %q", got, want)
	}
	if e := f.audit(t, "").Entries[0]; e.Operation != "addLatencySamples" || e.Target != "latency" || e.Reason != "survey" || e.Note != "2 samples for 1 client" {
		t.Errorf("audit entry: got %+v", e)
	}
	if got, err := caller.ExportLatency(t.Context(), false); err != nil || got != (api.LatencyExport{CSV: "client,location,ms\n", OmittedRows: 2}) {
		t.Errorf("export: got %+v, %v", got, err)
	}
	if resp, body := f.send(t, "POST", "/v1/latency/samples", ""); resp.StatusCode != http.StatusBadRequest || c.lines() != "" {
		t.Errorf("empty body: got %d %s, want 400", resp.StatusCode, body)
	}
}
