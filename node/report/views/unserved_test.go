package views

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/routing"
)

// TestUnserved checks that profiles that fail for the same reason share one line, which names
// healthy but disabled endpoints.
func TestUnserved(t *testing.T) {
	down, up := healthprobe.Decision{Health: routing.Down}, healthprobe.Decision{Health: routing.Up}
	l := servingDocument(t, `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: Japan East, gateways: [{name: j1, addresses: [192.0.2.30]}]}
  - {name: West Europe, disableGateway: true, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - name: addresses
    trafficRoutingMethod: MultiValue
    endpoints: [{name: w, target: 192.0.2.10}, {name: e, target: 192.0.2.20}]
  - name: nested
    trafficRoutingMethod: Priority
    endpoints: [{name: all, profile: contoso}]
  - name: shop
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 198.51.100.1}, {name: b, target: 198.51.100.2, endpointStatus: Disabled}]
  - name: blog
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 198.51.100.3}]
`, map[healthprobe.TargetID]healthprobe.Decision{
		"@westus2/w1/192.0.2.10": down, "@japaneast/j1/192.0.2.30": down, "@westeurope/e1/192.0.2.20": up,
		"addresses/w": down, "addresses/e": down, "shop/a": down, "shop/b": up, "blog/a": down,
	})
	all := liveView{l}.unserved()
	var got []string
	for _, p := range slices.DeleteFunc(all, func(p api.Problem) bool { return p.FollowsFrom != "" }) {
		got = append(got, p.Severity+" "+p.Subject+" "+p.Text)
	}
	slices.Sort(got)
	want := []string{
		"critical profile/blog all clients of blog are sent to endpoints that are down; no healthy alternative exists. For details, run: meridian profile show blog",
		"critical profile/contoso all clients of contoso, addresses, nested are sent to locations that are down; westeurope is up but disabled (to use it, run: meridian location enable westeurope)",
		"critical profile/shop all clients of shop are sent to endpoints that are down; endpoint shop/b is up but disabled (to use it, run: meridian endpoint enable shop/b)",
	}
	if diff := cmp.Diff(want, got); diff != "" || len(all) != 5 {
		t.Errorf("got %d problems, want one for each of 5 profiles; -want +got:\n%s", len(all), diff)
	}
}

// TestLocationThatAwaitsItsNode covers the first node of a cluster, started alone.
func TestLocationThatAwaitsItsNode(t *testing.T) {
	l := servingDocument(t, `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: Japan East, sku: {capacity: 1}}
`, map[healthprobe.TargetID]healthprobe.Decision{"@westus2/w1/192.0.2.10": {Health: routing.Up}})
	if got := (liveView{l}).unserved(); len(got) != 0 {
		t.Errorf("got %+v, want no problem about generated names", got)
	}
}

// TestProfileSwitchedOff checks that a disabled profile raises an alarm if it is the service's own
// or still gets queries.
func TestProfileSwitchedOff(t *testing.T) {
	l := servingDocument(t, `
profiles:
  - {name: contoso, profileStatus: Disabled, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}
  - {name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}
  - {name: old, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}
`, nil)
	if got := (liveView{l}).disabledProblems(nil); len(got) != 1 || got[0].Severity != "warning" || !strings.Contains(got[0].Text, "disabled in the plan, so its DNS name") {
		t.Errorf("disabled by the plan: got %+v", got)
	}
	for _, name := range []string{"contoso", "shop", "old"} {
		e := l.Outcome.Effective[intent.Target{Object: intent.ProfileObject(name), Property: intent.ProfileStatus}]
		e.Text, e.By = "Disabled", &intent.Held{}
		e.By.By, e.By.Reason = "alice", "test"
		l.Outcome.Effective[intent.Target{Object: intent.ProfileObject(name), Property: intent.ProfileStatus}] = e
	}
	got := map[string]string{}
	for _, p := range (liveView{l}).disabledProblems(func(profile string) bool { return profile == "shop" }) {
		got[p.Subject] = p.Severity
		name := strings.TrimPrefix(p.Subject, "profile/")
		for _, part := range []string{" by alice (test)", "its DNS name does not resolve", "meridian profile enable " + name} {
			if !strings.Contains(p.Text, part) {
				t.Errorf("%s: got %q, want %q in it", name, p.Text, part)
			}
		}
	}
	if diff := cmp.Diff(map[string]string{"profile/contoso": "warning", "profile/shop": "warning", "profile/old": "info"}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
