//go:build linux

package access

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// tracedService is the service document of TestDashboardOverHTTPS. The zone's negative TTL differs from
// the TTL of every profile.
const tracedService = `
name: www
zone: gtm.test
soa: {minimum: 17}
nameServers: [{name: ns1.gtm.test, addresses: [%[1]s]}]
locations: [{name: westus2, primary: true}, {name: westeurope}]
profiles:
  - name: www
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: 8080}
    endpoints: [{name: us, location: westus2}, {name: eu, location: westeurope}]
  - {name: pinned, trafficRoutingMethod: Priority, ttl: 5, endpoints: [{name: us, target: %[1]s, alwaysServe: Enabled}]}
  - {name: retired, trafficRoutingMethod: Priority, ttl: 5, profileStatus: Disabled, endpoints: [{name: us, location: westus2}]}
  - name: several
    trafficRoutingMethod: MultiValue
    maxReturn: 1
    endpoints:
      - {name: a, target: 192.0.2.1, alwaysServe: Enabled}
      - {name: b, target: 192.0.2.2, alwaysServe: Enabled}
      - {name: c, target: 192.0.2.3, alwaysServe: Enabled}
  - name: office
    trafficRoutingMethod: Subnet
    endpoints:
      - {name: inside, target: 192.0.2.1, alwaysServe: Enabled, subnets: [{first: 193.99.144.0, scope: 24}]}
      - {name: outside, target: 192.0.2.2, alwaysServe: Enabled}
apis: [{name: orders, hosts: [www.gtm.test], path: /orders, serviceUrl: "%[2]s", policies: {file: orders.xml}}]
`

const tracedPolicies = `<policies><inbound><choose>
<when condition="@(context.Request.Method == "DELETE" && context.Request.Headers.GetValueOrDefault("X-Key", "") == "hush: 1")">
<return-response><set-status code="418"/></return-response>
</when></choose></inbound></policies>`

// httpsCluster is two nodes with the files of `meridian init --dashboard https`.
type httpsCluster struct {
	userCLI
	us, eu *ssoNode
}

func startHTTPSCluster(t *testing.T) *httpsCluster {
	t.Helper()
	dir, app, first := hosttest.Folder(t), "http://"+harness.StartApp(t, nil), harness.ReserveAddresses(t)
	command := []string{"meridian", "init", dir, "--local", "--zone=gtm.test", "--dashboard=https"}
	address := first
	add := func(location string) *ssoNode {
		command = append(command, "--node", location+"="+address.String(), "--backend", location+"="+app)
		path, host := dir+"/"+location+"-1", net.JoinHostPort(address.String(), fmt.Sprint(harness.AdminPort))
		address = address.Next()
		return &ssoNode{file: path + ".yaml", socket: "unix://" + path + ".sock", dashboard: "https://" + host}
	}
	c := &httpsCluster{userCLI: newUserCLI(t), us: add("westus2"), eu: add("westeurope")}
	hosttest.Run(t, command...)
	hosttest.Write(t, dir, "service.yaml", fmt.Sprintf(tracedService, first, app), "orders.xml", tracedPolicies)
	c.us.start(t)
	c.eu.start(t)
	for _, n := range []*ssoNode{c.us, c.eu} {
		c.awaits(n.socket, "cluster --query length(members[?state=='alive'])", "2")
		c.awaits(n.socket, "status --ready", "")
	}
	return c
}

func (c *httpsCluster) newToken(args string) string {
	return regexp.MustCompile(`mrd_\w+`).FindString(c.can(c.us.socket, "token create --wait all "+args))
}

// logIn submits the login form, and waits for a page with a text.
func (s *browserTab) logIn(t *testing.T, token, want string) {
	t.Helper()
	s.arrives(t, "To get a token")
	s.leave(t, "const [form] = document.forms; form.token.value = %q; form.requestSubmit()", token)
	s.arrives(t, want)
}

// newTab opens another tab of the same browser.
func (s *browserTab) newTab(t *testing.T, url string) *browserTab {
	t.Helper()
	ctx, end := chromedp.NewContext(s.Context)
	t.Cleanup(end)
	if err := chromedp.Listen(ctx, func(any) {}); err != nil { // the tab lives as long as the context of its first call
		t.Fatal(err)
	}
	tab := &browserTab{Context: ctx}
	tab.do(t, chromedp.Navigate(url))
	return tab
}

// TestDashboardOverHTTPS logs in with several kinds of tokens, and uses the views Trace and Audit.
func TestDashboardOverHTTPS(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "chromium")
	c := startHTTPSCluster(t)
	s := startBrowser(t, chromedp.IgnoreCertErrors)
	c.checkLogins(t, s)
	c.checkTracedAnswers(t, s)
	c.checkTracedRequests(t, s)
	c.checkAuditView(t, s)
	c.checkRestrictedTokens(t, s)
}

