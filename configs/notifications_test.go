package configs_test

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/routing"
)

// receivers compiles a document with these notifications.
func receivers(t *testing.T, text string) (*configs.Service, error) {
	t.Helper()
	b, err := configs.NewBundle("service.yaml", []byte(`
name: contoso
zone: gtm.example.com
nameServers: [{name: ns1.gtm.example.com, addresses: [203.0.113.10]}, {name: ns2.gtm.example.com, addresses: [198.51.100.7]}]
locations:
  - {name: West Europe, gateways: [{name: eu-1, addresses: [198.51.100.20]}]}
`+text), nil)
	if err != nil {
		return nil, err
	}
	return b.Compile(configs.Options{Secret: anySecret})
}

// TestNotifications compiles the example of docs/operate/notifications.md.
func TestNotifications(t *testing.T) {
	page, err := os.ReadFile("../docs/operate/notifications.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```yaml\n")
	example, _, _ := strings.Cut(rest, "```")
	service, err := receivers(t, example)
	if err != nil {
		t.Fatal(err)
	}
	all := []string{"verdicts", "orders", "drills", "plans", "problems"}
	want := []configs.Notification{
		{Name: "ops", Type: "Slack", URL: "value of slack-ops", Events: all},
		{Name: "europe", Type: "Teams", URL: "value of teams-europe", Events: []string{"verdicts", "drills"}, Locations: []routing.LocationName{"westeurope"}},
		{Name: "on-call", Type: "PagerDuty", URL: configs.DefaultPagerDuty, Key: "value of pagerduty-key", Events: []string{"verdicts", "problems"}},
		{Name: "tickets", Type: "Webhook", URL: "https://tickets.example.com/meridian", Key: "value of tickets-key", Events: all},
	}
	if diff := cmp.Diff(want, service.Notifications); diff != "" || len(service.Warnings) > 0 {
		t.Errorf("warnings %v, notifications (-want +got):\n%s", service.Warnings, diff)
	}
}

// TestWrongNotifications: messages say what is wanted, and repeat no URL.
func TestWrongNotifications(t *testing.T) {
	for text, want := range map[string]string{
		"{name: a, type: Slack}": "exactly one of url and secret",
		"{name: a, type: Slack, secret: s, url: \"http://a.test/b\"}":          "exactly one of url and secret",
		"{name: a, type: Teams, url: \"ftp://hooks.test/token\"}":              "must be an http or https URL",
		"{name: a, type: PagerDuty}":                                           "the name of a secret that holds a PagerDuty Events API v2 integration key",
		"{name: a, type: PagerDuty, secret: s, events: [orders]}":              "use verdicts (health status changes), problems, or both",
		"{name: a, type: Webhook, secret: s}":                                  "url is required",
		"{name: a, type: Slack, secret: s, groupBy: cause}":                    "groupBy: this key was removed and can be deleted",
		"{name: a, type: Pager, secret: s}":                                    "Slack",
		"{name: a, type: Slack, secret: s, events: [all]}":                     "verdicts",
		"{name: a, type: Slack, secret: s, locations: [Mars]}":                 "Mars",
		"{name: a, type: Slack, secret: s}, {name: A, type: Slack, secret: s}": "is already the name of notifications[0]",
	} {
		_, err := receivers(t, "notifications: ["+text+"]")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "token") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
