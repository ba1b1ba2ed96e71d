package main

import (
	"strings"
	"testing"

	"meridian/admin/api"
)

// TestListenerOutput checks the output of the listener subcommands.
func TestListenerOutput(t *testing.T) {
	since := instant("2026-01-02T03:04:05Z")
	mqtt := api.Listener{
		Name: "mqtt", Protocol: "TCP", Port: 8883, TLS: "terminate", Backend: "brokers", IdleSeconds: 3600, DrainSeconds: 600,
		Nodes: []api.ListenerState{
			{
				Node: "a-1", Location: "westus2", Open: 3, Received: 10, Sent: 20,
				Addresses: []api.ListenerAddress{{Address: "0.0.0.0:8883", Bound: true, Since: &since}},
				Outcomes:  map[string]uint64{"here": 4, "relayed_in": 1, "refused": 2}, Reasons: map[string]uint64{"no_route": 2},
			},
			{Node: "b-1", Location: "westeurope", Addresses: []api.ListenerAddress{{Address: "0.0.0.0:8883", Problem: "address already in use"}}},
		},
	}
	db := api.Listener{Name: "db", Protocol: "TCP", Port: 5432, TLS: "passthrough", Routes: []api.ListenerRoute{{ServerNames: []string{"a.example.com"}, Backend: "pg"}}}
	node := fakeNode(t, map[string]any{
		"GET /v1/listeners": api.Listeners{Listeners: []api.Listener{mqtt, db}}, "GET /v1/listeners/mqtt": mqtt, "GET /v1/listeners/db": db,
	})
	for _, tt := range []struct{ args, want string }{
		{"listener list", "mqtt      TCP 8883  brokers  westus2     a-1   bound                              3     5      2\n"},
		{"listener list", "mqtt      TCP 8883  brokers  westeurope  b-1   not bound: address already in use  0     0      0\n"},
		{"listener list", "db        TCP 5432  1 route  -           -     -                                  -     -      -\n"},
		{"listener show mqtt", "mqtt: TCP port 8883, TLS: terminate\ndefault backend: brokers\nidle timeout 1h0m0s, drain timeout 10m0s after the location is disabled\n"},
		{"listener show mqtt", "at a-1 in westus2: 3 open, 10 bytes received, 20 sent\n"},
		{"listener show mqtt", "ended: here 4, refused 2, relayed_in 1\nrefused or cut off: no_route 2\n"},
		{"listener show db", "a.example.com: pg\ndefault backend: none (clients without a route are refused)\n"},
	} {
		code, out, errs := lineOf(append(strings.Fields(tt.args), "--server", node)...)
		if code != exitOK || !strings.Contains(out, tt.want) {
			t.Errorf("%s: got exit %d, %q, out\n%s\nwant\n%s", tt.args, code, errs, out, tt.want)
		}
	}
	if code, out, _ := lineOf("listener", "list", "--server", fakeNode(t, map[string]any{"GET /v1/listeners": api.Listeners{}})); code != exitOK || out != "the plan has no listeners\n" {
		t.Errorf("without listeners: got exit %d, %q", code, out)
	}
}
