//go:build linux

package access

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// teamServices has the services of two teams. Everything that belongs to shop has "shop" in
// its name, so that a response can be searched for it.
const teamServices = `
  - name: pay
    trafficRoutingMethod: Priority
    endpoints: [{name: us, location: West US 2}, {name: eu, location: West Europe}]
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: 1, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 0}
    endpoints: [{name: us, location: West US 2}, {name: eu, location: West Europe}, {name: dead, target: %s}]
backends:
  - {name: pay-app, url: "http://%s"}
  - {name: shop-app, url: "http://%s"}
  - {name: shop-pool, type: Pool, pool: {services: [{id: shop-app}]}}
hostnames: [{name: shop.example.com, dns: cname}]
records: shop-info TXT "text"
apis:
  - {name: pay, hosts: [pay.gtm.test], backend: pay-app}
  - {name: shop, hosts: [shop.gtm.test], backend: shop-app}
`

// startTeams starts two nodes, of which the first is the primary, and returns an admin token
// for the profile pay. The nodes' sockets remain unrestricted. sections are added to the service document.
func startTeams(t *testing.T, sections ...string) (c *harness.Cluster, token string) {
	t.Helper()
	first := harness.ReserveAddresses(t)
	c = harness.NewCluster(t, harness.ClusterOptions{
		Regions: 2, First: first, PlanSource: "api", Allow: "127.0.0.0/8", Tolerated: 9,
		Extra: fmt.Sprintf(teamServices, first, harness.StartApp(t, nil),
			harness.StartApp(t, nil)) + strings.Join(sections, ""),
	})
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(c.NodeFile(r), "admin: {",
			fmt.Sprintf("admin: {listen: %q, auth: auto, ", r.AdminAddress()), 1))
	}
	c.Start(t)
	token = c.Regions[0].NewToken(t, "team", "admin", "pay")
	return c, token
}

// TestTeamWorksAtAnyNode does a team's work with the CLI, at a node that is not the primary.
func TestTeamWorksAtAnyNode(t *testing.T) {
	harness.Parallel(t)
	c, token := startTeams(t)
	r := c.Regions[1]
	team := harness.TeamCLI{T: t, At: r, Token: token}
	hosttest.Write(t, r.Dir, "key", "hush")
	r.Command(t, "secret", "set", "shop-key", "--file", r.Path("key"))
	r.Command(t, "endpoint", "disable", "shop/eu")
	r.Event(t, "target_down") // of shop
	team.Can("status", "all is well")
	team.Can("profile show pay", "pay.gtm.test")
	team.Can("resolve pay", c.Regions[0].Address.String())

	team.Can("profile set pay ttl=1", "")
	team.Can("profile get pay", "ttl: 1")
	team.Can("secret set pay-key --file @key", "")
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("Authorization")) }))
	defer app.Close()
	team = grantedTeam(t, r, app.Listener.Addr().String())
	team.Can("backend create pay-v2 url="+app.URL+" credentials.authorization.scheme=Bearer credentials.authorization.secret=pay-key", "")
	team.Can("api set pay backend=pay-v2 --dry-run", "")
	team.Can("api set pay backend=pay-v2", "")
	team.Can("backend delete pay-app --reason replaced", "")
	req := adminRequest(t, r, "", "GET", "/", "")
	req.Host, req.URL.Host = "pay.gtm.test", fmt.Sprintf("%s:%d", r.Address, harness.HTTPPort)
	if status, body := exchangeAdmin(t, req); body != "Bearer hush" {
		t.Errorf("got %d %q, want the new backend to receive the team's secret", status, body)
	}
	team.Cannot("backend set pay-v2 credentials.authorization.secret=shop-key", `cannot use secret "shop-key"`)
	team.Can("backend disable pay-v2", "")
	team.Can("backend enable pay-v2", "")
	team.Can("cache purge --api pay", "")

	team.Can("endpoint disable pay/eu", "")
	team.Can("endpoint enable pay/eu", "")
	team.Can("simulate --disable westus2 --profile pay -o json", `"pay"`)
	team.Can("location disable westus2 --profile pay --dry-run -o json", "forecast")
	team.Can("location disable westus2 --profile pay", "")
	team.Can("resolve pay", r.Address.String())
	team.Can("status", "disabled")
	team.Can("location enable westus2 --profile pay", "")
	team.Can("steering stop pay", "")
	team.Can("status", "meridian steering resume pay")
	team.Can("events", "steering of profile pay was stopped")
	team.Can("steering resume pay", "")
	team.Can("drill start westus2 --profile pay --for 5m", "")
	team.Can("status", "drill is running")
	r.Command(t, "freeze", "--for", "5m", "--reason", "a problem of shop")
	team.Can("steering stop pay", "")
	team.Can("drill abort", "")
	team.Can("drill report", "steering of profile pay was stopped")
	if got := r.Command(t, "drill", "report"); !strings.Contains(got, "a problem of shop") {
		t.Errorf("got\n%s\nwant the freeze in an operator's report", got)
	}
	team.Can("steering resume pay", "")
	r.Command(t, "freeze", "--off")
	team.Can("drill report", "pay")
	team.Can("drill report --format json", "pay")
	team.Can("events", "drill_started")

	operator := harness.TeamCLI{T: t, At: r, Token: regexp.MustCompile(`mrd_\w+`).FindString(
		r.Command(t, "token", "create", "oncall", "--role", "operator", "--profile", "PAY.gtm.test"))}
	operator.Can("endpoint disable pay/eu", "")
	operator.Cannot("profile set pay ttl=2", "requires the role admin")
	harness.TeamCLI{T: t, At: r, Token: r.NewToken(t, "root", "admin")}.Cannot("token create empty --profile=",
		"at least one profile")
}

func TestEventStreamEndsWithItsToken(t *testing.T) {
	harness.Parallel(t)
	c, _ := startTeams(t)
	r := c.Regions[0]
	req := adminRequest(t, r, r.NewToken(t, "watcher", "viewer", "pay"), "GET", "/v1/events", "")
	req.Header.Set("Accept", "text/event-stream")
	resp, err := (&http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	r.Command(t, "token", "delete", "watcher")
	r.Command(t, "endpoint", "disable", "pay/eu", "--reason", "unseen")
	if events, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK || strings.Contains(string(events), "unseen") {
		t.Errorf("got status %d, error %v and %s, want the stream to end before the next event", resp.StatusCode, err, events)
	}
}
