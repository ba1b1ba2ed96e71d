package snapshot

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/routing"
)

const foldable = head + `
locations:
  - {name: West US 2, gateways: [{name: w1, addresses: [192.0.2.10, 192.0.2.11]}, {name: w2, addresses: [192.0.2.12]}]}
  - {name: West Europe, disableGateway: true, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - name: near
    endpoints: [{name: w, location: West US 2}, {name: e, location: West Europe}]
  - name: checked
    monitorConfig: {path: /app}
    endpoints: [{name: w, location: West US 2}, {name: e, location: West Europe, monitorConfig: {host: 192.0.2.99}}]
  - name: bound
    endpoints: [{name: w, location: West US 2, target: 192.0.2.30}, {name: e, location: West Europe, profile: flat}]
  - name: flat
    trafficRoutingMethod: Priority
    flatten: true
    endpoints: [{name: a, target: a.example.net}, {name: b, target: b.example.net}, {name: c, target: a.example.net, endpointStatus: Disabled}]
  - name: nested
    trafficRoutingMethod: Weighted
    endpoints: [{name: near, profile: near}, {name: own, target: 192.0.2.1}]
`

// TestIncrementalSnapshot checks that an incrementally updated snapshot equals a full rebuild, through
// changes of health, addresses, overrides and membership.
func TestIncrementalSnapshot(t *testing.T) {
	g := compiled(t, foldable, nil)
	rng := rand.New(rand.NewPCG(1, 2))
	verdicts, addrs := map[healthprobe.TargetID]healthprobe.Decision{}, map[dnswire.Name]resolver.Answer{}
	effective, leaving := map[intent.Target]intent.Effective{}, map[string]bool{}
	texts := map[intent.Property][]string{
		intent.DisableGateway: {True, False}, intent.ProfileStatus: {Disabled, textEnabled},
		intent.EndpointStatus: {Disabled, textEnabled}, intent.Shed: {"0", "1000"}, intent.Verdict: {"up", "down"},
	}
	targets := []intent.Target{
		{Object: "location/westus2", Property: intent.DisableGateway},
		{Object: "location/westeurope", Property: intent.DisableGateway},
		{Object: "location/westus2", Property: intent.Shed},
		{Object: "profile/near", Property: intent.ProfileStatus},
		{Object: "endpoint/flat/a", Property: intent.EndpointStatus},
		{Object: "endpoint/nested/own", Property: intent.Shed},
		{Object: "location/gone", Property: intent.DisableGateway},
	}
	for _, s := range g.Index.subjects {
		targets = append(targets, intent.Target{Object: intent.Object("target/" + string(s.Target)), Property: intent.Verdict})
	}
	var before *Live
	now := time.Now()
	for step := range 500 {
		var n Changes
		switch rng.IntN(4) {
		case 0:
			id := g.Index.subjects[rng.IntN(len(g.Index.subjects))].Target
			verdicts[id] = healthprobe.Decision{Target: id, Health: routing.Health(rng.IntN(3))}
			n.Targets = append(n.Targets, id)
		case 1:
			name := g.FlattenedNames()[rng.IntN(2)]
			addrs[name] = resolver.Answer{Addrs: []netip.Addr{netip.AddrFrom4([4]byte{198, 51, 100, byte(rng.IntN(3))})}}
			n.Names = append(n.Names, name)
		case 2:
			leaving["w1"], n.Nodes = !leaving["w1"], true
		default:
			at := targets[rng.IntN(len(targets))]
			if delete(effective, at); rng.IntN(3) > 0 {
				effective[at] = intent.Effective{Text: texts[at.Property][rng.IntN(2)]}
			}
		}
		f := g.Fold(&intent.Outcome{Effective: effective}, verdicts, addrs, leaving, now)
		got, want := f.SnapshotFrom(before, n), f.Snapshot()
		for id := range routing.EndpointID(want.Size().Endpoints) {
			if a, b := got.EndpointState(id), want.EndpointState(id); !cmp.Equal(a, b, cmpopts.EquateComparable(netip.Addr{})) || got.EndpointTier(id) != want.EndpointTier(id) {
				t.Fatalf("step %d, %+v: endpoint %d: got %+v, want %+v", step, n, id, a, b)
			}
		}
		for id := range want.Plan().Profiles {
			if a, b := got.ProfileSwitch(routing.ProfileID(id)), want.ProfileSwitch(routing.ProfileID(id)); a != b {
				t.Fatalf("step %d, %+v: profile %d: got %v, want %v", step, n, id, a, b)
			}
		}
		for id := range want.Plan().Locations {
			a, b := got.LocationState(routing.LocationID(id)), want.LocationState(routing.LocationID(id))
			if d := cmp.Diff(b, a, cmpopts.EquateComparable(netip.Addr{})); d != "" {
				t.Fatalf("step %d, %+v: location %d: %s", step, n, id, d)
			}
		}
		before = &Live{Folding: f, Snapshot: got}
	}
}
