//go:build linux

package access

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const manyServices = 200

// servicesCluster has three regions without gateways, and many services with an endpoint in each. In each
// region, s000 has a server of its own, and the others share a load balancer.
type servicesCluster struct {
	*harness.Cluster
	servers, balancers []net.Listener // by region

	mu     sync.Mutex
	alerts map[string]string // the summaries of all PagerDuty alerts, by deduplication key
}

func startServicesCluster(t *testing.T) *servicesCluster {
	t.Helper()
	c := &servicesCluster{Cluster: harness.NewCluster(t, harness.ClusterOptions{}), alerts: map[string]string{}}
	pager := httptest.NewServer(http.HandlerFunc(c.page))
	t.Cleanup(pager.Close)
	for i, r := range c.Regions {
		address := r.Address.As4()
		address[3] = byte(100 + i)
		c.servers = append(c.servers, acceptAll(t, r.Address))
		c.balancers = append(c.balancers, acceptAll(t, netip.AddrFrom4(address)))
	}
	for _, r := range c.Regions {
		onlyPeer := regexp.MustCompile(`gateway: .*(peer: "[^"]*").*`)
		nodeFile := onlyPeer.ReplaceAllString(c.NodeFile(r), "gateway: {$1, backends: {allow: [127.0.0.0/8]}}")
		hosttest.Write(t, r.Dir, "node.yaml", strings.NewReplacer(
			"admin: {", fmt.Sprintf("admin: {listen: %q, auth: auto, ", r.AdminAddress()),
			"dataDir:", "roles: [dns, probe, admin], dataDir:",
		).Replace(nodeFile))
		hosttest.Write(t, r.Dir, "service.yaml", c.document())
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	hosttest.Write(t, c.Regions[0].Dir, "key", "integration")
	c.Regions[0].Command(t, "secret", "set", "pager", "--file", c.Regions[0].Path("key"))
	const receiver = "notifications: [{name: on-call, type: PagerDuty, url: %q, secret: pager}]\n"
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "service.yaml", c.document()+fmt.Sprintf(receiver, pager.URL))
	}
	c.awaitStatus(t, "all services being up", func(s api.Status) bool {
		receivers, _ := c.Regions[0].API.Notifications(t.Context())
		allUp := s.Nodes.Good == len(c.Regions) && s.Targets.Good == len(c.Regions)*manyServices
		return s.OK && allUp && !s.Plan.Provision && len(receivers.Notifications) == 1
	})
	return c
}

func acceptAll(t *testing.T, address netip.Addr) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", netip.AddrPortFrom(address, harness.HTTPPort).String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_ = conn.Close()
		}
	}()
	return l
}

func (c *servicesCluster) document() string {
	var b strings.Builder
	header, _, _ := strings.Cut(c.Service(), "profiles:")
	b.WriteString(header + "profiles:\n")
	for i := range manyServices {
		fmt.Fprintf(&b, "  - name: s%03d\n    trafficRoutingMethod: Performance\n    ttl: 5\n", i)
		fmt.Fprintf(&b, "    monitorConfig: {protocol: TCP, port: %d, intervalInSeconds: 3, timeoutInSeconds: 2, "+
			"toleratedNumberOfFailures: 1, fastInterval: 500ms}\n    endpoints:\n", harness.HTTPPort)
		for j, r := range c.Regions {
			server := c.balancers[j]
			if i == 0 {
				server = c.servers[j]
			}
			host, _, _ := net.SplitHostPort(server.Addr().String())
			fmt.Fprintf(&b, "      - {name: %s, target: %s, location: %[1]s}\n", r.ID, host)
		}
	}
	return b.String()
}

func (c *servicesCluster) page(w http.ResponseWriter, r *http.Request) {
	var event struct {
		Key     string `json:"dedup_key"`
		Payload *struct{ Summary, Severity string }
	}
	if json.NewDecoder(r.Body).Decode(&event) == nil && event.Payload != nil {
		c.mu.Lock()
		c.alerts[event.Key] = event.Payload.Severity + ": " + event.Payload.Summary
		c.mu.Unlock()
	}
	w.WriteHeader(http.StatusAccepted)
}

func (c *servicesCluster) awaitStatus(t *testing.T, what string, reached func(api.Status) bool) {
	t.Helper()
	hosttest.Eventually(t, 4*harness.StartTime, what, func() (bool, string) {
		s, err := c.Regions[0].API.Status(t.Context())
		var texts []string
		for _, cause := range s.Causes {
			texts = append(texts, cause.Text)
		}
		return err == nil && reached(s), fmt.Sprint(texts, s.Targets, err)
	})
}

