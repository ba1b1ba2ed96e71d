package integration

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/node"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

func learningService(mode string) string {
	return head + `
geo:
  learn: ` + mode + `
  explorationPercent: 50
  learnInterval: 1h
  latency: latency.csv
  overrides: [{cidr: 10.0.0.0/8, code: US-VA}]
profiles:
  - name: shop
    trafficRoutingMethod: Performance
    endpoints:
      - {name: us, target: 192.0.2.1, endpointLocation: East US, alwaysServe: Enabled}
      - {name: eu, target: 192.0.2.2, endpointLocation: West Europe, alwaysServe: Enabled}
      - {name: jp, target: 192.0.2.3, endpointLocation: Japan East, alwaysServe: Enabled}
`
}

// TestResolveExplainsRoundTripTimes gives a node a learned table, and asks for
// clients whose times have different sources.
func TestResolveExplainsRoundTripTimes(t *testing.T) {
	w := newNodeDir(t, learningService("apply"))
	w.write(t, "latency.csv", "10.2.0.0/16,japaneast,0.5\n")
	n := w.start(t, func(o *node.Options) { o.Config.Roles.Probe, o.Test.Atlas = false, snapshot.OpenAtlas })
	entry := func(network string, kind rtt.Kind) rtt.Entry {
		return rtt.Entry{
			Scope: rtt.Scope{Network: netip.MustParsePrefix(network)}, Kind: kind, Prefer: []routing.LocationName{"westeurope"}, Explore: "japaneast",
			Times: []rtt.Estimate{{Location: "westeurope", Ms: 12.34, Samples: 40, Networks: 3}},
		}
	}
	block, area := entry("194.25.0.0/16", rtt.KindBlock), entry("0.0.0.0/0", rtt.KindArea)
	prior := n.State.Publisher.Load().Conditions(n.Base.Group.Started()).Prior
	block.Scope.Area = prior(rtt.Scope{Network: netip.MustParsePrefix("194.25.2.0/24")}).Area
	area.Scope = rtt.Scope{Area: prior(rtt.Scope{Network: netip.MustParsePrefix("133.11.0.0/24")}).Area}
	learned := rtt.NewTable([]rtt.Entry{
		entry("8.8.8.0/24", rtt.KindNetwork), entry("8.8.4.0/24", rtt.KindResolver), block, area,
		entry("10.1.0.0/24", rtt.KindNetwork), entry("10.2.0.0/24", rtt.KindNetwork),
	})
	n.State.Publisher.Flush()
	events := len(kinds(n))
	n.State.Publisher.SetLearned(learned)
	wait(t, "the learned table is in service", func() bool { return n.State.Publisher.Load().Learned == learned })
	n.State.Publisher.Flush()
	if got := kinds(n)[events:]; slices.Contains(got, "plan_published") {
		t.Errorf("got events %v for a learned table, want no new plan", got)
	}

	expect := func(client, answer, source string, texts ...string) {
		t.Helper()
		for range 8 { // half of the real queries would explore
			var r api.ResolveResult
			get(t, n, "GET", "/v1/resolve?name=shop&explain=true&client="+client, &r)
			if r.Latency == nil || len(r.Latency.Locations) != 3 || r.Latency.Locations[0].Source != source || r.Answers[0].Data != answer ||
				slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(r.TraceText, text) }) {
				t.Fatalf("%s: got %+v and\n%swant %s, source %s, and the texts %q", client, r.Latency, r.TraceText, answer, source, texts)
			}
		}
	}
	expect("8.8.8.0/24", "192.0.2.2", "measured",
		"12.3 ms  measured: 40 samples from the client's network 8.8.8.0/24", "estimated from distance", "in use", "50% of the answers explore japaneast")
	expect("8.8.4.0/24", "192.0.2.2", "measured", "40 samples from 3 networks behind the resolvers in 8.8.4.0/24")
	expect("194.25.2.0/24", "192.0.2.2", "measured", "40 samples from 3 networks in the client's block 194.25.0.0/16")
	expect("133.11.0.0/24", "192.0.2.2", "measured", "40 samples from 3 networks in the client's area (JP)")
	expect("10.1.0.0/24", "192.0.2.1", "distance", "measured 12.3 ms, not in use", "geo.overrides covers this client")
	expect("10.2.0.0/24", "192.0.2.3", "table", "0.5 ms  from the geo.latency table")

	w.write(t, "service.yaml", learningService("observe"))
	if _, err := n.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	expect("133.11.0.0/24", "192.0.2.3", "distance", "measured 12.3 ms, not in use", "only observed")
}
