//go:build linux

package access

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// evaluate returns the result of the body of an asynchronous JavaScript function, as text.
func (s *browserTab) evaluate(t *testing.T, body string) string {
	t.Helper()
	return s.get(t, chromedp.Evaluate[string]("(async () => {"+body+"})().then(String)", chromedp.EvalAwaitPromise))
}

func (s *browserTab) visit(t *testing.T, fragment string) {
	t.Helper()
	s.evaluate(t, fmt.Sprintf(`location.hash = %q; await new Promise((done) => addEventListener("hashchange", done))`, fragment))
}

// choose sets a field, and waits until the URL has changed.
func (s *browserTab) choose(t *testing.T, id, value string) {
	t.Helper()
	s.evaluate(t, fmt.Sprintf(`const field = document.getElementById(%q);
		field.value = %q;
		if (field.onchange) field.dispatchEvent(new Event("change")); else field.form.requestSubmit();
		await new Promise((done) => addEventListener("hashchange", done))`, id, value))
}

// checkNotClipped checks that neither the page nor a table has to be scrolled sideways.
func (s *browserTab) checkNotClipped(t *testing.T, view string) {
	t.Helper()
	if got := s.evaluate(t, `return [...document.querySelectorAll("html, .scroll")]
		.filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.ariaLabel ?? "the page")`); got != "" {
		t.Errorf("view %s: clipped: %s", view, got)
	}
}

// checkHistory finds the toggle of a region in the timeline and on a chart.
func (s *browserTab) checkHistory(t *testing.T, toggled *harness.Region) {
	t.Helper()
	s.open(t, "history")
	s.choose(t, "range", "15m")
	s.choose(t, "type", "change")
	s.choose(t, "location", toggled.ID)
	s.do(t, chromedp.Reload())
	s.shows(t, "#s-timeline-section", hostileReason)
	s.shows(t, "#s-traffic-by-service-section table", "contoso")
	s.shows(t, "#s-incidents-section", "Gateways counted")
	s.waitFor(t, `!!document.querySelector(".plot .event-mark.warn")`)
	s.do(t, script(`document.querySelector(".plot").focus()`), chromedp.KeyEvent(kb.Home))
	s.shows(t, ".tooltip", "no data") // the cluster did not exist yet
	// The first plan may have a mark of its own, and the marks move as time passes.
	s.waitFor(t, fmt.Sprintf(`["Home", "PageDown", "PageDown", "PageDown"].some((key) => {
		document.activeElement.dispatchEvent(new KeyboardEvent("keydown", { key }));
		return document.querySelector(".tooltip").textContent.includes(%q);
	})`, hostileReason))

	s.choose(t, "location", "westus2")
	s.shows(t, "#s-timeline-section", "rehearsal")
	if got := s.evaluate(t, `return document.querySelector("#s-timeline-section").innerText`); strings.Contains(got, hostileReason) {
		t.Errorf("the timeline of westus2 has an event of %s:\n%s", toggled.ID, got)
	}
	s.evaluate(t, "history.back()")
	s.waitFor(t, fmt.Sprintf(`document.getElementById("location").value === %q`, toggled.ID))

	s.do(t, devTools(emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kolkata"}))
	s.choose(t, "range", "custom")
	s.choose(t, "until", "2020-01-02T12:00")
	s.shows(t, "main", "The time range is invalid")
	s.choose(t, "since", "2020-01-01T12:00")
	s.waitFor(t, `decodeURIComponent(location.hash).includes("since=2020-01-01T06:30:00Z")`)
	s.shows(t, "#s-timeline-section", "No events match")
}

// checkPastAnswer replays an answer from a time at which a location was disabled.
func (s *browserTab) checkPastAnswer(t *testing.T, disabled time.Time) {
	t.Helper()
	s.visit(t, "trace?name=contoso&client=193.99.144.80&at="+disabled.UTC().Format(time.RFC3339Nano))
	s.shows(t, "#s-name-servers-section", "100%")
	s.shows(t, "#s-name-servers-section", hostileReason)
	s.click(t, `//a[.="Show the current answer"]`)
	s.shows(t, "main", "Without ECS")
}

// TestDashboardWithLimitedToken opens a link to the history, and logs in with a team's token.
func TestDashboardWithLimitedToken(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "chromium")
	c, token := startTeams(t)
	r := c.Regions[0]
	root := harness.TeamCLI{T: t, At: r, Token: r.NewToken(t, "root", "admin")}
	root.Can("endpoint disable shop/eu --reason other", "shop")
	root.Can("endpoint disable pay/eu --reason migration", "pay")
	for _, name := range []string{"shop", "pay"} {
		if _, err := r.Ask("A " + name + ".gtm.test"); err != nil {
			t.Fatal(err)
		}
	}
	s := newBrowserTab(t, r)
	s.visit(t, "history?range=15m")
	s.do(t, chromedp.SendKeys(chromedp.CSS("[name=token]"), token+"\r"), chromedp.WaitVisible(chromedp.CSS("#history")))
	s.shows(t, "#s-timeline-section", "migration")
	s.shows(t, "#s-incidents-section", "Full report")
	s.shows(t, "#s-traffic-by-service-section table", "pay")
	if got := s.evaluate(t, "return document.body.textContent"); strings.Contains(got, "shop") {
		t.Errorf("the page mentions another team's profile:\n%s", got)
	}
	s.visit(t, "history?profile=shop")
	s.shows(t, "#s-traffic-section", "Not available with this token")
}

// checkComponents renders components with data that the test's cluster cannot produce.
func (s *browserTab) checkComponents(t *testing.T) {
	t.Helper()
	for _, tc := range []struct{ name, script, want string }{
		{"a chart with two gaps, and one change among 5,000 failures", `
			const { chart, timeAxis } = await import("/assets/chart.js"), { eventMarks } = await import("/assets/timeline.js");
			const events = Array.from({ length: 5001 }, (_, i) => ({ at: new Date(500 * i).toISOString(), type: i === 77 ? "change" : "failure" }));
			const c = chart({ title: "test", x: timeAxis(0, 10, 250), series: [], format: String, gaps: new Set([0, 1, 9]), events: eventMarks({ events }) });
			return [".gap", ".event-mark.warn", ".event-mark.bad"].map((kind) => c.querySelectorAll(kind).length)`, "2,1,50"},
		{"labels of neighbouring locations", `
			const { map } = await import("/assets/map.js");
			const markers = [["Europe (Ireland)", 53, -8], ["Europe (Frankfurt)", 50, 9], ["Europe (London)", 51, 0], ["US East (N. Virginia)", 39, -77], ["Asia Pacific (Mumbai)", 19, 73]]
				.map(([name, latitude, longitude]) => ({ name, latitude, longitude, kind: "good", detail: "healthy" }));
			return map({ id: "test", markers }).querySelectorAll(".name").length`, "5"},
		{"warnings about past answers", `
			const { replaySummary } = await import("/assets/replay.js");
			const group = (...all) => ({ status: "answering", possible: all.map((data) => ({ probability: 1 / all.length, answers: [{ data }] })) });
			return [[group("a"), group("a")], [group("a"), group("b")], [group("a", "b")], [group("a"), { status: "unknown" }]]
				.map((groups) => replaySummary({ groups }).filter(Boolean).map((p) => p.firstChild.textContent)).join(";")`, ";disagreement;random;incomplete"},
	} {
		if got := s.evaluate(t, tc.script); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}
