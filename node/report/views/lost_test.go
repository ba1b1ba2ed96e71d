package views

import (
	"maps"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/routing"
)

// TestLocationLost checks that status reports that the clients of a location without gateways have
// moved, and raises no alarm for targets that get no traffic.
func TestLocationLost(t *testing.T) {
	const lost = "all addresses of westus2 are down, so its clients are sent to other locations"
	for _, tt := range []struct {
		name, settings string
		down           []healthprobe.TargetID
		leaving        []string
		want           map[string]string
	}{
		{"all up", "", nil, nil, map[string]string{}},
		{
			"one of two gateways", "",
			[]healthprobe.TargetID{"@westus2/w1/192.0.2.10"},
			nil,
			map[string]string{"@westus2/w1/192.0.2.10 is down": "warning"},
		},
		{
			"one of two gateways, whose node was stopped", "",
			[]healthprobe.TargetID{"@westus2/w1/192.0.2.10"},
			[]string{"w1"},
			map[string]string{"@westus2/w1/192.0.2.10 is down": "info"},
		},
		{
			"both", "",
			[]healthprobe.TargetID{"@westus2/w1/192.0.2.10", "@westus2/w2/192.0.2.11"},
			nil,
			map[string]string{"@westus2/w1/192.0.2.10 is down": "warning", "@westus2/w2/192.0.2.11 is down": "warning", lost: "critical"},
		},
		{
			"switched off", ", disableGateway: true",
			[]healthprobe.TargetID{"@westus2/w1/192.0.2.10", "@westus2/w2/192.0.2.11", "shop/w1"},
			nil,
			map[string]string{"@westus2/w1/192.0.2.10 is down": "info", "@westus2/w2/192.0.2.11 is down": "info", "shop/w1 is down": "info"},
		},
	} {
		verdicts := map[healthprobe.TargetID]healthprobe.Decision{
			"@westus2/w1/192.0.2.10": {Health: routing.Up}, "@westus2/w2/192.0.2.11": {Health: routing.Up},
			"@westeurope/e1/192.0.2.20": {Health: routing.Up}, "shop/w1": {Health: routing.Up}, "shop/e1": {Health: routing.Up},
		}
		for _, id := range tt.down {
			verdicts[id] = healthprobe.Decision{Health: routing.Down}
		}
		l := servingDocument(t, `
locations:
  - {name: West US 2, primary: true`+tt.settings+`, gateways: [{name: w1, addresses: [192.0.2.10]}, {name: w2, addresses: [192.0.2.11]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints: [{name: w1, target: 192.0.2.10}, {name: e1, target: 192.0.2.20}]
`, verdicts, tt.leaving...)
		if unknown := len(verdicts) - len(l.Index.Monitor); unknown != 0 {
			t.Fatalf("got targets %v", maps.Keys(l.Index.Monitor))
		}
		got := map[string]string{}
		for _, p := range (liveView{l}).problems() {
			got[p.Text] = p.Severity
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: -want +got:\n%s", tt.name, diff)
		}
	}
}

// TestDownInDrill checks that probes refused by a drill raise no alarm, but that a gateway that is
// really down does.
func TestDownInDrill(t *testing.T) {
	l := servingDocument(t, `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints: [{name: w1, target: 192.0.2.10}, {name: e1, target: 192.0.2.20}]
`, nil)
	key := intent.Key{Object: intent.LocationObject("westus2"), Property: intent.DisableGateway, Layer: intent.Drill}
	outcome := intent.Fold(l.FoldInput([]intent.Held{{Key: key, Text: "drain", For: time.Hour}}))
	down, up := healthprobe.Decision{Health: routing.Down}, healthprobe.Decision{Health: routing.Up}
	l.Folding = l.Generation.Fold(&outcome, map[healthprobe.TargetID]healthprobe.Decision{
		"@westus2/w1/192.0.2.10": down, "shop/w1": down, "@westeurope/e1/192.0.2.20": up, "shop/e1": up,
	}, nil, nil, time.Time{})
	l.Outcome, l.Snapshot = &outcome, l.Folding.Snapshot()
	got := map[string]string{}
	for _, p := range (liveView{l}).problems() {
		got[p.Text] = p.Severity
	}
	if diff := cmp.Diff(map[string]string{"@westus2/w1/192.0.2.10 is down": "warning", "shop/w1 is down": "info"}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
