package configs_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/internal/autoscale"
	"meridian/internal/autoscale/driver"
	"meridian/routing"
)

// recommended are the rules that Microsoft recommends for gateways: above 70 % in
// 30 minutes one more, at most each hour; below 35 % one fewer, at most each 90
// minutes.
func recommended() []autoscale.Rule {
	rule := func(operator autoscale.Operator, threshold float64, direction autoscale.Direction, cooldown time.Duration) autoscale.Rule {
		return autoscale.Rule{
			Series: autoscale.Series{Metric: autoscale.Capacity, Grain: time.Minute}, Window: 30 * time.Minute,
			Operator: operator, Threshold: threshold,
			Action: autoscale.Action{Direction: direction, Value: 1, Cooldown: cooldown},
		}
	}
	return []autoscale.Rule{
		rule(autoscale.GreaterThan, 70, autoscale.Increase, 60*time.Minute),
		rule(autoscale.LessThan, 35, autoscale.Decrease, 90*time.Minute),
	}
}

func sameZones() cmp.Option {
	return cmp.Comparer(func(a, b *time.Location) bool { return a.String() == b.String() })
}

func TestAutoscaleExample(t *testing.T) {
	s := compileFile(t, "examples/autoscale.yaml")
	setting := autoscale.Setting{Name: "gateways", Profiles: []autoscale.Profile{
		{Name: "default", Minimum: 1, Maximum: 4, Default: 2, Rules: recommended()},
	}}
	want := map[routing.LocationName]*configs.Autoscale{"westus2": {Setting: setting}, "japaneast": {Setting: setting}}
	if diff := cmp.Diff(want, s.Autoscale, sameZones()); diff != "" {
		t.Errorf("settings by location (-want +got):\n%s", diff)
	}
}

// places are three locations: one has two zones, one names no zone, one has none
// of the settings below.
const places = head + `
locations:
  - {name: West US 2, zones: ["1", "2"], sku: {capacity: 2, maximum: 8}}
  - {name: West Europe, sku: {capacity: 2}}
  - {name: Japan East, sku: {capacity: 1}}
`

// TestAutoscaleFromAzure: profiles and notifications as the portal of Azure shows
// them mean what they mean there.
func TestAutoscaleFromAzure(t *testing.T) {
	rule := func(operator, threshold, direction, cooldown string) string {
		return `{"scaleAction": {"direction": "` + direction + `", "type": "ChangeCount", "value": "1", "cooldown": "` + cooldown + `"},
		 "metricTrigger": {"metricName": "capacity", "metricNamespace": "microsoft.apimanagement/service", "metricResourceUri": "/subscriptions/s/gw",
			"operator": "` + operator + `", "statistic": "Average", "threshold": ` + threshold + `,
			"timeAggregation": "Average", "timeGrain": "PT1M", "timeWindow": "PT30M",
			"Dimensions": [{"DimensionName": "Location", "Operator": "Equals", "Values": ["West Europe"]}], "dividePerInstance": false}}`
	}
	rules := rule("GreaterThan", "70", "Increase", "PT60M") + "," + rule("LessThan", `"35"`, "Decrease", "PT1H30M")
	s := mustCompile(t, places+`autoscale:
- name: gw-Autoscale-1
  enabled: true
  targetResourceUri: /subscriptions/s/resourceGroups/g/providers/Microsoft.ApiManagement/service/gw
  predictiveAutoscalePolicy: {"scaleMode": "Disabled", "scaleLookAheadTime": null}
  notifications: [{"operation": "Scale",
    "email": {"sendToSubscriptionAdministrator": false, "sendToSubscriptionCoAdministrators": false, "customEmails": []},
    "webhooks": [{"serviceUri": "https://hooks.example.com/a?code=b", "properties": {"team": "edge"}}]}]
  profiles: [
	{"name": "Weekend", "capacity": {"minimum": "1", "maximum": "2", "default": "1"}, "rules": [],
	 "recurrence": {"frequency": "Week", "schedule": {"timeZone": "W. Europe Standard Time", "days": ["saturday"], "hours": [6], "minutes": [30]}}},
	{"name": "{\"name\":\"Auto created default scale condition\",\"for\":\"Weekend\"}",
	 "capacity": {"minimum": "1", "maximum": "4", "default": "2"}, "rules": [`+rules+`],
	 "recurrence": {"frequency": "Week", "schedule": {"timeZone": "W. Europe Standard Time", "days": ["Sunday"], "hours": [19], "minutes": [0]}}},
	{"name": "Sale", "capacity": {"minimum": "3", "maximum": "10", "default": "5"}, "rules": [],
	 "fixedDate": {"timeZone": "Tokyo Standard Time", "start": "2026-11-27T00:00:00Z", "end": "2026-11-28T00:00:00+00:00"}}]`)
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	weekly := func(day time.Weekday, hour, minute int) *autoscale.Weekly {
		return &autoscale.Weekly{Zone: berlin, Days: []time.Weekday{day}, Hour: hour, Minute: minute}
	}
	want := map[routing.LocationName]*configs.Autoscale{"westeurope": {
		Setting: autoscale.Setting{Name: "gw-Autoscale-1", Profiles: []autoscale.Profile{
			{Name: "Weekend", Minimum: 1, Maximum: 2, Default: 1, Weekly: weekly(time.Saturday, 6, 30)},
			{
				Name: `{"name":"Auto created default scale condition","for":"Weekend"}`, Minimum: 1, Maximum: 4, Default: 2,
				Rules: recommended(), Weekly: weekly(time.Sunday, 19, 0),
			},
			{Name: "Sale", Minimum: 3, Maximum: 10, Default: 5, Date: &autoscale.Date{
				Start: time.Date(2026, 11, 26, 15, 0, 0, 0, time.UTC), // Tokyo's midnights
				End:   time.Date(2026, 11, 27, 15, 0, 0, 0, time.UTC),
			}},
		}},
		Webhooks: []driver.Webhook{{URL: "https://hooks.example.com/a?code=b", Properties: map[string]string{"team": "edge"}, Timeout: 10 * time.Second}},
	}}
	if diff := cmp.Diff(want, s.Autoscale, sameZones()); diff != "" {
		t.Errorf("settings by location (-want +got):\n%s", diff)
	}
	if len(s.Warnings) > 0 {
		t.Errorf("got warnings:\n%v", s.Warnings)
	}
}

