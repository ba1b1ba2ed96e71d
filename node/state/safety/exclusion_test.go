package safety

import (
	"slices"
	"strings"
	"testing"

	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

const withServers = nodetest.Header + `
locations:
  - {name: eastus, gateways: [{name: gw1, addresses: [192.0.2.10]}]}
  - {name: westus, gateways: [{name: gw2, addresses: [192.0.2.20]}]}
  - {name: japaneast, disableGateway: true, gateways: [{name: gw3, addresses: [192.0.2.30]}]}
backends:
  - {name: orders, url: "http://192.0.2.5", region: eastus}
  - {name: spare, url: "http://192.0.2.6"}
profiles:
  - name: shop
    trafficRoutingMethod: Weighted
    endpoints: [{name: one, target: 192.0.2.1, location: eastus}, {name: two, target: 192.0.2.2}]
  - {name: blog, trafficRoutingMethod: Weighted, endpoints: [{name: shared, target: 192.0.2.1}]}
  - name: pay
    trafficRoutingMethod: Priority
    singleActive: true
    endpoints: [{name: first, location: eastus}, {name: second, location: westus}]
`

func TestExclusion(t *testing.T) {
	const backend, endpoint = "backend/orders backendStatus Disabled", "endpoint/shop/one endpointStatus Disabled"
	const location, failedOver = "location/eastus disableGateway true", ""
	for _, tt := range []struct {
		override, from, to string
		held               bool
	}{
		{backend, "orders", "new", true},
		{backend, "orders", "Orders", false},
		{backend, "spare", "new", false},
		{backend, "192.0.2.6", "192.0.2.5:80", true},
		{backend, "192.0.2.6", "192.0.2.5:81", false},
		{backend, "disableGateway: true,", "", false},
		{"backend/orders breaker open", "orders", "new", true},
		{"backend/orders breaker closed", "orders", "new", false},
		{endpoint, "name: one", "name: new", true},
		{endpoint, "name: one", "name: new, endpointStatus: Disabled", false},
		{endpoint, "shop", "new", true},
		{endpoint, "blog", "new", false},
		{endpoint, "target: 192.0.2.2", "profile: blog", true},
		{"profile/shop profileStatus Disabled", "shop", "new", true},
		{"target/shop/one verdict down", "name: one", "name: new", true},
		{"target/@eastus/gw1/192.0.2.10 verdict down", "gw1", "new", true},
		{string(snapshot.ObjectOf("shop", "eastus")) + " disableLocation true", "shop", "new", true},
		{location, "eastus", "eastus2", true},
		{location, "region: eastus", "region: westus", true},
		{location, "1, location: eastus", "1, location: westus", true},
		{location, "orders", "new", false},
		{location, "shop", "new", false},
		{failedOver, "pay", "new", true},
		{failedOver, "eastus", "eastus2", true},
		{failedOver, "westus", "westus2", true},
		{failedOver, "first", "new", false},
		{failedOver, "singleActive: true", "", true},
	} {
		before := *nodetest.Live(t, withServers).Folding
		var overrides []intent.Held
		if f := strings.Fields(tt.override); len(f) > 0 {
			key := intent.Key{Object: intent.Object(f[0]), Property: intent.Property(f[1])}
			overrides = append(overrides, intent.Held{Key: key, ID: intent.ID{Time: 1}, Text: f[2]})
		} else {
			before.Active = snapshot.ActiveLocations{"pay": {Location: "westus", Deposed: "eastus"}}
		}
		live := &snapshot.Live{Folding: &before, Outcome: &intent.Outcome{}, Snapshot: before.Snapshot()}
		got := Check(live, nodetest.Compile(t, strings.ReplaceAll(withServers, tt.from, tt.to)), overrides, 0)
		if slices.ContainsFunc(got, func(v Violation) bool { return v.Rule == catalogue.CheckExclusion }) != tt.held {
			t.Errorf("%q, replacing %q with %q: got %v, want held: %t", tt.override, tt.from, tt.to, got, tt.held)
		}
	}
}
