package main

import (
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestParseScenarioEndpoint(t *testing.T) {
	for text, want := range map[string]api.ScenarioEndpoint{
		"shop/us=down":                           {Profile: "shop", Endpoint: "us", State: "down"},
		"europe.nested/a.b=disabled":             {Profile: "europe.nested", Endpoint: "a.b", State: "disabled"},
		"shop/us=weight:1000":                    {Profile: "shop", Endpoint: "us", Weight: 1000},
		"shop/" + strings.Repeat("x", 9) + "=up": {Profile: "shop", Endpoint: "xxxxxxxxx", State: "up"},
	} {
		if got, err := parseScenarioEndpoint(text); err != nil || got != want {
			t.Errorf("%s: got %+v, %v, want %+v", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"shop/us": "must be PROFILE/ENDPOINT=STATE", "shop=down": "must be PROFILE/ENDPOINT", "shop/us=off": "must be up, down, enabled, disabled or weight:N",
		"shop/us=weight:0": "must be between 1 and 1000", "shop/us=weight:": "must be between 1 and 1000", "shop/us=weight:1e3": "must be between 1 and 1000",
	} {
		if _, err := parseScenarioEndpoint(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

// TestWriteForecast checks that the summary comes first, and that unknown values are
// shown as a dash.
func TestWriteForecast(t *testing.T) {
	var b strings.Builder
	writeForecast(&b, &api.Forecast{
		Text: "67 % of the clients move", Warnings: []string{"US is full"},
		Clients: api.ForecastClients{Source: "population", Queries: 1, Missing: []string{"eu-1"}},
		Locations: []api.ForecastLocation{
			{ID: "eu", Name: "EU", Before: 2. / 3, Latency: api.ForecastLatency{Before: new(10.)}, Gained: new(-80.), Load: &api.ForecastLoad{Before: 60, After: new(0.), Limit: 100, Basis: "requests"}},
			{ID: "us", Name: "US", Before: 1. / 3, After: 1, Gained: new(0.2), Load: &api.ForecastLoad{Before: 40, After: new(120.), Limit: 100, Over: true, Basis: "resources"}},
			{ID: "shop/a", Name: "shop/a", Before: 0.0001, After: 0.0001, Load: &api.ForecastLoad{Before: 40, Limit: 100}},
		},
	})
	want := `67 % of the clients move
warning: US is full

LOCATION  CLIENTS      ROUND TRIP  ITS CLIENTS  LOAD
EU        67% -> 0%    10 ms -> -  lose 80 ms   60% -> 0%
US        33% -> 100%  -           unchanged    40% -> 120% OVER
shop/a    <0.1%        -           -            40% -> ?

based on the Internet users of each country, because only 1 query has been recorded; no response from: eu-1
The load of US is based on CPU or connection usage, which includes idle overhead. Set unitCapacity in the plan to base it on requests.
`
	if got := b.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
