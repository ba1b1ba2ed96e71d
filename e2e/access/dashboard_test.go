//go:build linux

package access

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// axe is the accessibility checker, an npm package.
const axe = "axe-core@4.14.2"

// User input that would have an effect if it were treated as markup.
const (
	hostilePlace  = "Japan <i>East</i>"
	hostileReason = `<img src=x onerror="document.title='run'">`
)

// browserTab shows the dashboard of a region.
type browserTab struct {
	context.Context
	mu     sync.Mutex
	errors []string // of the console
}

// newBrowserTab opens the dashboard of a region.
func newBrowserTab(t *testing.T, r *harness.Region) *browserTab {
	t.Helper()
	s := startBrowser(t)
	s.do(t, chromedp.Navigate("http://"+r.AdminAddress()))
	return s
}

func startBrowser(t *testing.T, extra ...chromedp.ExecAllocatorOption) *browserTab {
	t.Helper()
	hosttest.Need(t, "chromium")
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.NoSandbox,
		chromedp.WindowSize(1280, 900), chromedp.StartTimeout(harness.StartTime))
	allocated, stop := chromedp.NewExecAllocator(t.Context(), append(options, extra...)...)
	t.Cleanup(stop)
	ctx, end := chromedp.NewContext(allocated, chromedp.WithErrorf(func(string, ...any) {})) // messages of newer browsers are no errors
	t.Cleanup(end)
	s := &browserTab{Context: ctx}
	// Listen starts the browser, which lives as long as the context of this call.
	err := chromedp.Listen(ctx, func(event any) {
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			s.addConsoleError((&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error())
		case *log.EventEntryAdded:
			if e.Entry.Level == log.EntryLevelError {
				s.addConsoleError(e.Entry.Text + " " + e.Entry.URL)
			}
		}
	})
	if err != nil {
		t.Fatalf("starting chromium: %v", err)
	}
	return s
}

func (s *browserTab) addConsoleError(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.errors = append(s.errors, text)
}

// consoleErrors returns the errors of the console.
func (s *browserTab) consoleErrors() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.errors
}

// step is an action without a result.
type step = chromedp.Action[chromedp.Void]

// get runs an action, and returns its result.
func (s *browserTab) get[T any](t *testing.T, action chromedp.Action[T]) T {
	t.Helper()
	ctx, cancel := context.WithTimeout(s, 2*harness.StartTime)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		text, _ := chromedp.Run(s, chromedp.Evaluate[string]("document.body.innerText")) // best effort
		t.Fatalf("in the browser: %v\n%s", err, text)
	}
	return result
}

func (s *browserTab) do(t *testing.T, steps ...step) {
	t.Helper()
	s.get(t, chromedp.Steps(steps...))
}

// script runs JavaScript.
func script(text string) step { return chromedp.Evaluate[chromedp.Void](text) }

// devTools sends a command of the DevTools protocol.
func devTools[P any](command cdp.Command[P, cdp.Empty], params P) step {
	return chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
		_, err := cdp.Call(ctx, tab, command, params)
		return err
	})
}

// retryIfStale looks an element up again if the page has replaced it between finding and
// using it. The browser says so before any click or key is sent.
func retryIfStale(action step) step {
	return chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
		for {
			_, err := action(ctx, tab)
			if err == nil || !strings.Contains(err.Error(), "Could not find node with given id") {
				return err
			}
		}
	})
}

// shows waits until a part of the page has a text.
func (s *browserTab) shows(t *testing.T, part, text string) {
	t.Helper()
	wanted, _ := json.Marshal(text) // encoding a string cannot fail
	s.waitFor(t, fmt.Sprintf("document.querySelector(%q)?.innerText.includes(%s)", part, wanted))
}

// waitFor waits until a JavaScript expression is true.
func (s *browserTab) waitFor(t *testing.T, expression string) {
	t.Helper()
	defer func(failed bool) {
		if t.Failed() && !failed {
			t.Log("while waiting for:", expression)
		}
	}(t.Failed())
	s.do(t, chromedp.Poll[chromedp.Void](expression,
		chromedp.WithPollingInterval(50*time.Millisecond), chromedp.WithPollingTimeout(0)))
}

