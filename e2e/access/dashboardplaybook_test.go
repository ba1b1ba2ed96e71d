//go:build linux

package access

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// dashboardPlaybooks has two playbooks that can run side by side, and one that cannot start.
const dashboardPlaybooks = `
  - {name: shop, trafficRoutingMethod: Priority, ttl: 1, endpoints: [{name: us, location: westus2}, {name: eu, location: westeurope}]}
  - {name: blog, trafficRoutingMethod: Priority, ttl: 1, endpoints: [{name: eu, location: westeurope}, {name: us, location: westus2}]}
playbooks:
  - name: leave-us
    from: westus2
    steps:
      - move: [shop]
      - approve: Has support been told?
      - approve: Is the <i>replica</i> up to date?
      - call: {url: "%s/promote"}
      - move: [contoso]
  - {name: move-blog, from: westeurope, steps: [{approve: May the blog move}, {move: [blog]}]}
  - {name: broken, from: westeurope, steps: [{call: {url: "http://127.0.0.1:1/"}}, {move: [blog]}]}
`

// leaveUS selects the section that shows the rehearsal of leave-us.
const leaveUS = "#s-rehearsal-of-playbook-leave-us-section"

// TestDashboardRunsPlaybook rehearses a playbook whose webhook fails once, and then runs it as in a real loss.
func TestDashboardRunsPlaybook(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "chromium")
	var failing atomic.Bool
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if failing.Load() {
			http.Error(w, hostileReason, http.StatusServiceUnavailable)
		}
	}))
	defer hook.Close()
	c := harness.NewCluster(t, harness.ClusterOptions{TTL: 1, Extra: fmt.Sprintf(dashboardPlaybooks, hook.URL)})
	for _, r := range c.Regions {
		listen := fmt.Sprintf("admin: {listen: %q, auth: auto, ", r.AdminAddress())
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(c.NodeFile(r), "admin: {", listen, 1))
	}
	c.Start(t)
	c.SendSteadily(t)
	s := newBrowserTab(t, c.Regions[1])
	s.open(t, "drills")
	s.press(t, "Rehearse playbook broken")
	s.shows(t, "#confirm .preview", "step 1 (call http://127.0.0.1:1/) would fail")
	s.shows(t, "#confirm .preview .bad", "refusal")
	s.screenshots(t, "playbook-refusal")
	s.press(t, "Cancel")

	s.press(t, "Rehearse playbook leave-us")
	s.shows(t, "#confirm .preview", "5. move contoso out of West US 2")
	s.do(t, chromedp.SetValue(chromedp.CSS("#field-maxErrors"), "0"))
	s.confirm(t, "yearly exercise")
	s.shows(t, leaveUS, "waiting for approval")
	s.screenshots(t, "playbook-waiting")
	s.checkSecondRun(t, c)
	s.checkStaleApproval(t, c)

	failing.Store(true)
	s.press(t, "Approve step 3 of playbook leave-us")
	s.shows(t, "#confirm .step", "Is the <i>replica</i> up to date?")
	s.confirm(t, "lag is 0")
	s.shows(t, "#problems .state.bad", "stopped")
	s.shows(t, "#headline", "1 problem")
	s.open(t, "drills")
	s.shows(t, leaveUS+" table", hostileReason)
	s.checkRunView(t, "playbook-stopped")
	s.accessible(t, fetchAxe(t), "drills")

	failing.Store(false)
	s.press(t, "Retry step 4 of playbook leave-us")
	s.confirm(t, "repaired")
	s.shows(t, leaveUS, "The way out is complete")
	s.press(t, "Start the way back of playbook leave-us")
	s.shows(t, "#confirm", "8. Move shop to westus2")
	s.shows(t, "#confirm .preview", "no step that would fail")
	s.screenshots(t, "playbook-dialog")
	s.confirm(t, "done")
	s.shows(t, "#s-history-section", "completed")
	s.shows(t, "#summary", "No problems")
	s.shows(t, leaveUS, "step 4 failed")
	s.checkRunView(t, "playbook-complete")
	report := s.evaluate(t, `return document.querySelector(".run a[href$=html]").href`)

	s.checkRealLoss(t, c, &failing)
	for _, text := range s.consoleErrors() {
		if !strings.Contains(text, "409") { // the stale approval
			t.Errorf("the console has %q, want nothing", text)
		}
	}
	s.do(t, chromedp.Navigate(report))
	s.shows(t, "main", hostileReason)
	s.shows(t, "main", "is not met: step 4 failed.")
	s.screenshots(t, "playbook-report")
	s.checkViewerOfRun(t, c.Regions[1])
}

