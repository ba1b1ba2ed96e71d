//go:build linux

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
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
func startTeams(t *testing.T, sections ...string) (c *cluster, token string) {
	t.Helper()
	first := reserveAddresses(t)
	c = newCluster(t, clusterOptions{
		regions: 2, first: first, planSource: "api", allow: "127.0.0.0/8", tolerated: 9,
		extra: fmt.Sprintf(teamServices, first, startApp(t, nil), startApp(t, nil)) + strings.Join(sections, ""),
	})
	for _, r := range c.regions {
		write(t, r.dir, "node.yaml", strings.Replace(c.nodeFile(r), "admin: {", fmt.Sprintf("admin: {listen: %q, ", r.adminAddress()), 1))
	}
	c.start(t)
	token = c.regions[0].newToken(t, "team", "admin", "pay")
	return c, token
}

func (r *region) newToken(t *testing.T, name, role string, profiles ...string) string {
	t.Helper()
	made, err := r.api.AddToken(t.Context(), api.TokenOrder{Name: name, Role: role, Profiles: profiles}, api.ChangeOptions{Wait: api.WaitAll})
	if err != nil {
		t.Fatal(err)
	}
	return made.Clear
}

// teamCLI runs commands at a node with a token. "@" in a command stands for the node's directory.
type teamCLI struct {
	t     *testing.T
	at    *region
	token string
}

func (c teamCLI) expect(succeeds bool, command, want string) {
	c.t.Helper()
	writePrivate(c.t, c.at.path("token"), c.token)
	line := "meridian --server http://" + c.at.adminAddress() + " --token-file @token " + command
	out, err := hosttest.Attempt(c.t, strings.Fields(strings.ReplaceAll(line, "@", c.at.dir+"/"))...)
	if (err == nil) != succeeds || !strings.Contains(out, want) || strings.Contains(out, "shop") && !strings.Contains(want, "shop") {
		c.t.Errorf("%s: got error %v and\n%s\nwant success = %v, %q, and nothing else about shop", command, err, out, succeeds, want)
	}
}

func (c teamCLI) can(command, want string)    { c.t.Helper(); c.expect(true, command, want) }
func (c teamCLI) cannot(command, want string) { c.t.Helper(); c.expect(false, command, want) }

// TestTeamWorksAtAnyNode does a team's work with the CLI, at a node that is not the primary.
func TestTeamWorksAtAnyNode(t *testing.T) {
	t.Parallel()
	c, token := startTeams(t)
	r := c.regions[1]
	team := teamCLI{t, r, token}
	write(t, r.dir, "key", "hush")
	r.command(t, "secret", "set", "shop-key", "--file", r.path("key"))
	r.command(t, "endpoint", "disable", "shop/eu")
	r.event(t, "target_down") // of shop
	team.can("status", "all is well")
	team.can("profile show pay", "pay.gtm.test")
	team.can("resolve pay", c.regions[0].address.String())

	team.can("profile set pay ttl=1", "")
	team.can("profile get pay", "ttl: 1")
	team.can("secret set pay-key --file @key", "")
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("Authorization")) }))
	defer app.Close()
	team = r.grantedTeam(t, app.Listener.Addr().String())
	team.can("backend create pay-v2 url="+app.URL+" credentials.authorization.scheme=Bearer credentials.authorization.secret=pay-key", "")
	team.can("api set pay backend=pay-v2 --dry-run", "")
	team.can("api set pay backend=pay-v2", "")
	team.can("backend delete pay-app --reason replaced", "")
	req := r.adminRequest(t, "", "GET", "/", "")
	req.Host, req.URL.Host = "pay.gtm.test", fmt.Sprintf("%s:%d", r.address, httpPort)
	if status, body := exchangeAdmin(t, req); body != "Bearer hush" {
		t.Errorf("got %d %q, want the new backend to receive the team's secret", status, body)
	}
	team.cannot("backend set pay-v2 credentials.authorization.secret=shop-key", `cannot use secret "shop-key"`)
	team.can("backend disable pay-v2", "")
	team.can("backend enable pay-v2", "")
	team.can("cache purge --api pay", "")

	team.can("endpoint disable pay/eu", "")
	team.can("endpoint enable pay/eu", "")
	team.can("simulate --disable westus2 --profile pay -o json", `"pay"`)
	team.can("location disable westus2 --profile pay --dry-run -o json", "forecast")
	team.can("location disable westus2 --profile pay", "")
	team.can("resolve pay", r.address.String())
	team.can("status", "disabled")
	team.can("location enable westus2 --profile pay", "")
	team.can("steering stop pay", "")
	team.can("status", "meridian steering resume pay")
	team.can("events", "steering of profile pay was stopped")
	team.can("steering resume pay", "")
	team.can("drill start westus2 --profile pay --for 5m", "")
	team.can("status", "drill is running")
	team.can("drill abort", "")
	team.can("drill report", "pay")
	team.can("drill report --format json", "pay")
	team.can("events", "drill_started")

	operator := teamCLI{t, r, regexp.MustCompile(`mrd_\w+`).FindString(
		r.command(t, "token", "create", "oncall", "--role", "operator", "--profile", "PAY.gtm.test"))}
	operator.can("endpoint disable pay/eu", "")
	operator.cannot("profile set pay ttl=2", "requires the role admin")
	teamCLI{t, r, r.newToken(t, "root", "admin")}.cannot("token create empty --profile=", "at least one profile")
}

