package edge

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy/cache"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
	"meridian/node/serve/advertise"
	"meridian/node/serve/apiproxy"
	"meridian/node/serve/counters"
	"meridian/node/serve/inspection"
	"meridian/node/serve/relay"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
)

const twoLocations = nodetest.Header + `
locations:
  - {name: West US 2, gateways: [{name: node-1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: eu-1, addresses: [192.0.2.20]}]}
`

// serve starts a gateway that may connect to the allowed networks.
func serve(
	t *testing.T, document string, allow []netip.Prefix, changes ...func(*nodefile.Gateway),
) (*Edge, *apiproxy.Server, *inspection.Inspector) {
	t.Helper()
	f := nodetest.New(t)
	p := f.Publisher(t, document, publisher.Hooks{})
	c := &nodefile.Gateway{
		Listen: []nodefile.GatewayListener{{Address: "127.0.0.1:0"}}, Advertise: []netip.Addr{netip.MustParseAddr("192.0.2.10")}, AllowedBackends: allow,
	}
	for _, change := range changes {
		change(c)
	}
	counts := counters.New(counters.Options{Live: p.Load, Peers: f.Members, Group: f.Group, State: f.State, Logger: f.Logger, Registerer: f.Registry})
	apis := apiproxy.New(apiproxy.Options{
		Node: nodetest.Name, Location: nodetest.Location, Config: c, Live: p.Load, Counters: counts,
		Resolvers: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:1")}, // no test looks up a name
		PipelineConfig: func(s *configs.Service) pipeline.Config {
			return snapshot.PipelineOf(s, &nodefile.Node{Name: nodetest.Name, Location: nodetest.Location, Gateway: c})
		},
		Event: f.Event, Record: func(api.Event) {}, MissedPurges: func() []cache.Purge { return nil },
		Group: f.Group, State: f.State, Startup: f.Startup, Logger: f.Logger, Registerer: f.Registry,
	})
	ed := New(Options{
		Node: nodetest.Name, Location: nodetest.Location, Config: c, Live: p.Load, APIs: apis, CatchUp: counts.CatchUp,
		Router:  relay.New(relay.Options{Node: nodetest.Name, Location: nodetest.Location, Config: c, Live: p.Load, Peers: f.Members, Leaving: func() bool { return false }}),
		Address: advertise.New(advertise.Options{Config: c}),
		Group:   f.Group, Startup: f.Startup, Logger: f.Logger, Registerer: f.Registry,
	})
	if err := errors.Join(apis.Open(), ed.OpenGateway(GatewayOptions{Beacon: noBeacon{}})); err != nil {
		t.Fatal(err)
	}
	ed.FollowLocation(p.Load())
	apis.FollowPlan(p.Load())
	if err := ed.Serve(); err != nil {
		t.Fatal(err)
	}
	apis.Start(func() {})
	return ed, apis, inspection.New(inspection.Options{
		Node: nodetest.Name, Edge: ed, APIs: apis, Peers: f.Members, RPC: rpc.Mux{}, Serving: p.Serving,
		Location: nodetest.Location, Config: c, Router: ed.opts.Router,
		Settings: func(*snapshot.Live, intent.Object, ...intent.Property) []api.Setting { return nil },
	})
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
		ed, apis, inspector := serve(t, document, tt.allow)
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
		for _, p := range apis.Problems(ed.opts.Live()) {
			problem += p.Code
		}
		if resp.StatusCode != tt.status || problem != tt.problem {
			t.Errorf("allowing %v: got %d and problem %q, want %d and %q", tt.allow, resp.StatusCode, problem, tt.status, tt.problem)
		}
		if b, err := inspector.Backend(t.Context(), "APP"); err != nil || len(b.Nodes) != 1 || b.Nodes[0].Node != nodetest.Name {
			t.Errorf("got %+v, %v; want the backend's state at this gateway", b, err)
		}
	}
}

func TestConnectionLimitFollowsMemory(t *testing.T) {
	for _, tt := range []struct {
		memory           uint64
		configured, want int
	}{{256 << 20, 0, 2048}, {64 << 30, 0, 10_000}, {0, 0, 10_000}, {256 << 20, 50_000, 50_000}} {
		ed := &Edge{opts: Options{Config: &nodefile.Gateway{}, AvailableMemory: tt.memory}}
		ed.opts.Config.Limits.Connections = tt.configured
		if got := ed.limits().Connections; got != tt.want {
			t.Errorf("%d bytes, maxConnections %d: got %d, want %d", tt.memory, tt.configured, got, tt.want)
		}
	}
}
