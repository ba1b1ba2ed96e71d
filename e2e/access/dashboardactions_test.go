//go:build linux

package access

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// actionServices has two profiles to re-sort, a service with singleActive, and an API with one backend.
const actionServices = `  - {name: alpha, trafficRoutingMethod: Weighted, endpoints: [{name: us, location: westus2}]}
  - {name: beta, trafficRoutingMethod: Weighted, endpoints: [{name: us, location: westus2}]}
  - name: ledger
    trafficRoutingMethod: Priority
    singleActive: true
    endpoints: [{name: us, location: westus2}, {name: eu, location: westeurope}]
backends: [{name: orders, url: %q}]
apis:
  - {name: orders, path: /orders, backend: orders}
  - {name: rest, path: /, serviceUrl: %[1]q}
`

// actionCluster is a cluster and the dashboard of its second region. Other operators use the first.
type actionCluster struct {
	*harness.Cluster
	*browserTab
	other *harness.Region
}

func startActionCluster(t *testing.T) actionCluster {
	t.Helper()
	harness.Parallel(t)
	hosttest.Need(t, "chromium")
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	c := harness.NewCluster(t, harness.ClusterOptions{Extra: fmt.Sprintf(actionServices, app.URL), Allow: "127.0.0.0/8"})
	for _, r := range c.Regions {
		listen := fmt.Sprintf("admin: {listen: %q, auth: auto, ", r.AdminAddress())
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(c.NodeFile(r), "admin: {", listen, 1))
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.AwaitHealthy(t)
	return actionCluster{c, newBrowserTab(t, c.Regions[1]), c.Regions[0]}
}

// fill types into a field of the dialog.
func (s *browserTab) fill(t *testing.T, name, value string) {
	t.Helper()
	s.do(t, script(fmt.Sprintf(`document.getElementById("field-%s").select()`, name)),
		chromedp.SendKeys(chromedp.CSS("#field-"+name), value))
}

// isRefused waits for a refusal in plain view, and checks that the request cannot be sent.
func (s *browserTab) isRefused(t *testing.T, text string) {
	t.Helper()
	s.shows(t, "#confirm .preview", text)
	s.waitFor(t, `document.querySelector("#confirm form button:not([type])").disabled`)
}

func (s *browserTab) submit(t *testing.T, reason string) {
	t.Helper()
	s.waitFor(t, `!!document.querySelector("#confirm .preview .result")`)
	s.do(t, retryIfStale(chromedp.SendKeys(chromedp.CSS("#reason"), reason+"\r")))
}

func (c actionCluster) responds(t *testing.T, path string, want int) {
	t.Helper()
	hosttest.Eventually(t, harness.ConvergeTime, "the status of "+path, func() (bool, string) {
		status, body := c.other.TryGet(path)
		return status == want, fmt.Sprint(status, " ", body)
	})
}

// TestDashboardAppliesWhatItPreviews changes the state while a dialog is open.
func TestDashboardAppliesWhatItPreviews(t *testing.T) {
	c := startActionCluster(t)
	c.checkOverrideOfAnother(t)
	c.checkDestinationIsDisabled(t)
	c.checkDrillShare(t)
	c.checkUndoAfterEdit(t)
	c.checkHeldUndo(t)
	c.checkRowsKeepFocus(t)
}

func (c actionCluster) checkOverrideOfAnother(t *testing.T) {
	t.Helper()
	for _, editsFirst := range []bool{true, false} {
		c.press(t, "Disable Japan East")
		if editsFirst {
			c.fill(t, "for", "30m")
		}
		c.shows(t, "#confirm .result", "Japan East")
		c.other.Command(t, "location", "disable", "japaneast", "--reason", "broken disks", "--wait", "all")
		if editsFirst {
			c.submit(t, "short break")
		} else {
			c.fill(t, "for", "30m")
		}
		c.isRefused(t, "until further notice, by local user root: broken disks")
		c.screenshots(t, "outdated-preview")
		c.press(t, "Preview again")
		c.shows(t, "#confirm .result", "Nothing changes when this override expires")
		c.press(t, "Cancel")
		l, err := c.other.API.Location(t.Context(), "japaneast")
		if err != nil || len(l.Settings[0].Layers) != 1 || l.Settings[0].Intent.Until != nil {
			t.Errorf("got %+v and %v, want only the override without an end", l.Settings, err)
		}
		c.other.Command(t, "location", "enable", "japaneast", "--wait", "all")
	}
}

