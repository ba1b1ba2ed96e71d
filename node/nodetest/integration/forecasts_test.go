package integration

import (
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
)

// testForecast checks that a forecast changes nothing, and correctly predicts the answers for
// clients that queried any node.
func testForecast(t *testing.T, c *regionSet) {
	answer, asking := c.list[0].contoso(t), c.list[1]
	location := map[string]string{"192.0.2.10": "westus2", "192.0.2.20": "westeurope", "192.0.2.30": "japaneast"}
	addresses := map[string]string{"westus2": "192.0.2.10", "westeurope": "192.0.2.20", "japaneast": "192.0.2.30"}
	source := asking.Decide.Forecasts
	forecast := func(s api.Scenario) api.Forecast {
		t.Helper()
		return must[api.Forecast](t)(source.Forecast(t.Context(), s))
	}
	if f := forecast(api.Scenario{}); f.Clients.Source != "population" || f.Clients.Networks == 0 || f.Profiles[0].Moved != 0 {
		t.Errorf("before anybody asked: got %+v, want the people of all countries, and nobody moved", f)
	}
	for range 2100 {
		if got := addrs(t, c.list[0].Node, "contoso.gtm.test."); got != answer {
			t.Fatalf("got %s, want %s", got, answer)
		}
	}
	f := forecast(api.Scenario{Disable: []string{location[answer]}})
	p := &f.Profiles[0]
	if f.Clients.Source != "asked" || f.Clients.Queries < 2100 || f.Clients.Since == nil || len(f.Clients.Missing) > 0 {
		t.Errorf("got %+v, want the clients that asked another node", f.Clients)
	}
	if p.Name != "contoso" || p.Moved != 1 || len(p.Locations) != 2 || p.Locations[0].ID != location[answer] || p.Locations[1].After != 1 {
		t.Fatalf("got %+v, want all clients of %s in one other location", p, location[answer])
	}
	if got := asking.contoso(t); got != answer {
		t.Errorf("after a forecast: got %s, want %s still", got, answer)
	}
	down := forecast(api.Scenario{Endpoints: []api.ScenarioEndpoint{{Profile: "contoso", Endpoint: location[answer], State: "disabled"}}})
	if got, want := down.Profiles[0].Locations[1], p.Locations[1]; got.ID != want.ID || got.After != 1 {
		t.Errorf("with its endpoint disabled: got %+v, want %+v as with the location", got, want)
	}
	plan := strings.Replace(threePlaces, "addresses: ["+answer+"]}]", "addresses: ["+answer+"]}], disableGateway: true", 1)
	if got := forecast(api.Scenario{Plan: &api.Bundle{Document: plan}}).Profiles[0]; got.Moved != 1 {
		t.Errorf("with a plan without the location: got %+v, want all clients moved", got)
	}
	all := forecast(api.Scenario{Disable: []string{"westus2", "westeurope", "japaneast"}})
	if text := strings.Join(all.Warnings, "\n"); all.Profiles[0].Unanswered != 1 || !strings.Contains(text, "would be rejected") {
		t.Errorf("with nothing left: got %+v, want no answers, and the rule that forbids it", all)
	}
	c.list[2].mustSetDisabled(t, location[answer], true)
	if got, want := c.list[0].contoso(t), addresses[p.Locations[1].ID]; got != want {
		t.Errorf("afterwards: got %s, want %s as forecast", got, want)
	}
	c.list[2].mustSetDisabled(t, location[answer], false)

	_, err := source.Forecast(t.Context(), api.Scenario{Plan: &api.Bundle{Document: "zone: ["}})
	wantRefusal(t, "a forecast with an invalid plan", err, api.Invalid, "")
}

// TestForecastLoad checks that load is computed from requests, not machine usage, if the plan
// states a gateway's capacity.
func TestForecastLoad(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	plan := strings.Replace(ownGateways, "primary: true}", "primary: true, unitCapacity: {requestsPerSecond: 1}}", 1)
	c := startRegions(t, plan, withGateways(threeRegions()[:2]))
	us, eu := c.list[0], c.list[1]
	source := eu.Decide.Forecasts
	loads, scenario := map[string]api.ForecastLoad{}, api.Scenario{}
	read := func() {
		for _, l := range must[api.Forecast](t)(source.Forecast(t.Context(), scenario)).Locations {
			if l.Load != nil {
				loads[l.ID] = *l.Load
			}
		}
	}
	wait(t, "the load of both", func() bool { read(); return len(loads) == 2 })
	if got := loads["westus2"]; got.Basis != "requests" || got.Before != 0 || got.Over {
		t.Errorf("without clients: got %+v, want no load", got)
	}
	if got := loads["westeurope"]; got.Basis != "resources" {
		t.Errorf("without unitCapacity: got %+v, want the use of resources", got)
	}
	wait(t, "more than one request a second", func() bool {
		us.visit(t, "contoso.gtm.test")
		read()
		return loads["westus2"].Before > 100 && loads["westus2"].Over
	})
	scenario.Plan = &api.Bundle{Document: strings.Replace(plan, "requestsPerSecond: 1}", "requestsPerSecond: 1000000}", 1)}
	read()
	if got := loads["westus2"]; got.Before > 1 || got.Over {
		t.Errorf("by a plan with larger gateways: got %+v, want next to no load", got)
	}
}
