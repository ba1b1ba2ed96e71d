package preview

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/dnsserver"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const document = nodetest.Header + `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance}
  - name: shop
    trafficRoutingMethod: Weighted
    endpoints:
      - {name: a, target: 192.0.2.1, weight: 1, alwaysServe: Enabled}
      - {name: b, target: 192.0.2.2, weight: 1, alwaysServe: Enabled}
`

// open returns Forecasts whose simulation ignores overrides, and the commands that
// were last passed to it.
func open(t *testing.T) (*Forecasts, *[]intent.Command) {
	t.Helper()
	l := nodetest.Live(t, document)
	var simulated []intent.Command
	return New(Options{
		Node: nodetest.Name, Members: nodetest.New(t).Members,
		Serving:     func() (*snapshot.Live, error) { return l, nil },
		ClientRates: func() map[routing.LocationName]float64 { return nil },
		Steering: func(context.Context, *snapshot.Live, *snapshot.Generation, *routing.Snapshot) api.ForecastSteering {
			return api.ForecastSteering{}
		},
		Simulate: func(_ context.Context, _ *snapshot.Live, g *snapshot.Generation, commands []intent.Command) (*routing.Snapshot, []string, error) {
			simulated = commands
			return g.Fold(nil, nil, nil, nil, time.Now()).Snapshot(), []string{"a note"}, nil
		},
	}), &simulated
}

func TestScenarioBecomesCommands(t *testing.T) {
	f, simulated := open(t)
	out, err := f.Forecast(t.Context(), api.Scenario{
		Disable:   []string{"westus2"},
		Endpoints: []api.ScenarioEndpoint{{Profile: "shop", Endpoint: "a", State: "disabled"}},
	})
	if err != nil || !slices.Contains(out.Warnings, "a note") {
		t.Errorf("got warnings %q, %v, want the note of the simulation", out.Warnings, err)
	}
	var got []string
	for _, c := range *simulated {
		got = append(got, fmt.Sprint(c.Object, " ", c.Property, " ", c.Text))
	}
	if want := []string{"location/westus2 disableGateway true", "endpoint/shop/a endpointStatus Disabled"}; !slices.Equal(got, want) {
		t.Errorf("got commands %q, want %q", got, want)
	}
}

func TestWeightMovesClients(t *testing.T) {
	for queries, source := range map[uint64]string{minQueries - 1: "population", minQueries: "asked"} {
		f, _ := open(t)
		f.opts.Recent = func() ([]dnsserver.Asked, time.Time, uint64) {
			clients := make([]dnsserver.Asked, queries) // one network per query
			for i := range clients {
				client := routing.Client{Addr: netip.AddrFrom4([4]byte{198, 18 + byte(i>>8), byte(i), 0}), Bits: 24}
				clients[i] = dnsserver.Asked{Profile: "shop", Client: client, Queries: 1}
			}
			return clients, time.Now(), queries
		}
		out, err := f.Forecast(t.Context(), api.Scenario{Endpoints: []api.ScenarioEndpoint{{Profile: "shop", Endpoint: "b", Weight: 3}}})
		if err != nil || out.Clients.Source != source || out.Clients.Queries != queries {
			t.Fatalf("%d queries: got %+v, %v, want source %s", queries, out.Clients, err, source)
		}
		moved := 0.0
		for _, p := range out.Profiles {
			if p.Name == "shop" {
				moved = p.Moved
			}
		}
		if moved < 0.2 || moved > 0.3 {
			t.Errorf("%d queries: got %.2f of the clients moved, want about a quarter", queries, moved)
		}
	}
}

func TestInvalidScenarios(t *testing.T) {
	f, _ := open(t)
	endpoint := func(e api.ScenarioEndpoint) api.Scenario { return api.Scenario{Endpoints: []api.ScenarioEndpoint{e}} }
	for _, tt := range []struct {
		scenario api.Scenario
		kind     api.Kind
		text     string
	}{
		{api.Scenario{Disable: []string{"westus"}}, api.NotFound, "westus2"},
		{api.Scenario{Disable: []string{"westus2"}, Enable: []string{"westus2"}}, api.Invalid, "cannot be both"},
		{endpoint(api.ScenarioEndpoint{Profile: "blog", Endpoint: "a", State: "up"}), api.NotFound, "known profiles are contoso, shop"},
		{endpoint(api.ScenarioEndpoint{Profile: "shop", Endpoint: "c", State: "up"}), api.NotFound, "known endpoints are a, b"},
		{endpoint(api.ScenarioEndpoint{Profile: "shop", Endpoint: "a"}), api.Invalid, "needs a state or a weight"},
		{endpoint(api.ScenarioEndpoint{Profile: "shop", Endpoint: "a", State: "down"}), api.Invalid, "has no health check"},
		{endpoint(api.ScenarioEndpoint{Profile: "contoso", Endpoint: "westus2", Weight: 3}), api.Invalid, "uses Performance routing"},
	} {
		_, err := f.Forecast(t.Context(), tt.scenario)
		if e, ok := errors.AsType[*api.Error](err); !ok || e.Kind != tt.kind || !strings.Contains(e.Detail, tt.text) {
			t.Errorf("%+v: got %v, want a %s error containing %q", tt.scenario, err, tt.kind, tt.text)
		}
	}
}
