package relay

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/gateway/disposition"
	"meridian/node/base/members"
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
	return intent.Held{Object: intent.LocationObject(location), Property: intent.DisableGateway, Text: snapshot.True}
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
  - {name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, location: westus2}]}
  - {name: blog, trafficRoutingMethod: Priority, endpoints: [{name: a, location: westus2}]}
`), "westus2", false)
	rt.opts.Verify = func(_, signature string) bool { return signature == "valid" }
	for _, c := range []struct {
		signature, peerVersion string
		want                   bool
	}{
		{"valid shop.gtm.test", "0.7.0", true},
		{"valid blog.gtm.test", "0.7.0", false},
		{"forged shop.gtm.test", "0.7.0", false},
		{"", "0.7.0", false},
		{"", "0.6.0", true},
	} {
		rt.opts.Peers = peerOfVersion{version: c.peerVersion}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://shop.gtm.test:80/ready", nil)
		r.Header = http.Header{"Meridian-Probe": {"1"}, "Meridian-Signature": {c.signature}}
		if got := rt.IsHealthCheck(r); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

type peerOfVersion struct {
	Peers
	version string
}

func (p peerOfVersion) Reachable() []members.Registration {
	var peer members.Registration
	peer.Version = p.version
	return []members.Registration{peer}
}

func TestServersLearnOnlyTheirOwnSignatures(t *testing.T) {
	l := nodetest.Live(t, regionsDocument()+`
  - {name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.7}]}
  - {name: blog, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.8}]}
`)
	for host, want := range map[string]bool{"shop.gtm.test": true, "blog.gtm.test": false, "192.0.2.7": false} {
		if got := l.ProbesOwnHost("shop/a", host); got != want {
			t.Errorf("%s: got %t, want %t", host, got, want)
		}
	}
}
