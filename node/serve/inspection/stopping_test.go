package inspection

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
)

func TestSafeToStop(t *testing.T) {
	now := time.Now()
	const notYet, notKnown = "not yet safe to stop: ", "cannot tell whether it is safe to stop: "
	for _, test := range []struct {
		name string
		edit func(c *stopCheck, inside, outside *gatewayReport)
		want string
	}{
		{"idle", func(*stopCheck, *gatewayReport, *gatewayReport) {}, "safe to stop"},
		{
			"backends without a region", func(c *stopCheck, _, _ *gatewayReport) { c.unplaced = []string{"db"} },
			"safe to stop: nothing is open, and there has been no traffic for 10 min. Backends without a region were not checked: db",
		},
		{"open at its gateway", func(_ *stopCheck, in, _ *gatewayReport) {
			in.counts.Activity.Open = api.OpenTraffic{Requests: 2, WebSockets: 1, TCPConnections: 3, UDPSessions: 1}
		}, notYet + "open at its gateways: 2 requests or streams, 1 WebSocket, 3 TCP connections, 1 UDP session"},
		{"another gateway is busy", func(_ *stopCheck, _, out *gatewayReport) {
			out.counts.Activity.Open.WebSockets, out.counts.Late.Last = 1, now
		}, "safe to stop"},
		{"late client", func(_ *stopCheck, in, _ *gatewayReport) { in.counts.Late.Last = now.Add(-time.Minute) }, notYet + "the last late client arrived 1m0s ago"},
		{"served while disabled", func(_ *stopCheck, in, _ *gatewayReport) { in.counts.Activity.Served = new(time.Second) }, notYet + "node eu-1 last served a client 1s ago"},
		{"restarted", func(_ *stopCheck, in, _ *gatewayReport) { in.counts.Activity.Uptime = time.Minute }, notYet + "node eu-1 started 1m0s ago"},
		{"open to a backend", func(_ *stopCheck, _, out *gatewayReport) {
			out.counts.Activity.Backends = []backendActivity{{Backend: "db", Open: api.OpenTraffic{TCPConnections: 1}, Used: new(time.Hour)}}
		}, notYet + "open from other gateways to its backends (db): 1 TCP connection"},
		{"backend in use", func(_ *stopCheck, _, out *gatewayReport) {
			out.counts.Activity.Backends = []backendActivity{{Backend: "app", Used: new(9 * time.Minute)}}
		}, notYet + "node us-1 last used backend app 9m0s ago"},
		{"its gateway is silent", func(_ *stopCheck, in, _ *gatewayReport) { in.counts = nil }, notKnown + "no response from eu-1"},
		{"another gateway is silent", func(_ *stopCheck, _, out *gatewayReport) { out.counts = nil }, notKnown + "no response from us-1"},
		{"another gateway is silent, no backends", func(c *stopCheck, _, out *gatewayReport) { c.hasBackends, out.counts = false, nil }, "safe to stop"},
		{"still in DNS", func(c *stopCheck, _, _ *gatewayReport) { c.answered = []string{"endpoint a/b is still answered"} }, notYet + "endpoint a/b"},
		{"no gateway of ours", func(c *stopCheck, _, _ *gatewayReport) { c.unmeasured = true }, notKnown + "no Meridian gateway"},
	} {
		c := &stopCheck{quietPeriod: 10 * time.Minute, location: "eu", hasBackends: true, now: now}
		inside := gatewayReport{node: "eu-1", location: "eu", counts: &gatewayCounts{Activity: activity{Uptime: time.Hour}}}
		outside := gatewayReport{node: "us-1", location: "us", counts: &gatewayCounts{Activity: activity{Uptime: time.Hour}}}
		test.edit(c, &inside, &outside)
		c.addAll([]gatewayReport{inside, outside}, now.Add(-time.Hour))
		if safe, text := c.result(); !strings.HasPrefix(text, test.want) || safe != strings.HasPrefix(test.want, "safe to stop") {
			t.Errorf("%s: got %t, %q; want %q", test.name, safe, text, test.want)
		}
	}
}

// fakeGateway is a cluster with one gateway, in westus2, which reports the given activity.
type fakeGateway struct {
	fakeTracers
	activity activity
}

func (fakeGateway) ID() cluster.NodeID { return "primary" }

func (fakeGateway) Registered() []members.Registration {
	node := intent.Node{Name: "us-1", Roles: []string{intent.RoleGateway}}
	return []members.Registration{{ID: "us-1", Place: "westus2", Node: node}}
}

func (g fakeGateway) Call(context.Context, cluster.NodeID, string, []byte) ([]byte, error) {
	return json.Marshal(gatewayCounts{Activity: g.activity})
}

func TestRemovalWaitsForBackends(t *testing.T) {
	const document = `
name: www
zone: gtm.test
nameServers: [{name: ns.example.net}]
locations: [{name: westus2}, {name: westeurope, disableGateway: true}]
profiles: [{name: www, trafficRoutingMethod: Performance}]
backends: [{name: eu, url: "http://192.0.2.1", region: westeurope}]
`
	reporting := func(backends ...backendActivity) activity {
		return activity{Uptime: time.Hour, Backends: backends}
	}
	used := reporting(backendActivity{Backend: "eu", Used: new(time.Minute)})
	open := reporting(backendActivity{Backend: "eu", Open: api.OpenTraffic{TCPConnections: 1}})
	for _, test := range []struct {
		name            string
		deletesBackends bool
		activity        activity
		want            bool
	}{
		{"idle", true, reporting(), true},
		{"recently used", true, used, false},
		{"open connection", true, open, false},
		{"activity not reported", true, activity{}, false},
		{"backends are kept", false, used, true},
	} {
		l := nodetest.Live(t, document)
		l.Applied = time.Now().Add(-time.Hour)
		in := New(Options{Peers: fakeGateway{activity: test.activity}, RPC: rpc.Mux{}, QuietPeriod: 10 * time.Minute})
		if got := in.Drained(t.Context(), l, "westeurope", test.deletesBackends); got != test.want {
			t.Errorf("%s: got %t, want %t", test.name, got, test.want)
		}
	}
}
