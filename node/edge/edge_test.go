package edge

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway"
	"meridian/gateway/pipeline"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/support/nodetest"
	"meridian/routing"
)

const twoLocations = nodetest.Header + `
locations:
  - {name: West US 2, gateways: [{name: node-1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: eu-1, addresses: [192.0.2.20]}]}
`

func options(f *nodetest.Fixture, p *current.Publisher) Options {
	c := &configs.NodeGateway{
		Listen: []configs.GatewayListener{{Address: "127.0.0.1:0"}}, Advertise: []netip.Addr{netip.MustParseAddr("192.0.2.10")},
	}
	return Options{
		Node: nodetest.Name, Location: nodetest.Location, Config: c, QuietPeriod: 10 * time.Minute,
		Resolvers: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:1")}, // no test looks up a name
		Snapshots: p, Registry: f.Members, Transport: f.Members, Leaving: func() bool { return false },
		PipelineConfig: func(s *configs.Service) pipeline.Config {
			return current.PipelineOf(s, &configs.Node{Name: nodetest.Name, Location: nodetest.Location, Gateway: c})
		},
		Settings: func(*current.Live, intent.Object, ...intent.Property) []api.Setting { return nil },
		Event:    f.Event, Group: f.Group, State: f.State, Startup: f.Startup, Logger: f.Logger, Registerer: f.Registry,
	}
}

func disable(location string) intent.Held {
	return intent.Held{Value: intent.Value{Key: intent.Key{Object: intent.LocationObject(location), Property: intent.DisableGateway}, Text: current.True}}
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
		o := options(f, f.Publisher(t, tt.document, current.Hooks{Overrides: func() []intent.Held { return tt.overrides }}))
		o.Leaving = func() bool { return tt.leaving }
		r := New(o).Arrive("contoso.gtm.test", netip.MustParseAddr("8.8.8.8"))
		got := fmt.Sprintf("relayed to %s %v", r.Location, r.Nodes)
		switch {
		case r.Refuse:
			got = "refused"
		case r.Here:
			got = "here"
		case r.Late:
			got = "late, " + got
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

// noBeacon is the beacon of a service that has not enabled it.
type noBeacon struct{ gateway.Beacon }

func (noBeacon) Enabled() bool                          { return false }
func (noBeacon) Uncertified(func(string) bool) []string { return nil }

// TestGateway sends a request through the gateway to a backend on loopback, which works
// only if the node file allows it.
func TestGateway(t *testing.T) {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
	defer backend.Close()
	document := twoLocations + fmt.Sprintf("backends: [{name: app, url: %q}]\napis: [{name: app, path: /, backend: app}]\n", backend.URL)
	for _, tt := range []struct {
		allow   []netip.Prefix
		status  int
		problem string
	}{
		{[]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, http.StatusTeapot, ""},
		{nil, http.StatusBadGateway, "backend_refused"},
	} {
		f := nodetest.New(t)
		p := f.Publisher(t, document, current.Hooks{})
		o := options(f, p)
		o.Config.AllowedBackends = tt.allow
		ed := New(o)
		if err := errors.Join(ed.OpenPipeline(), ed.OpenGateway(GatewayOptions{Beacon: noBeacon{}})); err != nil {
			t.Fatal(err)
		}
		ed.FollowLocation(p.Load())
		ed.FollowPlan(p.Load())
		if err := ed.Serve(); err != nil {
			t.Fatal(err)
		}
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+ed.GatewayAddrs()[0].String()+"/x", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Close = true
		resp, err := backend.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		problem := ""
		for _, p := range ed.Problems(p.Load()) {
			problem += p.Code
		}
		if resp.StatusCode != tt.status || problem != tt.problem {
			t.Errorf("allowing %v: got %d and problem %q, want %d and %q", tt.allow, resp.StatusCode, problem, tt.status, tt.problem)
		}
		if b, err := ed.Backend(t.Context(), "APP"); err != nil || len(b.Nodes) != 1 || b.Nodes[0].Node != nodetest.Name {
			t.Errorf("got %+v, %v; want the backend's state at this gateway", b, err)
		}
	}
}

// fakeRelays accepts relay connections to one node only.
type fakeRelays struct {
	Transport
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
		c := RelayCheck{Location: tt.here, HasGateway: true, Others: others, Transport: fakeRelays{reachable: tt.reachable}, Group: group}
		err := c.Relayable(t.Context(), l, "westus2")
		if (err != nil) != tt.refused || err != nil && (!strings.Contains(err.Error(), "eu-1: connection refused") || !strings.Contains(err.Error(), "--bypass relay")) {
			t.Errorf("%s: got %v, want refused %t", tt.name, err, tt.refused)
		}
	}
}
