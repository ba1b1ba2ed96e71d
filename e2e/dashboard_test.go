//go:build linux

package e2e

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

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"meridian/admin/api"
)

// axe is the accessibility checker, an npm package.
const axe = "axe-core@4.14.1"

// Texts that would do something if they were taken for markup.
const (
	hostilePlace  = "Japan <i>East</i>"
	hostileReason = `<img src=x onerror="document.title='run'">`
)

// screen is a browser's window on the dashboard of a region.
type screen struct {
	context.Context
	mu     sync.Mutex
	errors []string // of the console
}

// newScreen opens the dashboard of a region.
func newScreen(t *testing.T, r *region) *screen {
	t.Helper()
	need(t, "chromium")
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.NoSandbox, chromedp.WindowSize(1280, 900), chromedp.WSURLReadTimeout(startTime))
	allocated, stop := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(stop)
	ctx, end := chromedp.NewContext(allocated, chromedp.WithErrorf(func(string, ...any) {})) // messages of newer browsers are no errors
	t.Cleanup(end)
	s := &screen{Context: ctx}
	chromedp.ListenTarget(ctx, func(event any) {
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			s.complain(e.ExceptionDetails.Error())
		case *log.EventEntryAdded:
			if e.Entry.Level == log.LevelError {
				s.complain(e.Entry.Text + " " + e.Entry.URL)
			}
		}
	})
	if err := chromedp.Run(ctx); err != nil { // the browser lives as long as the context of this call
		t.Fatalf("starting chromium: %v", err)
	}
	s.do(t, chromedp.Navigate("http://"+r.adminAddress()))
	return s
}

func (s *screen) complain(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.errors = append(s.errors, text)
}

// complaints returns the errors of the console.
func (s *screen) complaints() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.errors
}

func (s *screen) do(t *testing.T, actions ...chromedp.Action) {
	t.Helper()
	ctx, cancel := context.WithTimeout(s, 2*startTime)
	defer cancel()
	if err := chromedp.Run(ctx, actions...); err != nil {
		var text string
		_ = chromedp.Run(s, chromedp.Evaluate("document.body.innerText", &text)) // for people, if it can be had
		t.Fatalf("in the browser: %v\n%s", err, text)
	}
}

// afresh looks an element up again if the page has replaced it between finding and
// using it. The browser says so before any click or key is sent.
func afresh(action chromedp.Action) chromedp.ActionFunc {
	return func(ctx context.Context) error {
		for {
			if err := action.Do(ctx); err == nil || !strings.Contains(err.Error(), "Could not find node with given id") {
				return err
			}
		}
	}
}

// shows waits until a part of the page has a text.
func (s *screen) shows(t *testing.T, part, text string) {
	t.Helper()
	wanted, _ := json.Marshal(text) // a string has always a JSON form
	s.do(t, chromedp.Poll(fmt.Sprintf("document.querySelector(%q)?.innerText.includes(%s)", part, wanted), nil, chromedp.WithPollingInterval(50*time.Millisecond), chromedp.WithPollingTimeout(0)))
}

// click clicks an element with the mouse. The page may move between aiming and
// clicking: a click that lands elsewhere is kept from it, and the mouse aims again.
func (s *screen) click(t *testing.T, xpath string) {
	t.Helper()
	watch := fmt.Sprintf(`window.hit = false; window.aim = new AbortController();
		addEventListener("click", (e) => {
			hit = !!document.evaluate(%q, document).iterateNext()?.contains(e.target);
			if (!hit) { e.preventDefault(); e.stopPropagation(); }
		}, {capture: true, signal: aim.signal})`, xpath)
	s.do(t, chromedp.Evaluate(watch, nil), chromedp.ActionFunc(func(ctx context.Context) (err error) {
		for hit := false; !hit && err == nil; {
			err = chromedp.Run(ctx, afresh(chromedp.Click(xpath, chromedp.BySearch, chromedp.NodeVisible)), chromedp.Evaluate("hit", &hit))
		}
		return err
	}), chromedp.Evaluate("aim.abort()", nil))
}

// press presses a button by what it says.
func (s *screen) press(t *testing.T, name string) {
	t.Helper()
	s.click(t, fmt.Sprintf(`//button[normalize-space()=%[1]q or @aria-label=%[1]q]`, name))
}

// order gives the reason of the dialog that is open, waits until all nodes have
// the change, and closes it.
func (s *screen) order(t *testing.T, reason string) {
	t.Helper()
	s.shows(t, "#order .preview", "Checks and changed answers") // beside the forecast
	s.confirm(t, reason)
}

func (s *screen) confirm(t *testing.T, reason string) {
	t.Helper()
	s.do(t, afresh(chromedp.SendKeys("#reason", reason+"\r", chromedp.ByQuery)))
	s.shows(t, "#order", "Applied at 3 of 3 nodes")
	s.press(t, "Close")
}

func (s *screen) open(t *testing.T, view string) {
	t.Helper()
	s.click(t, `//nav/a[@href="#`+view+`"]`)
	s.do(t, chromedp.WaitVisible(`nav a[href="#`+view+`"][aria-current]`, chromedp.ByQuery))
}

// accessible checks what is shown with axe.
func (s *screen) accessible(t *testing.T, checker, view string) {
	t.Helper()
	var found []string
	s.do(t, chromedp.Evaluate("if (!window.axe) {"+checker+"}; 0", nil), chromedp.Evaluate(`axe.run().then((r) => r.violations
		.filter((v) => ["serious", "critical"].includes(v.impact))
		.flatMap((v) => v.nodes.map((n) => v.id + " " + n.html + " " + n.failureSummary)))`, &found, func(p *runtime.EvaluateParams) *runtime.EvaluateParams {
		return p.WithAwaitPromise(true)
	}))
	if len(found) > 0 {
		t.Errorf("view %s: %s", view, strings.Join(found, "\n"))
	}
}

