//go:build linux

package access

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// smallServices is the number of services that each have an incident of their own. Each location has three of
// them, because more would form one incident.
const smallServices = 24

// startTruthCluster starts a cluster in which the profile "direct" checks the addresses of the gateways, as the
// demo's profile "multivalue" does. Those checks fail while a gateway is out of service.
// It also returns the server of each small service.
func startTruthCluster(t *testing.T) (c *harness.Cluster, servers []net.Listener) {
	t.Helper()
	c = harness.NewCluster(t, harness.ClusterOptions{TTL: 1, Allow: "127.0.0.0/8"})
	var sites, profiles strings.Builder
	fmt.Fprintf(&profiles, "  - name: direct\n    trafficRoutingMethod: MultiValue\n    ttl: 1\n"+
		"    monitorConfig: {protocol: HTTP, port: %d, path: /status, intervalInSeconds: 1, timeoutInSeconds: 1, "+
		"toleratedNumberOfFailures: 2, holdDown: 1s}\n    endpoints:\n", harness.HTTPPort)
	for _, r := range c.Regions {
		fmt.Fprintf(&profiles, "      - {name: %s, target: %s, location: %[1]s}\n", r.ID, r.Address)
	}
	for i := range smallServices {
		if i%3 == 0 {
			fmt.Fprintf(&sites, "  - {name: site%d, latitude: %d, longitude: 20}\n", i/3, 2*i)
		}
		servers = append(servers, acceptAll(t, serverAddress(c, i)))
		fmt.Fprintf(&profiles, "  - {name: s%d, trafficRoutingMethod: Priority, ttl: 1, monitorConfig: {protocol: TCP, "+
			"port: %d, intervalInSeconds: 2, timeoutInSeconds: 2, toleratedNumberOfFailures: 1}, endpoints: ["+
			"{name: main, target: %s, location: site%d}, {name: spare, target: %s, location: site%[4]d}]}\n",
			i, harness.HTTPPort, serverAddress(c, i), i/3, c.Regions[0].Address)
	}
	document := strings.Replace(c.Service(), "\nprofiles:", sites.String()+"profiles:", 1) + profiles.String()
	for _, r := range c.Regions {
		listen := fmt.Sprintf("admin: {listen: %q, auth: auto, ", r.AdminAddress())
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(c.NodeFile(r), "admin: {", listen, 1))
		hosttest.Write(t, r.Dir, "service.yaml", document)
	}
	c.Start(t)
	return c, servers
}

func serverAddress(c *harness.Cluster, service int) netip.Addr {
	address := c.Regions[0].Address.As4()
	address[3] = byte(100 + service)
	return netip.AddrFrom4(address)
}

// awaitTargetsDown waits until a number of targets are down, and all others are up.
func awaitTargetsDown(t *testing.T, r *harness.Region, down int) {
	t.Helper()
	hosttest.Eventually(t, 4*harness.StartTime, fmt.Sprint(down, " targets being down"), func() (bool, string) {
		s, err := r.API.Status(t.Context())
		return err == nil && s.Targets.Bad == down && s.Targets.Good == s.Targets.Total-down, fmt.Sprint(s.Targets, err)
	})
}

// TestDashboardTellsTheTruth checks that planned work is shown, but not as a failure, and that the newest of
// many incidents are listed.
func TestDashboardTellsTheTruth(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "chromium")
	c, servers := startTruthCluster(t)
	r := c.Regions[0]
	awaitTargetsDown(t, r, 0)
	s := newBrowserTab(t, r)
	s.shows(t, "#headline.good", "No problems")
	s.checkPlannedWork(t, c)
	s.checkDisabledService(t, r)
	s.checkManyIncidents(t, c, servers)
	if found := s.consoleErrors(); len(found) > 0 {
		t.Errorf("the console has %q, want nothing", found)
	}
}