// click clicks an element with the mouse. If the layout shifts and the click misses, it is
// suppressed and repeated.
func (s *browserTab) click(t *testing.T, xpath string) {
	t.Helper()
	watch := fmt.Sprintf(`window.hit = false; window.aim = new AbortController();
		addEventListener("click", (e) => {
			hit = !!document.evaluate(%q, document).iterateNext()?.contains(e.target);
			if (!hit) { e.preventDefault(); e.stopPropagation(); }
		}, {capture: true, signal: aim.signal})`, xpath)
	click := chromedp.Func(func(ctx context.Context, tab *chromedp.Target) (err error) {
		for hit := false; !hit && err == nil; {
			if _, err = retryIfStale(chromedp.Click(xpath, chromedp.NodeVisible))(ctx, tab); err == nil {
				hit, err = chromedp.Evaluate[bool]("hit")(ctx, tab)
			}
		}
		return err
	})
	s.do(t, script(watch), click, script("aim.abort()"))
}

// press clicks the button with the given label.
func (s *browserTab) press(t *testing.T, name string) {
	t.Helper()
	s.click(t, fmt.Sprintf(`//button[normalize-space()=%[1]q or @aria-label=%[1]q]`, name))
}

// confirmAfterForecast waits for the forecast in the open dialog, and then confirms it.
func (s *browserTab) confirmAfterForecast(t *testing.T, reason string) {
	t.Helper()
	s.shows(t, "#confirm .preview", "Clients after")
	s.checkNotClipped(t, "preview")
	s.confirm(t, reason)
}

// confirm submits the open dialog, waits until all nodes have applied the change, and closes it.
func (s *browserTab) confirm(t *testing.T, reason string) {
	t.Helper()
	s.submit(t, reason)
	s.shows(t, "#confirm", "Applied on 3 of 3 nodes")
	s.press(t, "Close")
}

func (s *browserTab) open(t *testing.T, view string) {
	t.Helper()
	s.click(t, `//nav/a[@href="#`+view+`"]`)
	s.do(t, chromedp.WaitVisible(chromedp.CSS(`nav a[href="#`+view+`"][aria-current]`)))
}

// accessible checks what is shown with axe.
func (s *browserTab) accessible(t *testing.T, checker, view string) {
	t.Helper()
	s.do(t, script("if (!window.axe) {"+checker+"}; 0"))
	found := s.get(t, chromedp.Evaluate[[]string](`axe.run().then((r) => r.violations
		.filter((v) => ["serious", "critical"].includes(v.impact))
		.flatMap((v) => v.nodes.map((n) => v.id + " " + n.html + " " + n.failureSummary)))`, chromedp.EvalAwaitPromise))
	if len(found) > 0 {
		t.Errorf("view %s: %s", view, strings.Join(found, "\n"))
	}
}