// fetchAxe gets the checker with npm.
func fetchAxe(t *testing.T) string {
	t.Helper()
	need(t, "npm", "tar")
	dir := t.TempDir()
	run(t, "npm", "pack", "--silent", "--pack-destination", dir, axe)
	archives, err := filepath.Glob(filepath.Join(dir, "*.tgz"))
	if err != nil || len(archives) != 1 {
		t.Fatalf("npm left %v, %v, want one archive", archives, err)
	}
	run(t, "tar", "-xzf", archives[0], "-C", dir, "package/axe.min.js")
	text, err := os.ReadFile(filepath.Join(dir, "package/axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestDashboard: an operator disables a location, runs a drill, sees a node
// stop, and is told when the page's own node is cut off from the others, and when it
// is gone. Texts stay texts.
func TestDashboard(t *testing.T) {
	t.Parallel()
	need(t, "chromium")
	c := newCluster(t, clusterOptions{ttl: 1})
	of := c.regions[2]
	for _, r := range c.regions {
		for _, name := range []string{"node.yaml", "service.yaml"} {
			write(t, r.dir, name, strings.NewReplacer(
				"name: "+of.display, "name: "+hostilePlace+", latitude: 35.7, longitude: 139.8", "location: "+of.display, "location: "+hostilePlace,
				"admin: {socket: admin.sock}", fmt.Sprintf("admin: {listen: %q, socket: admin.sock}", r.adminAddress()),
			).Replace(read(t, r.path(name))))
		}
	}
	of.id, of.display = locationID("Japan i East i"), hostilePlace
	for _, r := range c.regions {
		r.start(t)
	}
	for _, r := range c.regions {
		r.ready(t)
	}
	c.well(t)
	samples := strings.Repeat("193.99.144.80,"+of.id+",240\n", 6)
	if _, err := c.regions[0].api.AddSamples(t.Context(), "samples.csv", []byte(samples), api.Terms{}); err != nil {
		t.Fatal(err)
	}
	s := newScreen(t, c.regions[0])
	s.shows(t, "main", hostilePlace)
	s.showsLatency(t)

	s.press(t, "Disable "+hostilePlace)
	s.order(t, hostileReason)
	s.shows(t, "main", hostileReason)
	s.press(t, "Enable "+hostilePlace)
	s.order(t, "back")
	s.shows(t, "#verdict", "All is well")

	s.open(t, "drills")
	s.press(t, "Start a drill")
	s.shows(t, "#order .preview", "Where the plan has no unitCapacity")
	s.order(t, "rehearsal")
	s.shows(t, "main", "ends in")
	s.open(t, "now")
	s.press(t, "Stop the drill")
	s.confirm(t, "seen enough")
	s.open(t, "drills")
	s.shows(t, "main", "aborted")

	s.look(t)
	if found := s.complaints(); len(found) > 0 {
		t.Errorf("the console has %q, want nothing", found)
	}

	s.open(t, "now")
	c.regions[0].signal(t, syscall.SIGSTOP)
	s.shows(t, "#notice", "does not answer")
	s.shows(t, "#verdict", "All was well at")
	c.regions[0].signal(t, syscall.SIGCONT)
	s.shows(t, "#verdict", "All is well")
	of.kill()
	s.shows(t, "#verdict", "problem")
	s.shows(t, "main", "consequence") // of the lost location: its node cannot be reached, among others
	c.regions[1].kill()
	s.shows(t, "#notice", "is cut off from most locations") // after half a minute
	c.regions[0].kill()
	s.shows(t, "#notice", "does not answer")
	s.do(t, chromedp.WaitVisible("body.old", chromedp.ByQuery))
}

// showsLatency checks that the map tells measured Germany from estimated France, and
// that a table has the same details.
func (s *screen) showsLatency(t *testing.T) {
	t.Helper()
	s.shows(t, "#s-latency-by-country-section table", "Germany")
	s.shows(t, "#latency-legend", "estimated")
	for country, pattern := range map[string]string{
		"Germany": `^level4 Germany: 2\d\d ms, measured \(6 samples\), mainly to ` + hostilePlace + `$`,
		"France":  `^url\(#hatch\d\) France: about \d+ ms, estimated, to West Europe$`,
	} {
		var got string
		s.do(t, chromedp.Evaluate(fmt.Sprintf(`[...document.querySelectorAll(".countries > path")].filter((p) => p.textContent.startsWith(%q))
			.map((p) => (p.getAttribute("class") ?? p.getAttribute("fill")) + " " + p.textContent).join()`, country), &got))
		if !regexp.MustCompile(pattern).MatchString(got) {
			t.Errorf("%s on the map: got %q, want %s", country, got, pattern)
		}
	}
}

// look checks every view for people who use it by keyboard or ear, and that no
// text became an element.
func (s *screen) look(t *testing.T) {
	t.Helper()
	checker := fetchAxe(t)
	s.do(t, chromedp.Evaluate(`location.hash = "why?name=contoso&client=193.99.144.80"`, nil))
	s.shows(t, "main", "Candidates of contoso")
	s.accessible(t, checker, "why")
	for _, view := range []string{"backends", "drills", "now"} {
		s.open(t, view)
		s.accessible(t, checker, view)
	}
	var elements int
	var title string
	s.do(t, chromedp.Evaluate(`document.querySelectorAll("main i, main img, dialog img").length`, &elements), chromedp.Title(&title))
	if elements > 0 || title == "run" {
		t.Errorf("got %d elements made of texts, and title %q", elements, title)
	}
}