// checkDestinationIsDisabled also checks that an unrelated change does not hold up an action.
func (c actionCluster) checkDestinationIsDisabled(t *testing.T) {
	t.Helper()
	c.press(t, "Disable Japan East")
	c.shows(t, "#confirm .result", "West Europe")
	c.other.Command(t, "location", "disable", "westeurope", "--wait", "all")
	c.submit(t, "maintenance")
	c.isRefused(t, "Currently, location West Europe is disabled")
	c.other.Command(t, "location", "enable", "westeurope", "--wait", "all")
	c.press(t, "Preview again")
	c.fill(t, "for", "10m")
	c.shows(t, "#confirm .result", "West Europe")
	c.screenshots(t, "disable")
	c.other.Command(t, "profile", "disable", "alpha", "--wait", "all")
	c.confirm(t, "")
	l, err := c.other.API.Location(t.Context(), "japaneast")
	if err != nil || l.Settings[0].Intent == nil || time.Until(*l.Settings[0].Intent.Until).Round(5*time.Minute) != 10*time.Minute {
		t.Errorf("got %+v and %v, want an override for ten minutes", l.Settings, err)
	}
	c.waitFor(t, `document.activeElement.ariaLabel === "Enable Japan East"`)
	c.other.Command(t, "location", "enable", "japaneast", "--wait", "all")
	c.other.Command(t, "profile", "enable", "alpha", "--wait", "all")
}

func (c actionCluster) checkDrillShare(t *testing.T) {
	t.Helper()
	c.shows(t, "#headline", "No problems")
	c.open(t, "drills")
	c.press(t, "Start a drill")
	c.do(t, chromedp.SetValue(chromedp.CSS("#field-location"), "japaneast"))
	c.fill(t, "share", "20%")
	c.shows(t, "#confirm .result", "Japan East")
	var before, after float64
	row := c.evaluate(t, `return [...document.querySelectorAll("#confirm tr[data-key='Japan East'] td")].map((td) => td.innerText).join(" ")`)
	if _, err := fmt.Sscanf(row, "%f%% %f%%", &before, &after); err != nil || after/before < 0.7 || after/before > 0.9 {
		t.Errorf("got the forecast %q, want a fifth of the clients to move", row)
	}
	c.screenshots(t, "drill-share")
	c.press(t, "Cancel")
}

// edit replaces the primary's file, and waits until the dashboard's node serves it.
func (c actionCluster) edit(t *testing.T, document string, flags ...string) {
	t.Helper()
	hosttest.Write(t, c.other.Dir, "service.yaml", document)
	c.other.Command(t, append([]string{"plan", "apply", c.other.Path("service.yaml"), "--wait", "all"}, flags...)...)
}

func (c actionCluster) checkUndoAfterEdit(t *testing.T) {
	t.Helper()
	ttl := func(document, profile, seconds string) string {
		return strings.Replace(document, "{name: "+profile+", ", "{name: "+profile+", ttl: "+seconds+", ", 1)
	}
	first := ttl(c.Service(), "alpha", "11")
	c.edit(t, first)
	c.open(t, "cluster")
	c.press(t, "Undo change")
	c.shows(t, "#confirm .result", "alpha")
	c.edit(t, ttl(first, "beta", "12"))
	c.submit(t, "wrong TTL")
	c.isRefused(t, "no longer the one that was previewed")
	c.press(t, "Preview again")
	c.confirm(t, "")
	for name, kept := range map[string]bool{"alpha": false, "beta": true} {
		if p, err := c.other.API.Profile(t.Context(), name); err != nil || (p.TTL == 11 || p.TTL == 12) != kept {
			t.Errorf("%s: got the TTL %d and %v, want its edit kept: %t", name, p.TTL, err, kept)
		}
	}
}

