package overrides

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/nodetest"
)

const previewDocument = nodetest.Header + `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
  - {name: Japan East, gateways: [{name: j1, addresses: [192.0.2.30]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance}
  - {name: pay, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}, {name: b, target: 192.0.2.2}]}
backends:
  - {name: only, url: "http://192.0.2.39"}
  - {name: a, url: "http://192.0.2.40"}
  - {name: b, url: "http://192.0.2.41"}
  - {name: both, type: Pool, pool: {services: [{id: a}, {id: b}]}}
apis: [{name: single, path: /single, backend: only}, {name: pooled, path: /pooled, backend: both}]
`

func override(object string, p intent.Property, text string, lease time.Duration) []api.Switch {
	return []api.Switch{{Object: object, Property: string(p), Text: text, For: lease}}
}

func TestStateOfPreview(t *testing.T) {
	europe, payA := disableLocation("westeurope"), override("endpoint/pay/a", intent.EndpointStatus, "Disabled", 0)
	down := func(target string) []api.Switch { return override("target/"+target, intent.Verdict, "down", 0) }
	for name, tt := range map[string]struct {
		change, meanwhile []api.Switch
		outdated          bool
		finding           string
	}{
		"the same object":             {europe, europe, true, "until further notice, by bob: disks"},
		"a share of it":               {europe, override("location/westeurope", intent.Shed, "1024", time.Hour), true, "75% of its clients for another"},
		"a destination is disabled":   {europe, disableLocation("japaneast"), true, ""},
		"a destination is down":       {payA, down("pay/b"), false, "no working endpoint would be left"},
		"the object itself is down":   {europe, down("@westeurope/e1/192.0.2.20"), false, ""},
		"another service":             {europe, payA, false, ""},
		"another backend":             {disableBackend("a"), disableBackend("only"), false, ""},
		"the last member of the pool": {disableBackend("a"), override("backend/b", intent.Breaker, "open", time.Hour), false, "API pooled"},
		"the only backend":            {disableBackend("only"), payA, false, "no backend would be left for API single,"},
	} {
		o, dry, other := openWith(t, nodetest.New(t), previewDocument, nil), terms(), terms()
		dry.DryRun, other.By, other.Reason = true, "bob", "disks"
		var results []api.Change
		for _, step := range []struct {
			switches []api.Switch
			options  api.ChangeOptions
		}{{tt.change, dry}, {tt.meanwhile, other}, {tt.change, dry}} {
			c, err := o.Switch(t.Context(), step.switches, step.options)
			if results = append(results, c); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		first, second := results[0], results[2]
		if got := first.State != second.State; got != tt.outdated || first.State == "" {
			t.Errorf("%s: got the states %q and %q, want them to differ: %t", name, first.State, second.State, tt.outdated)
		}
		if got := fmt.Sprint(second.Findings); !strings.Contains(got, tt.finding) {
			t.Errorf("%s: got the findings %s, want %q", name, got, tt.finding)
		}
	}
}
