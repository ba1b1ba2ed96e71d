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
	"meridian/routing"
)

// down returns the problem of an endpoint that is down.
func down(name string) problem {
	return problem{Problem: api.Problem{Severity: "warning", Code: "target_down", Subject: "target/shop/" + name, Text: "shop/" + name + " is down"}}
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

// TestCompare checks that each change is notified once, that simultaneous changes share a line, and
// that minor problems are skipped.
func TestCompare(t *testing.T) {
	now := time.Date(2026, 5, 4, 2, 0, 0, 0, time.UTC)
	var m record
	s := &observation{now: now, plan: plan{serial: 4}, overrides: []overrideChange{{id: "old", at: now.Add(-time.Minute), text: "an old order"}}, drills: []api.Drill{{ID: "d0", State: "ended", At: now}}}
	m.start(s)
	s.names = map[string]string{"westus2": "West US 2"}
	order := overrideChange{id: "1", at: now, subject: "location/westus2", location: "westus2", text: "West US 2 is disabled,\nby\x1b alice"}
	follows, info := down("x"), down("y")
	follows.FollowsFrom, info.Severity = "node/a", "info"
	node := problem{Problem: api.Problem{Severity: "info", Code: "node_unreachable", Subject: "node/a"}}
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
		{"one is down", func() { s.problems = []problem{down("a")} }, "shop/a is down → meridian health probe shop/a"},
		{"no alarm", func() { s.problems = []problem{down("a"), follows, info, node} }, ""},
		{"its severity changes", func() { s.problems[0].Severity = "info" }, ""},
		{"a storm", func() {
			for i := range 7 {
				s.problems = append(s.problems, down(fmt.Sprint(i)))
			}
		}, "7 endpoints are down: shop/0, shop/1, shop/2, shop/3, shop/4 and 2 more → meridian health"},
		{"all but one are back", func() { s.problems = s.problems[:1] }, "7 endpoints are up again: shop/0, shop/1, shop/2, shop/3, shop/4 and 2 more"},
		{"a location is lost", func() {
			lost := problem{Problem: api.Problem{Severity: "warning", Code: "location_lost", Subject: "location/westus2", Text: "no gateway is up"}, location: "westus2"}
			gateway := down("gateway")
			gateway.location = "westus2"
			away := problem{Problem: api.Problem{Severity: "warning", Code: "node_unreachable", Subject: "node/b", Text: "node b cannot be reached", FollowsFrom: "location/westus2"}, location: "westus2"}
			endpoint := down("at its address")
			endpoint.FollowsFrom = "location/westus2"
			s.problems = append(s.problems, lost, gateway, away, endpoint)
		}, "no gateway is up → meridian location list\nnode b cannot be reached → meridian status"},
		{"it is back", func() { s.problems = s.problems[:1] }, "West US 2 is up again\nresolved: node b cannot be reached"},
		{"it follows from what was not notified", func() {
			brief := node
			brief.transient = true
			s.problems = append(s.problems, follows, brief)
		}, "shop/x is down → meridian health probe shop/x"},
		{"and is over", func() { s.problems = s.problems[:1] }, "shop/x is up again"},
		{"a warning for a moment", func() {
			s.problems = append(s.problems, problem{Problem: api.Problem{Severity: "warning", Code: "capacity", Subject: "x", Text: "too few: meridian nodes"}, transient: true})
		}, ""},
		{"it lasts", func() { s.problems[1].transient = false }, "too few: meridian nodes"},
		{"it is over", func() { s.problems = s.problems[:1] }, "resolved: too few"},
		{"an order", func() { s.overrides = append(s.overrides, order) }, "West US 2 is disabled, by alice"},
		{"a plan", func() { s.plan = plan{5, "plan 5 is in service"} }, "plan 5 is in service → meridian plan diff"},
		{"an older plan, at another node", func() { s.plan = plan{4, "plan 4 is in service"} }, ""},
		{"a drill", func() { s.drills = []api.Drill{drill} }, "a drill of West US 2 is running until 03:00 UTC at the latest, started by bob → meridian drill status"},
		{"its end", func() { s.drills = []api.Drill{ended} }, "the drill of West US 2 has ended: completed → meridian drill report d1"},
		{"its verdict", func() { s.drills = []api.Drill{judged} }, "the drill of West US 2 did not meet its expectations → meridian drill report d1"},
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

// TestCriticalLinesComeFirst checks that neither the limit on lines nor a summary hides a critical
// problem, even if it follows from another.
func TestCriticalLinesComeFirst(t *testing.T) {
	var m record
	s := &observation{now: time.Now()}
	m.start(s)
	for i := range 2 * maxLines {
		p := down(fmt.Sprint(i))
		p.Code = fmt.Sprint("code_", i)
		s.problems = append(s.problems, p)
	}
	for _, name := range []string{"a", "b", "c", "d"} {
		s.problems = append(s.problems, problem{Problem: api.Problem{
			Severity: critical, Code: "serving_nothing", Subject: "profile/" + name, Text: "no answer", FollowsFrom: "target/shop/0",
		}})
	}
	found := m.compare(s, "id")
	slices.Reverse(found)
	want := "no answer → meridian status\n4 problems (serving nothing): d, c, b, a → meridian status\n"
	if got := texts(found); !strings.HasPrefix(got, want) || !strings.HasSuffix(got, "and 22 more → meridian events") {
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

// TestAlerts: problems that began together are one alert of PagerDuty, resolved with the
// last of them.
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
	want := []string{"trigger meridian/shop/0", "trigger meridian/shop/1", "resolve meridian/shop/0", "resolve meridian/shop/1"}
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
		if got := credentialsOf(to).Replace(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	inner := errors.New(to.URL)
	if !errors.Is(credentialsOf(to).Error(inner), inner) {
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