// checkHeldUndo undoes the addition of a key requirement, which a safety check holds.
func (c actionCluster) checkHeldUndo(t *testing.T) {
	t.Helper()
	c.other.Command(t, "api", "set", "orders", "subscriptionRequired=true", "--bypass", "trial", "--reason", "test", "--wait", "all")
	c.responds(t, "/orders", http.StatusUnauthorized)
	plan, err := c.other.API.Plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c.press(t, "Undo change plan-"+plan.Version.Text)
	c.isRefused(t, "lets more clients in")
	c.shows(t, "#confirm .result", "Changes API orders: subscriptionRequired")
	c.click(t, `//input[@id="skip-protection"]`)
	c.shows(t, "#confirm .skipped", "lets more clients in")
	c.screenshots(t, "held-undo")
	c.confirm(t, "the clients have no keys yet")
	c.responds(t, "/orders", http.StatusOK)
}

func (c actionCluster) checkRowsKeepFocus(t *testing.T) {
	t.Helper()
	const rows = `[...document.querySelectorAll("[aria-label=Profiles] tbody tr")]`
	c.open(t, "profiles")
	c.click(t, `//tr[@data-key="alpha.gtm.test"]//summary`)
	c.do(t, chromedp.KeyEvent(kb.Tab))
	for _, name := range []string{"beta", "alpha"} { // the first moves above the focused row, and then that row moves
		c.other.Command(t, "profile", "disable", name)
		c.waitFor(t, fmt.Sprintf(`%s[0].dataset.key === "%s.gtm.test"`, rows, name))
		got := c.evaluate(t, `return [document.activeElement.closest("tr")?.dataset.key, document.activeElement.tagName, `+
			rows+`.filter((r) => r.querySelector("[open]")).map((r) => r.dataset.key)]`)
		if want := "alpha.gtm.test,BUTTON,alpha.gtm.test"; got != want {
			t.Errorf("after disabling %s: got the focus and the open rows %s, want %s", name, got, want)
		}
	}
}

// TestDashboardSetsEveryOverride uses the controls that no other test does.
func TestDashboardSetsEveryOverride(t *testing.T) {
	c := startActionCluster(t)
	c.checkBackendControls(t)
	c.checkFailoverControls(t)
	c.checkMaintenance(t)
	c.checkSingleActive(t)
	c.checkSentRequest(t)
}

// checkBackendControls uses only the keyboard.
func (c actionCluster) checkBackendControls(t *testing.T) {
	t.Helper()
	c.open(t, "backends")
	for _, pair := range [][2]string{
		{"Trip breaker of orders", "Reset breaker of orders"}, {"Disable backend orders", "Enable backend orders"},
	} {
		c.responds(t, "/orders", http.StatusOK)
		c.do(t, chromedp.Focus(chromedp.CSS(fmt.Sprintf("[aria-label=%q]", pair[0]))), chromedp.KeyEvent(kb.Enter))
		c.shows(t, "#confirm .result", "no backend would be left for API orders")
		c.submit(t, "   ")
		c.waitFor(t, `document.activeElement.id === "accept-risk"`)
		c.do(t, chromedp.KeyEvent(" \t\r"))
		c.waitFor(t, `document.activeElement.id === "reason" && document.activeElement.validity.patternMismatch`)
		c.do(t, chromedp.KeyEvent("corrupt data\r"))
		c.shows(t, "#confirm", "Applied on 3 of 3 nodes")
		c.do(t, chromedp.KeyEvent(kb.Enter))
		c.waitFor(t, `!!document.activeElement.closest(".backend")`)
		c.responds(t, "/orders", http.StatusServiceUnavailable)
		c.press(t, pair[1])
		c.confirm(t, "repaired")
	}
	c.responds(t, "/orders", http.StatusOK)
}

