package notify

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/network/outgoing"
	"meridian/routing"
)

// down returns the cause of an endpoint that is down.
func down(name string) problem {
	subject, text := "target/shop/"+name, "shop/"+name+" is down"
	return problem{
		Severity: "warning", Code: "target_down", Subject: subject, Text: text,
		cause: subject, summary: text, verdicts: true,
	}
}

// receiverOfAll returns a receiver that subscribes to all events.
func receiverOfAll(kind string) *configs.Notification {
	return &configs.Notification{
		Name: "ops", Type: kind, URL: "https://hooks.example.com/services/T0000/secret-token", Key: "integration-key",
		Events: []string{configs.AboutVerdicts, configs.AboutOrders, configs.AboutDrills, configs.AboutPlans, configs.AboutProblems},
	}
}

// texts returns the lines that a receiver of all events gets.
func texts(found []Notice) string { return strings.Join(linesOf(found, 0), "\n") }

// TestCompare checks that each change is notified once, and that a cause is skipped while it waits.
func TestCompare(t *testing.T) {
	now := time.Date(2026, 5, 4, 2, 0, 0, 0, time.UTC)
	var m record
	s := &observation{now: now, plan: plan{serial: 4}, overrides: []overrideChange{{id: "old", at: now.Add(-time.Minute), text: "an old order"}}, drills: []api.Drill{{ID: "d0", State: "ended", At: now}}}
	m.start(s)
	order := overrideChange{id: "1", at: now, subject: "location/westus2", location: "westus2", text: "westus2 is disabled,\nby\x1b alice"}
	waiting := down("b")
	waiting.waits, waiting.Text = true, "shop/b is down: meridian health"
	drill := api.Drill{ID: "d1", Location: "westus2", State: "running", By: "bob", At: now, Until: now.Add(time.Hour)}
	ended := drill
	ended.State, ended.End = "ended", "expired"
	judged := ended
	judged.Verdict = "not_met"
	for _, step := range []struct {
		name string
		edit func()
		want string
	}{
		{"nothing", func() {}, ""},
		{"one is down", func() { s.problems = []problem{down("a")} }, "shop/a is down → meridian status"},
		{"another waits", func() { s.problems = append(s.problems, waiting) }, ""},
		{"it lasts", func() { s.problems[1].waits = false }, "shop/b is down: meridian health"},
		{"it is over", func() { s.problems = s.problems[:1] }, "resolved: shop/b is down"},
		{"an order", func() { s.overrides = append(s.overrides, order) }, "westus2 is disabled, by alice"},
		{"many orders", func() {
			for i := range 7 {
				s.overrides = append(s.overrides, overrideChange{id: fmt.Sprint("o", i), at: now, text: fmt.Sprint(i)})
			}
		}, "7 overrides changed: 0, 1, 2, 3, 4 and 2 more → meridian change list"},
		{"a plan", func() { s.plan = plan{5, "plan 5 is in service"} }, "plan 5 is in service → meridian plan diff"},
		{"an older plan, at another node", func() { s.plan = plan{4, "plan 4 is in service"} }, ""},
		{"a drill", func() { s.drills = []api.Drill{drill} }, "a drill of westus2 is running until 03:00 UTC at the latest, started by bob → meridian drill status"},
		{"its end", func() { s.drills = []api.Drill{ended} }, "the drill of westus2 has ended: completed → meridian drill report d1"},
		{"its verdict", func() { s.drills = []api.Drill{judged} }, "the drill of westus2 did not meet its expectations → meridian drill report d1"},
		{"long after", func() { s.drills = []api.Drill{ended} }, ""},
	} {
		step.edit()
		stored, err := json.Marshal(&m) // as when another node takes over
		if err != nil {
			t.Fatal(err)
		}
		m = record{}
		if err := json.Unmarshal(stored, &m); err != nil {
			t.Fatal(err)
		}
		if got := texts(m.compare(s, step.name)); got != step.want {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
		if got := texts(m.compare(s, "again")); got != "" {
			t.Errorf("%s, again: got %q, want nothing", step.name, got)
		}
	}
}

// TestFirstOverride checks that an override is notified if it is set in the millisecond in which
// tracking began. Its timestamp has no finer resolution.
func TestFirstOverride(t *testing.T) {
	now := time.Date(2026, 5, 4, 2, 0, 0, 0, time.UTC)
	var m record
	m.start(&observation{now: now.Add(300 * time.Microsecond)})
	s := &observation{now: now.Add(time.Second), overrides: []overrideChange{{id: "0", at: now.Add(-time.Millisecond), text: "before"}, {id: "1", at: now, text: "after"}}}
	if got := texts(m.compare(s, "id")); got != "after" {
		t.Errorf("got %q, want after", got)
	}
}

// TestCriticalLinesComeFirst checks that the limit on lines does not hide a critical problem.
func TestCriticalLinesComeFirst(t *testing.T) {
	var m record
	s := &observation{now: time.Now()}
	m.start(s)
	for i := range 2 * maxLines {
		s.problems = append(s.problems, down(fmt.Sprint(i)))
	}
	last := down("last")
	last.Severity = critical
	s.problems = append(s.problems, last)
	found := m.compare(s, "id")
	slices.Reverse(found)
	want := "shop/last is down → meridian status\n"
	if got := texts(found); !strings.HasPrefix(got, want) || !strings.HasSuffix(got, "and 21 more → meridian events") {
		t.Errorf("got %q, want %q first and the number of omitted lines last", got, want)
	}
}

// TestBodies checks that user input is escaped in every format.
func TestBodies(t *testing.T) {
	at := time.Date(2026, 5, 4, 2, 0, 0, 0, time.UTC)
	m := &Message{ID: "id1", At: at, Notices: []Notice{{
		Event: configs.AboutOrders, Kind: "order", Severity: "info", Subject: "location/westus2", Location: "westus2",
		Text: "disabled, by <!channel> & *al_ice*: \"[x](http://a)\"",
	}}}
	for kind, want := range map[string]string{
		configs.Slack: `{"text":"🔵 shop: disabled, by \u0026lt;!channel\u0026gt; \u0026amp; *al_ice*: \"[x](http://a)\"","mrkdwn":false,"unfurl_links":false,"unfurl_media":false}`,
		configs.Teams: `{"type":"message","attachments":[{"contentType":"application/vnd.microsoft.card.adaptive","content":{` +
			`"$schema":"http://adaptivecards.io/schemas/adaptive-card.json","type":"AdaptiveCard","version":"1.4","body":[` +
			`{"type":"RichTextBlock","inlines":[{"type":"TextRun","text":"🔵 shop","weight":"Bolder"}]},` +
			`{"type":"RichTextBlock","inlines":[{"type":"TextRun","text":"disabled, by \u003c!channel\u003e \u0026 *al_ice*: \"[x](http://a)\""}]}]}}]}`,
		configs.Webhook: `{"specversion":"1.0","id":"id1","source":"/meridian/shop","type":"meridian.notification","time":"2026-05-04T02:00:00Z",` +
			`"datacontenttype":"application/json","data":{"service":"shop","severity":"info","text":"disabled, by \u003c!channel\u003e \u0026 *al_ice*: \"[x](http://a)\"",` +
			`"notices":[{"event":"orders","kind":"order","severity":"info","subject":"location/westus2","location":"westus2",` +
			`"text":"disabled, by \u003c!channel\u003e \u0026 *al_ice*: \"[x](http://a)\""}]}}`,
	} {
		got, err := requestBodies("shop", receiverOfAll(kind), m, nil)
		if err != nil || len(got) != 1 {
			t.Fatalf("%s: got %d requests, %v; want one", kind, len(got), err)
		}
		if diff := cmp.Diff(want, string(got[0])); diff != "" {
			t.Errorf("%s (-want +got):\n%s", kind, diff)
		}
	}
	elsewhere := receiverOfAll(configs.Slack)
	elsewhere.Locations = []routing.LocationName{"westeurope"}
	if got, err := requestBodies("shop", elsewhere, m, nil); len(got) != 0 || err != nil {
		t.Errorf("of another location: got %s, %v; want nothing", got, err)
	}
}

// TestAlerts checks that each cause is one alert of PagerDuty.
func TestAlerts(t *testing.T) {
	var m record
	s := &observation{now: time.Now()}
	m.start(s)
	to := receiverOfAll(configs.PagerDuty)
	var got []string
	for i, problems := range [][]problem{{down("a"), down("b")}, {down("b"), down("c")}, {down("c")}, nil} {
		s.problems = problems
		message := &Message{ID: fmt.Sprint(i), At: s.now}
		message.Notices = m.compare(s, message.ID)
		all, err := requestBodies("shop", to, message, m.Open)
		if err != nil {
			t.Fatal(err)
		}
		for _, body := range all {
			var a alert
			if err := json.Unmarshal(body, &a); err != nil {
				t.Fatal(err)
			}
			if a.RoutingKey != to.Key || (a.Payload != nil) != (a.Action == "trigger") {
				t.Errorf("got %s, want the key, and what it is about when it begins", body)
			}
			got = append(got, a.Action+" "+a.DedupKey)
		}
	}
	want := []string{
		"trigger meridian/shop/0-cause-1", "trigger meridian/shop/0-cause-2", "trigger meridian/shop/1-cause-1",
		"resolve meridian/shop/0-cause-1", "resolve meridian/shop/0-cause-2", "resolve meridian/shop/1-cause-1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestRedaction checks that responses and errors contain no credentials of a receiver.
func TestRedaction(t *testing.T) {
	to := receiverOfAll(configs.Slack)
	for text, want := range map[string]string{
		"404 at /services/T0000/secret-token": "404 at ***",
		"no channel secret-token":             "no channel ***",
		"key integration-key is not valid":    "key *** is not valid",
		to.URL + " is gone":                   "*** is gone",
		"hooks.example.com answered 200":      "hooks.example.com answered 200",
	} {
		if got := outgoing.Credentials(to.URL, to.Key).Replace(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	inner := errors.New(to.URL)
	if !errors.Is(outgoing.Credentials(to.URL, to.Key).Error(inner), inner) {
		t.Error("the error behind a text without secrets is lost")
	}
}

// TestDocumentedExample compares a real message with the example in docs/operate/notifications.md.
func TestDocumentedExample(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operate/notifications.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```json\n")
	example, _, _ := strings.Cut(rest, "\n```")
	const id = "KZBFPRSS3BLVEDGQ3UQN5GYZ6I"
	var m record
	s := &observation{now: time.Date(2026, 5, 4, 2, 0, 0, 0, time.UTC)}
	m.start(s)
	s.problems = []problem{down("a")}
	s.problems[0].cause = "profile/shop"
	got, err := requestBodies("contoso", receiverOfAll(configs.Webhook), &Message{ID: id, At: s.now, Notices: m.compare(s, id)}, m.Open)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := json.Indent(&out, got[0], "", "  "); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(out.String(), example); diff != "" {
		t.Errorf("docs/operate/notifications.md (-want +got):\n%s", diff)
	}
}

// TestDrillsHaveAState checks that webhooks get the state of a drill, and that it pages nobody.
func TestDrillsHaveAState(t *testing.T) {
	for kind, state := range map[string]string{"drill_running": begun, "drill_ended": over, "drill_not_met": over} {
		m := &Message{Notices: []Notice{{Event: configs.AboutDrills, Kind: kind, Severity: info}}}
		to := &configs.Notification{Type: configs.Webhook, Events: []string{configs.AboutDrills}}
		got, err := requestBodies("contoso", to, m, nil)
		if err != nil || len(got) != 1 || !strings.Contains(string(got[0]), `"state":"`+state+`"`) {
			t.Errorf("%s: got %s, %v; want the state %s", kind, got, err, state)
		}
		to.Type = configs.PagerDuty
		if got, _ := requestBodies("contoso", to, m, nil); len(got) > 0 {
			t.Errorf("%s: got the alerts %s, want none", kind, got)
		}
	}
}
