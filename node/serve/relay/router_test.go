package relay

import (
	"bufio"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/gateway/disposition"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
)

const twoLocations = nodetest.Header + `
locations:
  - {name: West US 2, gateways: [{name: node-1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: eu-1, addresses: [192.0.2.20]}]}
`

func disable(location string) intent.Held {
	return intent.Held{Value: intent.Value{Key: intent.Key{Object: intent.LocationObject(location), Property: intent.DisableGateway}, Text: snapshot.True}}
}

func TestArrive(t *testing.T) {
	for _, tt := range []struct {
		name      string
		document  string
		overrides []intent.Held
		leaving   bool
		want      string
	}{
		{name: "no plan", want: "refused"},
		{name: "enabled", document: twoLocations, want: "here"},
		{name: "disabled", document: twoLocations, overrides: []intent.Held{disable("westus2")}, want: "late, relayed to westeurope [eu-1]"},
		{name: "another location is disabled", document: twoLocations, overrides: []intent.Held{disable("westeurope")}, want: "here"},
		{name: "shutting down with nowhere to relay to", document: twoLocations, overrides: []intent.Held{disable("westeurope")}, leaving: true, want: "here"},
	} {
		f := nodetest.New(t)
		p := f.Publisher(t, tt.document, publisher.Hooks{Overrides: func() []intent.Held { return tt.overrides }})
		o := Options{Node: nodetest.Name, Location: nodetest.Location, Config: &nodefile.Gateway{}, Live: p.Load, Peers: f.Members, Leaving: func() bool { return tt.leaving }}
		r := New(o).Arrive("contoso.gtm.test", netip.MustParseAddr("8.8.8.8"))
		got := fmt.Sprintf("relayed to %s %v", r.Location, r.Nodes)
		switch {
		case r.Action == disposition.Refuse:
			got = "refused"
		case r.Action.MayServe():
			got = "here"
		case r.Reason.Late():
			got = "late, " + got
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestIsHealthCheck(t *testing.T) {
	rt := routerAt(nodetest.Live(t, regionsDocument()+`
  - {name: shop, trafficRoutingMethod: Priority, monitorConfig: {path: "/ready?db=1"}, endpoints: [{name: a, location: westus2}]}
  - {name: rpc, trafficRoutingMethod: Priority, monitorConfig: {protocol: GRPC}, endpoints: [{name: a, location: westus2}]}
  - {name: cdn, trafficRoutingMethod: Priority, monitorConfig: {path: /cdn}, endpoints: [{name: a, target: cdn.example}]}
`), "westus2", false)
	const ready = "GET /ready?db=1 HTTP/1.1\nHost: shop.gtm.test:80\n"
	const marked, agent = "Meridian-Probe: 1\n", "User-Agent: Meridian\n"
	for request, want := range map[string]bool{
		ready + marked: true,
		ready + marked + "X-Forwarded-For: 192.0.2.1\n": true,
		ready + agent:                                      false,
		ready + marked + "Cookie: a=b\n":                   false,
		ready + marked + "Authorization: a\n":              false,
		ready + marked + "X-Api-Key: a\n":                  false,
		ready + marked + "X-Origin-Auth: a\n":              true,
		ready + marked + "Upgrade: websocket\n":            false,
		ready + marked + "Content-Length: 1\n":             false,
		strings.Replace(ready, "GET", "POST", 1) + marked:  false,
		strings.Replace(ready, "db=1", "db=2", 1) + marked: false,
		strings.Replace(ready, "shop", "rpc", 1) + marked:  false,

		"POST /grpc.health.v1.Health/Check HTTP/1.1\nHost: rpc.gtm.test\nContent-Length: 5\n" + marked: true,

		"GET /cdn HTTP/1.1\nHost: cdn.example\n" + agent:  true,
		"GET /cdn HTTP/1.1\nHost: cdn.example\n" + marked: false,
		"GET /cdn HTTP/1.1\nHost: cdn.example\n":          false,
	} {
		r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(request + "\n")))
		if err != nil {
			t.Fatal(err)
		}
		if got := rt.IsHealthCheck(r); got != want {
			t.Errorf("%q: got %t, want %t", request, got, want)
		}
	}
}
