//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

// grantedTeam creates a token for the profile pay that may add the addresses.
func (r *region) grantedTeam(t *testing.T, addresses ...string) teamCLI {
	t.Helper()
	args := []string{"token", "create", "granted", "--role", "admin", "--profile", "pay"}
	for _, a := range addresses {
		args = append(args, "--allow-address", a)
	}
	return teamCLI{t, r, regexp.MustCompile(`mrd_\w+`).FindString(r.command(t, args...))}
}

// startKeyEcho returns the URL of a backend that responds with its name and the header Key.
func startKeyEcho(t *testing.T, name string) string {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, name+":"+r.Header.Get("Key")) }))
	t.Cleanup(app.Close)
	return app.URL
}

func (r *region) expectPayResponse(t *testing.T, want string) {
	t.Helper()
	req := r.adminRequest(t, "", "GET", "/", "")
	req.Host, req.URL.Host = "pay.gtm.test", fmt.Sprintf("%s:%d", r.address, httpPort)
	if status, body := exchangeAdmin(t, req); body != want {
		t.Errorf("got %d %q, want %q", status, body, want)
	}
}

func TestTeamNeedsGrantForAddress(t *testing.T) {
	t.Parallel()
	c, token := startTeams(t)
	r := c.regions[1]
	own, foreign := startKeyEcho(t, "own"), startKeyEcho(t, "foreign")
	r.command(t, "backend", "set", "shop-app", "url="+foreign)
	r.command(t, "profile", "create", "pay-alias", "trafficRoutingMethod=Priority", "endpoints=[{name: a, target: 127.0.0.1, alwaysServe: Enabled}]")
	teamCLI{t, r, token}.cannot("backend set pay-app url="+own, "--allow-address "+strings.TrimPrefix(own, "http://"))

	team := r.grantedTeam(t, "127.0.0.0/8", "*.gtm.test")
	team.can("backend set pay-app url="+own, "")
	team.cannot("backend set pay-app url="+foreign, "cannot use the address")
	team.cannot("backend set pay-app url="+strings.Replace(foreign, "127.0.0.1", "pay-alias.gtm.test", 1), "--allow-address pay-alias.gtm.test:")
	r.expectPayResponse(t, "own:")
	teamCLI{t, r, token}.can("backend create pay-v2 url="+own+"/v2", "")

	root := teamCLI{t, c.regions[0], r.newToken(t, "root", "admin")}
	root.can("token list", "127.0.0.0/8 *.gtm.test")
	root.cannot("token create bad --allow-address 127.0.0.1", "add --profile")
	root.cannot("token create bad --profile pay --allow-address *", "must be an IP address")
}

func TestTeamCannotReadGlobalSecret(t *testing.T) {
	t.Parallel()
	c, _ := startTeams(t)
	r := c.regions[1]
	team, app := r.grantedTeam(t, "127.0.0.1"), startKeyEcho(t, "own")
	write(t, r.dir, "key", strings.Repeat("hush", 16),
		"next.yaml", c.service()+"namedValues: [{name: shared, secret: shared}]\npolicies: {file: global.xml}\n",
		"read.xml", `<inbound><base /><return-response><set-body>@(context.Request.Headers.GetValueOrDefault("Key", "none"))</set-body></return-response></inbound>`)
	r.command(t, "secret", "set", "shared", "--file", r.path("key"))
	setGlobalPolicy := func(xml string) {
		write(t, r.dir, "global.xml", xml)
		r.command(t, "plan", "apply", r.path("next.yaml"), "--reason", "test")
	}
	const upload = "api set pay policies.file=read.xml --upload read.xml=@read.xml"

	setGlobalPolicy(`<set-header name="Key"><value>{{shared}}</value></set-header>`)
	team.cannot(upload, "move the credential")
	team.cannot("backend set pay-app url="+app, "move the credential")
	team.can("profile set pay ttl=1", "")
	r.expectPayResponse(t, "")

	setGlobalPolicy(`<choose><when condition="@(context.Request.Method == "POST")"><validate-jwt header-name="Authorization">
<issuer-signing-keys><key>{{shared}}</key></issuer-signing-keys></validate-jwt></when></choose>`)
	team.can("backend set pay-app url="+app, "")
	r.expectPayResponse(t, "own:")
	team.can(upload, "")
	r.expectPayResponse(t, "none")
}
