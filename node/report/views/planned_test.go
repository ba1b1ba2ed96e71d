package views

import (
	"slices"
	"strings"
	"testing"

	"meridian/cluster/intent"
	"meridian/node/nodetest"
)

const plannedDocument = nodetest.Header + `
locations:
  - {name: westus2, primary: true, gateways: [{name: us, addresses: [192.0.2.1]}]}
  - {name: westeurope, gateways: [{name: eu, addresses: [192.0.2.2]}]}
  - {name: japaneast, disableGateway: true}
backends: [{name: orders, url: "http://192.0.2.9"}]
profiles:
  - name: shop
    trafficRoutingMethod: Weighted
    monitorConfig: {protocol: TCP, port: 80}
    endpoints:
      - {name: gateway, target: 192.0.2.1, location: westus2}
      - {name: server, target: 192.0.2.3, location: westus2}
      - {name: eu, target: 192.0.2.4, location: westeurope}
  - name: old
    profileStatus: Disabled
    endpoints: [{name: a, target: 192.0.2.5, location: westus2, alwaysServe: Enabled}]
`

func overrideBy(o intent.Object, p intent.Property, text string) intent.Held {
	return intent.Held{Key: intent.Key{Object: o, Property: p}, ID: intent.ID{Time: 1}, Text: text, By: "socket:0", Reason: "work"}
}

func TestExpectedDown(t *testing.T) {
	for _, tt := range []struct {
		override intent.Held
		want     string
	}{
		{overrideBy("location/westus2", intent.DisableGateway, "true"), "@westus2/us/192.0.2.1 shop/gateway shop/server"},
		{overrideBy("profileLocation/shop/westeurope", intent.DisableLocation, "true"), "shop/eu"},
		{overrideBy("endpoint/shop/server", intent.EndpointStatus, "Disabled"), "shop/server"},
		{overrideBy("profile/shop", intent.ProfileStatus, "Disabled"), "shop/eu shop/gateway shop/server"},
		{overrideBy("location/westus2", intent.Shed, "100"), ""},
	} {
		l := nodetest.Live(t, plannedDocument, tt.override)
		var got []string
		for id, m := range l.Index.Monitor {
			if l.ExpectedDown(m) {
				got = append(got, string(id))
			}
		}
		if slices.Sort(got); strings.Join(got, " ") != tt.want {
			t.Errorf("%v: got %q, want %q", tt.override.Key, got, tt.want)
		}
	}
}

func TestOutOfServiceSaysWhoWhyAndUntilWhen(t *testing.T) {
	l := liveView{nodetest.Live(t, plannedDocument, overrideBy("backend/orders", intent.Breaker, "open"))}
	got := slices.Concat(l.disabledProblems(nil), l.forcedBreakers())
	want := []string{
		"location japaneast is disabled in the plan",
		"profile old is disabled in the plan",
		"the circuit breaker of backend orders is held open by local user root (work) since 1970-01-01 00:00:00Z until further notice",
	}
	if len(got) != len(want) {
		t.Fatalf("got %+v, want %q", got, want)
	}
	for i, p := range got {
		if p.Severity != "info" || !strings.HasPrefix(p.Text, want[i]) {
			t.Errorf("got %s %q, want info %q", p.Severity, p.Text, want[i])
		}
	}
}