// fetchAxe gets the checker with npm.
func fetchAxe(t *testing.T) string {
	t.Helper()
	hosttest.Need(t, "npm", "tar")
	dir := t.TempDir()
	hosttest.Run(t, "npm", "pack", "--silent", "--pack-destination", dir, axe)
	archives, err := filepath.Glob(filepath.Join(dir, "*.tgz"))
	if err != nil || len(archives) != 1 {
		t.Fatalf("npm left %v, %v, want one archive", archives, err)
	}
	hosttest.Run(t, "tar", "-xzf", archives[0], "-C", dir, "package/axe.min.js")
	text, err := os.ReadFile(filepath.Join(dir, "package/axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// dashboardAPIs is the part of the service document that the APIs and Backends views show.
const dashboardAPIs = `
namedValues: [{name: key, value: hunter2}]
backends:
  - {name: orders-west, url: "http://192.0.2.10"}
  - {name: orders, type: Pool, pool: {services: [{id: orders-west}]}}
apis:
  - name: orders
    displayName: Orders <i>v2</i>
    path: /orders
    backend: orders
    policies: {file: orders.xml}
    operations: [{name: get-order, method: GET, urlTemplate: "/{id}"}]
`

const dashboardPolicies = `<policies><inbound><choose><when condition="@(context.Request.Method == "GET")">
<set-header name="Key"><value>{{key}}</value></set-header>
</when></choose></inbound></policies>`

// TestDashboard follows an operator who disables a location, runs a loss drill, and then
// loses the nodes one by one. It also checks that user input is never treated as markup.
func TestDashboard(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "chromium")
	c := startDashboardCluster(t)
	c.SendSteadily(t)
	s := newBrowserTab(t, c.Regions[0])
	s.shows(t, "main", hostilePlace)
	s.checkLatency(t)
	s.checkAPIs(t)

	s.open(t, "overview")
	s.press(t, "Disable "+hostilePlace)
	s.confirmAfterForecast(t, hostileReason)
	s.shows(t, "main", hostileReason)
	s.shows(t, "#headline", "1 location disabled")
	disabled := time.Now()
	s.press(t, "Enable "+hostilePlace)
	s.confirmAfterForecast(t, "back")
	s.shows(t, "#headline", "No problems")

	s.checkLossDrill(t)
	s.checkChart(t)
	s.checkHistory(t, c.Regions[2])
	s.checkPastAnswer(t, disabled)
	s.checkComponents(t)
	s.checkAllViews(t)
	s.checkLastRegion(t, c)
	s.checkSlowRequests(t)
	if found := s.consoleErrors(); len(found) > 0 {
		t.Errorf("the console has %q, want nothing", found)
	}

	s.open(t, "overview")
	c.Regions[0].Signal(t, syscall.SIGSTOP)
	s.shows(t, "#notice", "is not responding")
	s.shows(t, "#headline", "Last known status")
	c.Regions[0].Signal(t, syscall.SIGCONT)
	s.waitFor(t, `document.querySelector("#headline").innerText === "No problems"`)

	c.Regions[2].Kill()
	s.checkDeadRegion(t, c.Regions[2])
	c.Regions[1].Kill()
	s.shows(t, "#notice", "cannot reach most locations") // after half a minute
	c.Regions[0].Kill()
	s.shows(t, "#notice", "is not responding")
	s.do(t, chromedp.WaitVisible(chromedp.CSS("body.stale")))
}

// startDashboardCluster starts three regions with an API and latency samples. The third
// region has a hostile name, and is so close to the second that their map labels compete.
func startDashboardCluster(t *testing.T) *harness.Cluster {
	t.Helper()
	c := harness.NewCluster(t, harness.ClusterOptions{TTL: 1, Extra: dashboardAPIs + "geo: {learn: observe}\n"}) // no random answers
	third := c.Regions[2]
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "orders.xml", dashboardPolicies)
		for _, name := range []string{"node.yaml", "service.yaml"} {
			hosttest.Write(t, r.Dir, name, strings.NewReplacer(
				"name: "+third.Display, "name: "+hostilePlace+", latitude: 54, longitude: 12", "location: "+third.Display, "location: "+hostilePlace,
				"admin: {socket: admin.sock}",
				fmt.Sprintf("admin: {listen: %q, auth: auto, socket: admin.sock}", r.AdminAddress()),
			).Replace(hosttest.Read(t, r.Path(name))))
		}
	}
	third.ID, third.Display = harness.LocationID("Japan i East i"), hostilePlace
	for _, r := range c.Regions {
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.AwaitHealthy(t)
	samples := strings.Repeat("193.99.144.80,"+third.ID+",240\n", 6)
	if _, err := c.Regions[0].API.AddSamples(t.Context(), "samples.csv", []byte(samples), api.ChangeOptions{}); err != nil {
		t.Fatal(err)
	}
	return c
}

// checkAPIs checks that the APIs view shows routes, backends and nested policies, but no
// named value.
func (s *browserTab) checkAPIs(t *testing.T) {
	t.Helper()
	s.open(t, "apis")
	for _, text := range []string{"Orders <i>v2</i>", "GET /orders/{id}", "orders (a pool of orders-west)"} {
		s.shows(t, ".api", text)
	}
	s.shows(t, ".policies ol ol", "set-header orders.xml:2")
	text := s.get(t, chromedp.Evaluate[string]("document.body.textContent"))
	if strings.Contains(text, "hunter2") {
		t.Errorf("the page contains a named value: %s", text)
	}
}

// checkLossDrill checks that a drill that refuses requests is reported as such.
func (s *browserTab) checkLossDrill(t *testing.T) {
	t.Helper()
	s.open(t, "drills")
	s.press(t, "Start a drill")
	s.shows(t, "#confirm .preview", "For locations without a unitCapacity")
	s.do(t, chromedp.SetValue(chromedp.CSS("#field-mode"), "loss"))
	s.confirmAfterForecast(t, "rehearsal")
	s.shows(t, "main", "ends in")
	s.shows(t, "#summary", "1 drill running")
	s.open(t, "overview")
	s.shows(t, "#headline.bad", "Requests to West US 2 are being refused")
	s.waitForLabel(t, "West US 2", "loss drill")
	s.checkNotClipped(t, "overview during a drill")
	s.press(t, "Stop drill")
	s.confirm(t, "seen enough")
	s.open(t, "drills")
	s.shows(t, "main", "aborted")
}

// checkChart checks that a chart has an axis with a unit, and shows values when it has the focus.
func (s *browserTab) checkChart(t *testing.T) {
	t.Helper()
	s.open(t, "overview")
	s.waitFor(t, `document.querySelector(".plot .y-tick")?.textContent === "0/s"`)
	s.do(t, script(`document.querySelector(".plot").focus()`), chromedp.KeyEvent(kb.Home))
	s.shows(t, ".plot .tooltip.right", "West US 2") // the tooltip is on the side opposite the point
}

// checkSlowRequests blocks the requests that wait for other nodes. Their views must still
// open, with a loading indicator in place of the missing part.
func (s *browserTab) checkSlowRequests(t *testing.T) {
	t.Helper()
	s.open(t, "apis")
	s.do(t, chromedp.Reload(), script(`{
		const original = fetch, gate = Promise.withResolvers();
		window.unblock = gate.resolve;
		window.fetch = async (path, options) => {
			if (!["backends", "listeners", "drills/", "locations/"].some((p) => path.startsWith("/v1/" + p))) return original(path, options);
			await gate.promise;
			return original(path); // without the timeout, which may have expired
		};
	}; 0`))
	s.open(t, "backends")
	s.shows(t, "main .loading", "Loading")
	s.open(t, "drills")
	s.shows(t, "#s-history-section", "aborted")
	s.shows(t, "main .loading", "Loading")
	s.open(t, "overview")
	s.shows(t, "#s-locations-section table", "West Europe")
	s.open(t, "backends")
	s.do(t, script("unblock()"))
	s.shows(t, "main", "Pool orders")
}

// checkLastRegion checks that the only working location is not disabled without confirmation.
func (s *browserTab) checkLastRegion(t *testing.T, c *harness.Cluster) {
	t.Helper()
	last := c.Regions[0]
	forceOthers := func(status string) {
		for _, r := range c.Regions[1:] {
			target := fmt.Sprintf("@%s/%s/%s", r.ID, r.Name, r.Address)
			hosttest.Run(t, "meridian", "health", "force", target, status, "--reason", "test", "--server", last.Server())
		}
	}
	forceOthers("down")
	s.open(t, "overview")
	s.press(t, "Disable "+last.Display)
	s.shows(t, "#confirm .result", "no working endpoint would be left")
	s.do(t, retryIfStale(chromedp.SendKeys(chromedp.CSS("#reason"), "by mistake\r")))
	s.waitFor(t, `document.activeElement.id === "accept-risk"`) // the browser points at the missing confirmation
	harness.AwaitDisabled(t, harness.ConvergeTime, last.ID, false, c.Regions...)
	s.click(t, `//input[@id="accept-risk"]`)
	s.confirm(t, ", and confirmed")
	harness.AwaitDisabled(t, harness.ConvergeTime, last.ID, true, c.Regions...)
	last.MustSetDisabled(t, last.ID, false)
	forceOthers("auto")
}

// checkDeadRegion checks that a region whose node is dead is reported, keeps its label on
// the map, and is named where its data is missing.
func (s *browserTab) checkDeadRegion(t *testing.T, dead *harness.Region) {
	t.Helper()
	s.shows(t, "#headline.bad", "problem")
	s.shows(t, "#problems", "related problem") // such as its unreachable node
	s.shows(t, "#problems .state.bad", "critical")
	s.waitForLabel(t, dead.Display, "down")
	s.waitForLabel(t, "West Europe", "healthy")
	s.screenshots(t, "gateways-incident")
	s.visit(t, "service?name=contoso")
	s.shows(t, "#service", "Its clients were moved")
	s.screenshots(t, "gateways-service")
	s.open(t, "backends")
	s.shows(t, "#silent-gateways", "No current report from "+dead.Name)
	s.visit(t, "history?range=15m")
	s.shows(t, "#s-incidents-section table", dead.Display)
}

// waitForLabel waits until the map shows a location's name and status.
func (s *browserTab) waitForLabel(t *testing.T, name, status string) {
	t.Helper()
	s.waitFor(t, fmt.Sprintf(`[...document.querySelectorAll("#location-map .marker")]
		.some((m) => m.querySelector(".name")?.textContent === %q && m.querySelector(".detail")?.textContent === %q)`, name, status))
}

// checkLatency checks that the map distinguishes measured Germany from estimated France,
// and that a table has the same details.
func (s *browserTab) checkLatency(t *testing.T) {
	t.Helper()
	s.open(t, "latency")
	s.shows(t, "#s-latency-by-country-section table", "Germany")
	s.shows(t, "#latency-legend", "estimated")
	for country, pattern := range map[string]string{
		"Germany": `^level4 Germany: 2\d\d ms, measured \(6 samples\), mainly to ` + hostilePlace + `$`,
		"France":  `^url\(#hatch\d\) France: about \d+ ms, estimated, to West Europe$`,
	} {
		got := s.get(t, chromedp.Evaluate[string](fmt.Sprintf(`[...document.querySelectorAll(".countries > path")].filter((p) => p.textContent.startsWith(%q))
			.map((p) => (p.getAttribute("class") ?? p.getAttribute("fill")) + " " + p.textContent).join()`, country)))
		if !regexp.MustCompile(pattern).MatchString(got) {
			t.Errorf("%s on the map: got %q, want %s", country, got, pattern)
		}
	}
}

// checkAllViews checks that every view is accessible, and that no user input in it has
// become an element.
func (s *browserTab) checkAllViews(t *testing.T) {
	t.Helper()
	checker := fetchAxe(t)
	s.do(t, script(`location.hash = "trace?name=contoso&client=193.99.144.80"`))
	s.shows(t, "main", "Endpoints of contoso")
	s.accessible(t, checker, "trace")
	views := []string{"history", "profiles", "apis", "backends", "latency", "drills", "cluster", "audit", "overview"}
	for _, view := range views {
		s.open(t, view)
		s.waitFor(t, `!document.querySelector("main .loading")`)
		s.accessible(t, checker, view)
		s.checkNotClipped(t, view)
		elements := s.get(t, chromedp.Evaluate[int](`document.querySelectorAll("main i, main img, dialog img").length`))
		title := s.get(t, chromedp.Title())
		if elements > 0 || title == "run" {
			t.Errorf("view %s: got %d elements made from user input, and title %q", view, elements, title)
		}
	}
}