func (c actionCluster) checkFailoverControls(t *testing.T) {
	t.Helper()
	c.open(t, "overview")
	for _, pause := range []bool{true, false} {
		c.press(t, map[bool]string{true: "Pause failover for all services", false: "Resume failover for all services"}[pause])
		c.confirm(t, "probes are wrong")
		if got := c.other.Command(t, "freeze"); strings.Contains(got, "probes are wrong") != pause {
			t.Errorf("pause %t: got %q", pause, got)
		}
	}
	japan := c.Regions[2]
	target := fmt.Sprintf("@%s/%s/%s", japan.ID, japan.Name, japan.Address)
	c.click(t, `//tr[@data-key="japaneast"]//summary[contains(., "up")]`)
	c.press(t, "Force status of "+target)
	c.confirm(t, "stale data")
	c.shows(t, "tr[data-key=japaneast]", "0 of 1 up")
	c.shows(t, "#headline.warn", "1 health status forced")
	c.press(t, "Clear override of "+target)
	c.confirm(t, "fresh again")
	c.shows(t, "tr[data-key=japaneast]", "1 of 1 up")

	c.press(t, "Disable Japan East")
	c.fill(t, "share", "25%")
	c.confirm(t, "too slow")
	c.shows(t, "tr[data-key=japaneast]", "25% of clients")
	c.press(t, "Enable Japan East")
	c.confirm(t, "fast again")
}

func (c actionCluster) checkMaintenance(t *testing.T) {
	t.Helper()
	c.visit(t, "service?name=contoso")
	c.press(t, "Start maintenance of contoso")
	c.fill(t, "page", "<p>Back soon")
	c.confirm(t, "schema change")
	if status, body := c.other.TryGet("/orders"); status != http.StatusServiceUnavailable {
		t.Errorf("during maintenance: got %d %q, want 503", status, body)
	}
	c.press(t, "End maintenance of contoso")
	c.confirm(t, "done")
	c.responds(t, "/orders", http.StatusOK)
}

func (c actionCluster) checkSingleActive(t *testing.T) {
	t.Helper()
	row := func(name string) string { return fmt.Sprintf("#s-locations-section tr[data-key=%q]", name) }
	finish := func(reason string) {
		c.submit(t, reason)
		c.shows(t, "#confirm .good", "done")
		c.press(t, "Close")
	}
	c.visit(t, "service?name=ledger")
	c.shows(t, row("West Europe"), "standby")
	c.press(t, "Switch over ledger to West Europe")
	c.click(t, `//input[@id="field-pause"]`)
	finish("planned move")
	c.shows(t, row("West Europe"), "switching over")
	c.screenshots(t, "single-active")
	c.press(t, "Complete switchover")
	finish("promoted")
	c.shows(t, row("West US 2"), "standby")

	c.press(t, "Activate West US 2 for ledger")
	finish("Europe is lost")
	c.shows(t, row("West Europe"), "deposed")
	c.press(t, "End activation for ledger")
	finish("automatic again")
	c.press(t, "Release West Europe as a standby of ledger")
	finish("it is a replica")
	c.shows(t, row("West Europe"), "standby")
	if p, err := c.other.API.Profile(t.Context(), "ledger"); err != nil || p.Active.Location != "westus2" || p.Active.Activated {
		t.Errorf("got %+v and %v, want westus2 without an override", p.Active, err)
	}
}

// checkSentRequest closes a dialog while its request is on the way. The user must still learn of a refusal.
func (c actionCluster) checkSentRequest(t *testing.T) {
	t.Helper()
	c.open(t, "overview")
	c.do(t, script(`{
		const original = fetch, gate = Promise.withResolvers();
		window.unblock = gate.resolve;
		window.fetch = async (path, options) => {
			if (options?.method === "PATCH" && !path.includes("dryRun")) await gate.promise;
			return original(path, options);
		};
	}; 0`))
	c.press(t, "Disable Japan East")
	c.submit(t, "maintenance")
	c.shows(t, "#confirm", "Closing this dialog does not cancel it")
	c.press(t, "Close")
	wait := api.ChangeOptions{Wait: api.WaitAll}
	if _, err := c.other.API.PatchLocation(t.Context(), "japaneast", api.LocationPatch{DisableGateway: new(true)}, wait); err != nil {
		t.Fatal(err)
	}
	c.do(t, script("unblock()"))
	c.isRefused(t, "by local user root")
}