// TestLimitedTokenWithEarlierRelease downgrades the primary and upgrades it again.
func TestLimitedTokenWithEarlierRelease(t *testing.T) {
	t.Parallel()
	released := hosttest.Release(t, "..", "884a5190")
	c, token := startTeams(t)
	primary, other := c.regions[0], c.regions[1]
	restart := func(binary string) {
		primary.Kill()
		primary.process = start(t, nil, binary, "serve", "-c", primary.path("node.yaml"))
		primary.ready(t)
		c.settled(t, c.regions...)
	}
	restart(released)
	second := other.newToken(t, "second", "admin", "pay") // makes the earlier release rewrite its state file
	for _, bearer := range []string{token, second, ""} {
		if status, body := exchangeAdmin(t, primary.adminRequest(t, bearer, "GET", "/v1/status", "")); status != http.StatusUnauthorized {
			t.Errorf("earlier release: got %d %s, want 401", status, body)
		}
	}
	if made, err := primary.api.AddToken(t.Context(), api.TokenOrder{Name: "third", Role: "admin", Profiles: []string{"pay"}}, api.ChangeOptions{}); err == nil {
		t.Errorf("the earlier release created %+v", made.Token)
	}
	teamCLI{t, other, token}.cannot("endpoint delete pay/eu --reason retired", "upgrade it first")

	other.Kill() // so that the tokens can only come from the primary's disk
	c.regions = c.regions[:1]
	restart("meridian")
	for _, bearer := range []string{token, second} {
		team := teamCLI{t, primary, bearer}
		team.can("profile list", "pay")
		team.cannot("token list", "is limited to pay")
	}
}

func TestEventStreamEndsWithItsToken(t *testing.T) {
	t.Parallel()
	c, _ := startTeams(t)
	r := c.regions[0]
	req := r.adminRequest(t, r.newToken(t, "watcher", "viewer", "pay"), "GET", "/v1/events", "")
	req.Header.Set("Accept", "text/event-stream")
	resp, err := (&http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	r.command(t, "token", "delete", "watcher")
	r.command(t, "endpoint", "disable", "pay/eu", "--reason", "unseen")
	if events, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK || strings.Contains(string(events), "unseen") {
		t.Errorf("got status %d, error %v and %s, want the stream to end before the next event", resp.StatusCode, err, events)
	}
}