// checkLogins logs in from two tabs, and again after the token has been deleted.
func (c *httpsCluster) checkLogins(t *testing.T, s *browserTab) {
	first, second := c.newToken("first --role viewer"), c.newToken("oncall --role operator")
	s.do(t, chromedp.Navigate(c.us.dashboard+"/#profiles"))
	other := s.newTab(t, c.us.dashboard+"/#apis")
	s.logIn(t, "  "+first+" ", "token:first (viewer)")
	other.logIn(t, first, "token:first (viewer)")
	other.arrives(t, "/#apis\n")

	s.do(t, devTools(page.BringToFront, cdp.Empty{}))
	s.arrives(t, "/#profiles\n")
	c.can(c.us.socket, "token delete first")
	s.follow(t, "Log in again", "#notice a")
	s.logIn(t, second, "token:oncall (operator)")
	s.arrives(t, "/#profiles\n")
	other.arrives(t, "token:oncall (operator)")
	other.do(t, chromedp.Navigate("about:blank"))
}

func (c *httpsCluster) checkTracedAnswers(t *testing.T, s *browserTab) {
	const section, client = "#s-dns-answer-section", "193.99.144.80"
	s.visit(t, "trace?name=retired&client="+client)
	s.shows(t, section, "The profile is disabled")
	s.shows(t, section, "17 seconds (negative TTL)")
	s.screenshots(t, "trace-disabled")
	c.can(c.us.socket, "resolve retired --explain", "ttl 17", "(negative TTL 17), because the profile is disabled")

	s.visit(t, "trace?name=office&resolver=192.0.2.53&client="+client)
	s.shows(t, section, "192.0.2.2, based on the resolver's address 192.0.2.53")
	c.can(c.us.socket, "resolve office --explain --resolver 192.0.2.53 --client "+client, "it gets 192.0.2.2")

	s.visit(t, "trace?name=several&client="+client)
	s.shows(t, section, "The client subnet makes no difference")
	for range 10 {
		if got := c.can(c.us.socket, "resolve several --explain --client "+client); strings.Contains(got, "no client subnet") {
			t.Fatalf("rotation is blamed on the client subnet:\n%s", got)
		}
	}
}

func (c *httpsCluster) checkTracedRequests(t *testing.T, s *browserTab) {
	const section = "#s-http-request-section"
	c.awaits(c.us.socket, "resolve www --query endpoints", "westus2")
	s.visit(t, "trace?name=www&client=193.99.144.80&path=/orders")
	s.shows(t, section, "GET https://www.gtm.test/orders")
	s.shows(t, section, "westus2-1 in westus2")
	s.choose(t, "method", "delete")
	s.shows(t, section, "DELETE https://")
	s.do(t, chromedp.SendKeys(chromedp.CSS("#headers"), "Accept: */*\rX-Key"))
	s.waitFor(t, `!document.getElementById("query").checkValidity()`)
	s.do(t, chromedp.SendKeys(chromedp.CSS("#headers"), ": hush: 1"))
	s.press(t, "Trace")
	s.shows(t, section, "A policy responds with 418")
	s.screenshots(t, "trace")
	if url := s.evaluate(t, "return location.href"); strings.Contains(url, "hush") {
		t.Errorf("the URL contains a header: %s", url)
	}

	c.can(c.us.socket, "location disable westus2 --dry-run")
	c.can(c.us.socket, "location disable westus2 --wait all --reason relay")
	s.visit(t, "trace?name=pinned&client=193.99.144.80&path=//www.gtm.test/orders") // pinned still leads to westus2
	s.shows(t, section, "westeurope-1 in westeurope")
	s.waitFor(t, `!document.body.innerText.includes("westeurope-1 in westus2")`)
	s.screenshots(t, "trace-relayed")
}

// checkAuditView runs after the traces and the dry run, which must have left no entries.
func (c *httpsCluster) checkAuditView(t *testing.T, s *browserTab) {
	s.evaluate(t, `for (let i = 0; i < 10; i++) await fetch("/v1/tokens")`)
	if got := c.can(c.us.socket, "audit"); strings.Contains(got, "explainRequest") || strings.Contains(got, "dry run") {
		t.Errorf("the audit log contains previews:\n%s", got)
	}
	s.open(t, "audit")
	s.shows(t, "#s-logs-section", "rejected requests in this period")
	s.shows(t, "#s-entries-section", "skipped")
	s.screenshots(t, "audit-skipped")
	s.choose(t, "caller", "oncall")
	s.choose(t, "operation", "login")
	s.waitFor(t, `document.querySelectorAll("#s-entries-section tbody tr").length === 1`)
	s.shows(t, "#s-entries-section", "token:oncall")
}

// checkRestrictedTokens uses a token that may only set records, and that of a team without APIs.
func (c *httpsCluster) checkRestrictedTokens(t *testing.T, s *browserTab) {
	record, team := c.newToken("acme --role record"), c.newToken("team --role operator --profile pinned")
	s.do(t, chromedp.Navigate(c.us.dashboard+"/login#apis"))
	s.logIn(t, record, "token:acme has the role record, but the dashboard requires the role viewer")
	s.screenshots(t, "login-record")
	s.logIn(t, team, "No API belongs only to the profiles of this token")
	s.visit(t, "trace?name=pinned&client=193.99.144.80")
	s.shows(t, "main", "Endpoints of pinned")
	s.screenshots(t, "trace-team")
	if got := c.can(c.us.socket, "audit --caller team"); strings.Contains(got, "refused") {
		t.Errorf("the dashboard has sent requests that the team may not send:\n%s", got)
	}
}
