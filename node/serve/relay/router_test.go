package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/gateway/disposition"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing"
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

// fakeRelays accepts relay connections to one node only.
type fakeRelays struct {
	Peers
	reachable cluster.NodeID
}

func (fakeRelays) Connected() bool { return true }

func (f fakeRelays) DialRelay(_ context.Context, to cluster.NodeID) (net.Conn, error) {
	if to != f.reachable {
		return nil, errors.New("connection refused")
	}
	c, other := net.Pipe()
	return c, other.Close()
}

func TestRelayCheck(t *testing.T) {
	l, group := nodetest.Live(t, twoLocations), nodetest.New(t).Group
	gatewayNode := func(name string, location routing.LocationName) members.Registration {
		return members.Registration{ID: cluster.NodeID(name), Place: location, Node: intent.Node{Name: name, Roles: []string{intent.RoleGateway}}}
	}
	others := func() []members.Registration {
		return []members.Registration{gatewayNode("us-2", "westus2"), gatewayNode("eu-1", "westeurope"), gatewayNode("eu-2", "westeurope")}
	}
	for _, tt := range []struct {
		name      string
		here      routing.LocationName
		reachable cluster.NodeID
		refused   bool
	}{
		{"one relay accepts", "westus2", "eu-2", false},
		{"only a gateway in the same location accepts", "westus2", "us-2", true},
		{"this node is a gateway in another location", "westeurope", "", false},
	} {
		c := Check{Location: tt.here, HasGateway: true, Others: others, Transport: fakeRelays{reachable: tt.reachable}, Group: group}
		err := c.Relayable(t.Context(), l, "westus2")
		if (err != nil) != tt.refused || err != nil && (!strings.Contains(err.Error(), "eu-1: connection refused") || !strings.Contains(err.Error(), "--bypass relay")) {
			t.Errorf("%s: got %v, want refused %t", tt.name, err, tt.refused)
		}
	}
}
