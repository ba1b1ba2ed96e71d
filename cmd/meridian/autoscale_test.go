package main

import (
	"strings"
	"testing"

	"meridian/admin/api"
)

// scaledAnswers holds the responses of a node that has one autoscaled location, whose
// driver fails.
func scaledAnswers() map[string]any {
	at, value := instant("2026-01-02T03:04:05Z"), 82.25
	one := api.Autoscale{
		Location: "westus2", Name: "West US 2", Units: 2, Wanted: 3, Why: "3 ordered by autoscale: Capacity is 82 %; that is not carried out yet", Setting: "gateways",
		CooldownUntil: &at, Node: "us-1", Driver: "kubernetes", Answer: "deployment gateway scaled", Error: "quota exceeded", Attempts: 2, Retry: &at,
		Evaluation: &api.Evaluation{
			At: at, Profile: "busy", Minimum: 1, Maximum: 4, Default: 2, Text: "from 2 to 3 units: Capacity is 82 %",
			Rules: []api.RuleReading{
				{Metric: "Capacity", Window: 1800, Operator: ">", Threshold: 70, Value: &value, Collected: true, Holds: true, Action: "+1", Cooldown: 3600},
				{Metric: "sum(up)", Window: 90, Operator: "<", Threshold: 1, Collected: true, Action: "-1", Cooldown: 5400, Error: "connection refused"},
				{Metric: "Requests", Window: 86400, Operator: "<", Threshold: 1.5, Action: "-20%"},
			},
		},
		History: []api.Scaling{
			{At: at, Location: "westus2", From: 2, To: 3, By: "autoscale", Reason: "Capacity is 82 %"},
			{At: at, Location: "westus2", From: 2, To: 9, By: "alice", Reason: "sale", Replaced: true},
		},
	}
	alone := api.Autoscale{Location: "japaneast", Name: "Japan East", Units: 1, Wanted: 1, Why: "nobody has ordered a number yet"}
	paused := api.Autoscale{
		Location: "westeurope", Name: "West Europe", Units: 12, Wanted: 12, Why: "ordered by alice", Setting: "gateways", CooldownUntil: &at,
		Evaluation: &api.Evaluation{Profile: "busy", Minimum: 1, Maximum: 20, Waits: "the setting is not enabled"},
	}
	for n := range 12 {
		paused.History = append(paused.History, api.Scaling{At: at, Location: "westeurope", From: 11 - n, To: 12 - n, By: "alice"})
	}
	change := api.Change{ID: "c1", Kind: "intent", Object: "location/westus2", Property: "units", Value: "3", Node: "eu-1", Reached: true, Notes: []string{"carried out by us-1"}}
	return map[string]any{
		"GET /v1/autoscale":               api.AutoscaleList{Locations: []api.Autoscale{one, alone, paused}},
		"GET /v1/autoscale/westus2":       one,
		"GET /v1/autoscale/japaneast":     alone,
		"GET /v1/autoscale/westeurope":    paused,
		"GET /v1/scalings":                api.Scalings{Scalings: one.History},
		"PUT /v1/autoscale/westus2/units": change,
	}
}

func TestAutoscale(t *testing.T) {
	node := fakeNode(t, scaledAnswers())
	for _, tt := range []struct {
		args string
		code int
		want []string
	}{
		{"autoscale list", exitOK, []string{
			"westus2     West US 2    2      3       1 to 4   gateways  busy     us-1  kubernetes  3 ordered by autoscale",
			"2 attempts failed, next retry at 2026-01-02 03:04:05Z: quota exceeded", "japaneast   Japan East   1      1       -        -         -        -     -           nobody",
			"quota exceeded; cooling down until 2026-01-02 03:04:05Z", "ordered by alice; rules are paused: the setting is not enabled",
		}},
		{"autoscale show westus2", exitOK, []string{
			"westus2 (West US 2): 2 units, 3 wanted: 3 ordered", "scaled by us-1 (kubernetes driver), last response: deployment gateway scaled", "cooling down until 2026-01-02 03:04:05Z",
			"setting gateways, profile busy: 1 to 4 units, default 2 if a metric is missing",
			"Capacity  30m     82.25    > 70   true   +1    1h", "sum(up)   1m30s   missing  < 1    false  -1    1h30m     connection refused",
			"Requests  24h     not yet  < 1.5  false  -20%  0s", "westus2   2     3   autoscale  Capacity is 82 %",
		}},
		{"autoscale show westeurope", exitOK, []string{
			"westeurope  2     3   alice", "the latest 10 of 12 changes. To see all, run: meridian autoscale history westeurope --limit 12",
		}},
		{"autoscale show japaneast", exitOK, []string{"this location cannot be scaled", "no autoscale setting applies to this location"}},
		{"autoscale history westus2 --limit 5", exitOK, []string{
			"2026-01-02 03:04:05Z  westus2   2     3   autoscale  Capacity", "westus2   2     9   alice      (replaced) sale",
		}},
		{"autoscale history --query scalings[0].to", exitOK, []string{"3\n"}},
		{"scale westus2 3 --reason sale", exitOK, []string{"units 3: accepted by eu-1 as c1", "carried out by us-1"}},
		{"scale westus2 many", exitRefused, []string{`units "many": must be a whole number, such as 3`}},
	} {
		code, out, errs := lineOf(append(strings.Fields(tt.args), "--server", node)...)
		for _, want := range tt.want {
			if code != tt.code || !strings.Contains(out+errs, want) {
				t.Errorf("%s: got exit %d, want %d and %q in\n%s%s", tt.args, code, tt.code, want, out, errs)
			}
		}
	}
}