// checkRunView checks that a view fits, and that no user input in it has become an element.
func (s *browserTab) checkRunView(t *testing.T, name string) {
	t.Helper()
	for _, width := range []int64{390, 1280} {
		s.do(t, chromedp.EmulateViewport(width, 900))
		s.checkNotClipped(t, name)
	}
	if n := s.get(t, chromedp.Evaluate[int](`document.querySelectorAll("main i, main img").length`)); n > 0 {
		t.Errorf("%s: got %d elements made from user input", name, n)
	}
	s.screenshots(t, name)
}

// checkSecondRun checks that a newer run does not hide the first one, and aborts it.
func (s *browserTab) checkSecondRun(t *testing.T, c *harness.Cluster) {
	t.Helper()
	c.Regions[0].StartDrill(t, api.DrillOrder{Playbook: "move-blog", Force: true})
	s.shows(t, "#summary", "2 playbooks waiting for approval")
	s.shows(t, leaveUS, "Has support been told?")
	s.press(t, "Abort playbook move-blog")
	s.shows(t, "#confirm .preview", "would return to West Europe")
	s.confirm(t, "not today")
	s.shows(t, "#s-history-section", "aborted")
}

// checkStaleApproval opens an approval from the overview, and submits it after another operator has given it.
// It must not approve the next step.
func (s *browserTab) checkStaleApproval(t *testing.T, c *harness.Cluster) {
	t.Helper()
	s.visit(t, "service?name=shop")
	s.shows(t, "#service", "Rehearsal of playbook leave-us")
	s.screenshots(t, "playbook-service")
	s.open(t, "overview")
	s.waitFor(t, `document.querySelector("#headline")?.innerText === "1 playbook waiting for approval"`)
	s.waitForLabel(t, "West US 2", "services moved out")
	s.checkRunView(t, "playbook-overview")
	s.press(t, "Approve step 2 of playbook leave-us")
	s.shows(t, "#confirm .preview", "no step that would fail")
	harness.ExitsWith(t, 3, "Step 3", c.Regions[0].Server(), "drill", "approve")
	s.shows(t, "#problems", "Step 3")
	s.do(t, retryIfStale(chromedp.SendKeys(chromedp.CSS("#reason"), "they know\r")))
	s.shows(t, "#confirm [role=alert]", "no longer at step 2")
	s.press(t, "Cancel")
}

// checkViewerOfRun checks that a viewer sees a run, but no controls. Its token ends access without one.
func (s *browserTab) checkViewerOfRun(t *testing.T, r *harness.Region) {
	t.Helper()
	r.StartDrill(t, api.DrillOrder{Playbook: "move-blog", Force: true})
	s.do(t, chromedp.Navigate("http://"+r.AdminAddress()+"/login"),
		chromedp.SendKeys(chromedp.CSS("input[name=token]"), r.NewToken(t, "auditor", "viewer")+"\r"),
		chromedp.WaitVisible(chromedp.CSS("#problems")))
	s.open(t, "drills")
	s.shows(t, ".run", "waiting for approval")
	if got := s.evaluate(t, `return [...document.querySelectorAll("main button")].map((b) => b.innerText).join()`); got != "" {
		t.Errorf("a viewer has the buttons %s, want none", got)
	}
}

// checkRealLoss fails over, skips the failed webhook, and returns.
func (s *browserTab) checkRealLoss(t *testing.T, c *harness.Cluster, failing *atomic.Bool) {
	t.Helper()
	failing.Store(true)
	s.press(t, "Fail over with playbook leave-us")
	s.shows(t, "#confirm .preview", "6. disable West US 2")
	s.confirm(t, "fire")
	for _, name := range []string{"Approve step 2", "Approve step 3", "Skip step 4"} {
		s.press(t, name+" of playbook leave-us")
		s.confirm(t, "checked")
	}
	harness.AwaitDisabled(t, harness.ConvergeTime, "westus2", true, c.Regions...)
	s.open(t, "overview")
	s.shows(t, "#problems", "The way out is complete")
	s.screenshots(t, "playbook-loss")
	s.press(t, "Enable West US 2")
	s.shows(t, "#confirm", "return only on its way back")
	s.press(t, "Cancel")
	s.press(t, "Start the way back of playbook leave-us")
	s.confirm(t, "repaired")
	s.open(t, "drills")
	s.shows(t, "#s-failover-with-playbook-leave-us-section", "All steps have run")
	s.shows(t, "#summary", "No problems")
}