// TestIncidentAmongManyServices uses the dashboard as an administrator and as a team, and then causes three
// unrelated failures.
func TestIncidentAmongManyServices(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "chromium")
	c := startServicesCluster(t)
	first := c.Regions[0]
	tokens := map[string]string{
		"s042": first.NewToken(t, "root", "admin"), "s137": first.NewToken(t, "team", "operator", "s137"),
	}
	var admin *browserTab
	for _, service := range []string{"s137", "s042"} {
		admin = newBrowserTab(t, first)
		admin.do(t, chromedp.SendKeys(chromedp.CSS("[name=token]"), tokens[service]+"\r"),
			chromedp.WaitVisible(chromedp.CSS("#problems")))
		admin.shows(t, "#s-locations-section", "Japan East")
		buttons := admin.evaluate(t, `return document.querySelectorAll("#s-locations-section button").length`)
		if isTeam := service == "s137"; isTeam != (buttons == "0") {
			t.Errorf("owner of %s: got %s buttons for whole locations, want none only for the team", service, buttons)
		}
		admin.manageService(t, c, service)
	}

	c.Regions[2].Kill()
	for _, l := range []net.Listener{c.servers[2], c.balancers[2], c.balancers[1], c.servers[0]} {
		_ = l.Close()
	}
	want := []string{
		"japaneast is unreachable since", "in westeurope is down since", "s000 is down in westus2 since",
	}
	c.checkCauses(t, want)
	admin.open(t, "overview")
	for _, text := range []string{
		"Japan East is unreachable since", "in West Europe is down since", "s000 is down in West US 2 since",
		"200 services moved", "partly down",
	} {
		admin.shows(t, "main", text)
	}
	admin.screenshots(t, "incident")
	admin.visit(t, "history?range=15m")
	admin.shows(t, "#s-incidents-section", "The whole location was down (200 services)")
	admin.shows(t, "#s-incidents-section", "was down (199 services)")
	admin.screenshots(t, "history")
}

// checkCauses waits for the causes in the status, and checks the command's output and the alerts.
func (c *servicesCluster) checkCauses(t *testing.T, want []string) {
	t.Helper()
	has := func(texts []string) bool {
		return len(texts) == len(want) && !slices.ContainsFunc(want, func(part string) bool {
			return !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, part) })
		})
	}
	hosttest.Eventually(t, 4*harness.StartTime, "one alert for each cause", func() (bool, string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		var summaries []string
		for _, summary := range c.alerts {
			summaries = append(summaries, summary)
		}
		return has(summaries), strings.Join(summaries, "\n")
	})
	out, _ := hosttest.Attempt(t, "meridian", "status", "--server", c.Regions[0].Server()) // it exits 1
	lines := strings.Split(strings.TrimSpace(out), "\n")
	causes := slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		return !strings.HasPrefix(line, "warning:") && !strings.HasPrefix(line, "critical: japaneast")
	})
	if t.Log(out); len(lines) > 30 || !has(causes) {
		t.Errorf("got %d lines of status, want at most 30, with the causes %q", len(lines), want)
	}
}

// manageService finds a service, disables it in one region, and runs a drill that meets its limit.
func (s *browserTab) manageService(t *testing.T, c *servicesCluster, name string) {
	t.Helper()
	if s.evaluate(t, `return document.querySelectorAll("#find-service").length`) == "1" {
		s.do(t, retryIfStale(chromedp.SendKeys(chromedp.CSS("#find-service"), name[1:])))
	}
	s.waitFor(t, `document.querySelectorAll("#s-services-section tbody tr").length === 1`)
	s.click(t, fmt.Sprintf(`//a[.="%s.gtm.test"]`, name))
	s.press(t, "Disable "+name+" in West Europe")
	s.confirm(t, "migration")
	s.shows(t, "#s-locations-section", "migration")
	for _, service := range []string{name, "s001"} {
		p, err := c.Regions[2].API.Profile(t.Context(), service)
		if err != nil || p.Endpoints[1].Candidate == (service == name) {
			t.Errorf("%s: got %+v, %v; want West Europe withdrawn only for %s", service, p.Endpoints, err, name)
		}
	}
	s.press(t, "Enable "+name+" in West Europe")
	s.confirm(t, "done")

	s.press(t, "Start a drill")
	s.do(t, chromedp.SetValue(chromedp.CSS("#field-for"), "2s"),
		chromedp.SetValue(chromedp.CSS("#field-maxRecoverySeconds"), "10"))
	s.screenshots(t, "drill-form")
	s.confirm(t, "rehearsal")
	s.waitFor(t, `document.querySelector("#s-drills-section .state.good")?.innerText === "met"`)
	s.shows(t, "#s-events-of-the-last-hour-section", "migration")
	s.accessible(t, fetchAxe(t), "service")
	s.checkNotClipped(t, "service")
	s.screenshots(t, "service")
	if found := s.consoleErrors(); len(found) > 0 {
		t.Errorf("owner of %s: the console has %q, want nothing", name, found)
	}
}

// screenshots saves the page at desktop and phone width in the folder that E2E_SCREENSHOTS names, if any.
func (s *browserTab) screenshots(t *testing.T, name string) {
	t.Helper()
	dir := os.Getenv("E2E_SCREENSHOTS")
	if dir == "" {
		return
	}
	for _, width := range []int64{390, 1280} {
		s.do(t, chromedp.EmulateViewport(width, 900))
		s.waitFor(t, `!document.querySelector("main .loading")`)
		png := s.get(t, chromedp.FullScreenshot(100))
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d.png", name, width)), png, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