// TestAutoscaleLocations: each location has one setting, its own zones and its own
// limits.
func TestAutoscaleLocations(t *testing.T) {
	s := mustCompile(t, places+`
namedValues: [{name: hook, secret: hook}]
autoscale:
  - name: two
    locations: [westus2]
    notifications: [{webhooks: [{serviceUri: "{{hook}}"}]}]
    profiles:
      - name: default
        capacity: {minimum: 2, maximum: 8}
        rules:
          - metricTrigger: {prometheus: {url: "http://127.0.0.1:9090", query: sum(jobs), authorization: {secret: prom}},
              timeGrain: 5s, timeWindow: 1m, statistic: Max, timeAggregation: Last, operator: GreaterThanOrEqual, threshold: 0.5, dividePerInstance: true}
            scaleAction: {direction: Increase, type: PercentChangeCount, value: 50, cooldown: 0s}
          - metricTrigger: {metricName: latency95, operator: NotEquals, threshold: 1, statistic: Sum, timeAggregation: Total}
            scaleAction: {direction: Decrease, type: ExactCount, value: 2}
  - {name: off, enabled: false, locations: [West Europe], profiles: [{name: default, capacity: {maximum: 1}}]}
`)
	want := map[routing.LocationName]*configs.Autoscale{
		"westus2": {Webhooks: []driver.Webhook{{URL: "placeholder", Timeout: 10 * time.Second}}, Setting: autoscale.Setting{Name: "two", Multiple: 2, Profiles: []autoscale.Profile{
			{Name: "default", Minimum: 2, Maximum: 8, Default: 2, Rules: []autoscale.Rule{
				{
					Series: autoscale.Series{URL: "http://127.0.0.1:9090", Query: "sum(jobs)", Scheme: "Bearer", Secret: "prom", Grain: 5 * time.Second},
					Window: time.Minute, Statistic: autoscale.Maximum, Aggregation: autoscale.Last,
					Operator: autoscale.GreaterThanOrEqual, Threshold: 0.5, PerUnit: true,
					Action: autoscale.Action{Direction: autoscale.Increase, Change: autoscale.PercentChangeCount, Value: 50},
				},
				{
					Series: autoscale.Series{Metric: autoscale.Latency95, Grain: time.Minute}, Window: 30 * time.Minute,
					Statistic: autoscale.Total, Aggregation: autoscale.Total, Operator: autoscale.NotEquals, Threshold: 1,
					Action: autoscale.Action{Direction: autoscale.Decrease, Change: autoscale.ExactCount, Value: 2, Cooldown: 5 * time.Minute},
				},
			}},
		}}},
		"westeurope": {Disabled: true, Setting: autoscale.Setting{Name: "off", Profiles: []autoscale.Profile{
			{Name: "default", Minimum: 1, Maximum: 1, Default: 1},
		}}},
	}
	if diff := cmp.Diff(want, s.Autoscale, sameZones()); diff != "" {
		t.Errorf("settings by location (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"hook", "prom"}, s.Secrets); diff != "" {
		t.Errorf("secrets (-want +got):\n%s", diff)
	}
}

// TestMailIsNotSent: whoever got mail from Azure is told what to do instead.
func TestMailIsNotSent(t *testing.T) {
	s := mustCompile(t, places+`autoscale: [{name: a, locations: [West Europe], profiles: [{name: default, capacity: {minimum: 2, maximum: 2}}],
  notifications: [{email: {customEmails: [ops@example.com]}}]}]`)
	if got := s.Warnings.Error(); !strings.Contains(got, "notifications[0].email: email notifications are not supported; use a webhook") {
		t.Errorf("got warnings %s; want one about mail", got)
	}
}