// checkPlannedWork disables one region and drains another.
func (s *browserTab) checkPlannedWork(t *testing.T, c *harness.Cluster) {
	t.Helper()
	r, since := c.Regions[0], time.Now()
	s.do(t, script(`window.alarms = new Set();
		new MutationObserver(() => document.querySelectorAll("#summary .bad").forEach((e) => alarms.add(e.textContent)))
			.observe(document.querySelector("#summary"), { subtree: true, childList: true, attributes: true }); 0`))
	reason := strings.Repeat("kernel update, ", 25) + "end of the reason"
	r.Command(t, "location", "disable", "westeurope", "--for", "1h", "--reason", reason)
	s.shows(t, "#problems", "direct/westeurope is down")
	s.shows(t, "#headline.warn", "1 location disabled")
	s.shows(t, "#overrides", "location West Europe is disabled by local user")
	if got := s.evaluate(t, `return document.querySelector("#problems").innerText`); strings.Contains(got, "end of the reason") {
		t.Errorf("the long reason is not shortened: %s", got)
	}
	s.click(t, `//ul[@id="overrides"]//summary`)
	s.shows(t, "#overrides", "end of the reason")
	r.MustSetDisabled(t, "westeurope", false)
	s.shows(t, "#headline.good", "No problems")

	id := r.StartDrill(t, api.DrillOrder{Location: "japaneast", For: "10m", Force: true})
	s.shows(t, "#problems", "direct/japaneast is down")
	s.shows(t, "#headline.warn", "1 drill running")
	r.Command(t, "drill", "abort", id)
	s.shows(t, "#headline.good", "No problems")
	s.waitFor(t, `!document.querySelector("#problems").innerText.includes("is down")`)
	if got := s.evaluate(t, "return [...alarms]"); got != "" {
		t.Errorf("the header was red during planned work: %s", got)
	}
	s.visit(t, "history?since="+since.UTC().Format(time.RFC3339Nano))
	s.shows(t, "#s-timeline-section", "as expected during planned work")
	s.shows(t, "#s-incidents-section", "Full report")
	// There may be other incidents, because those from the start of the cluster can reach into the period.
	got := s.evaluate(t, `return document.querySelector("#s-incidents-section").textContent`)
	if strings.Contains(got, "planned work") {
		t.Errorf("planned work caused an incident: %s", got)
	}
}

func (s *browserTab) checkDisabledService(t *testing.T, r *harness.Region) {
	t.Helper()
	s.open(t, "overview")
	r.Command(t, "profile", "disable", "s0", "--for", "1h", "--reason", "retired")
	s.shows(t, "#headline.warn", "1 service disabled")
	s.shows(t, "#summary .warn", "1 service disabled")
	s.waitFor(t, `/profile s0 is disabled by .+ \(retired\) since .+ until .*\d\d:\d\d:\d\d,/
		.test(document.querySelector("#overrides").innerText)`)
	harness.ExitsWith(t, 0, "(retired) since", r.Server(), "status")
	r.Command(t, "profile", "enable", "s0")
	s.shows(t, "#headline.good", "No problems")
}

// checkManyIncidents stops the servers of the small services. The last one fails after the others have recovered.
func (s *browserTab) checkManyIncidents(t *testing.T, c *harness.Cluster, servers []net.Listener) {
	t.Helper()
	r, since, last := c.Regions[0], time.Now(), len(servers)-1
	for _, l := range servers[:last] {
		_ = l.Close()
	}
	awaitTargetsDown(t, r, last)
	for i := range last {
		acceptAll(t, serverAddress(c, i))
	}
	awaitTargetsDown(t, r, 0)
	_ = servers[last].Close()
	s.shows(t, "#headline.bad", "1 problem")
	s.shows(t, "#problems", "Clients are now sent to site7")
	s.visit(t, "history?since="+since.UTC().Format(time.RFC3339Nano))
	s.shows(t, "#s-incidents-section tbody tr", fmt.Sprintf("s%d/main is down", last))
	s.screenshots(t, "many-incidents")
	s.click(t, `//a[.="Show earlier incidents"]`)
	s.waitFor(t, `/main is down/.test(document.querySelector("#s-incidents-section").innerText) &&
		!/s23|Show earlier/.test(document.querySelector("#s-incidents-section").innerText)`)
	s.waitFor(t, `document.querySelector("#s-incidents-section a[href^='#trace']")?.href.includes("client=")`)
	s.click(t, `(//a[.="during the incident"])[1]`)
	s.shows(t, "#s-name-servers-section", "100%")
}
