//go:build linux

package access

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// grantedTeam creates a token for the profile pay that may add the addresses.
func grantedTeam(t *testing.T, r *harness.Region, addresses ...string) harness.TeamCLI {
	t.Helper()
	args := []string{"token", "create", "granted", "--role", "admin", "--profile", "pay"}
	for _, a := range addresses {
		args = append(args, "--allow-address", a)
	}
	return harness.TeamCLI{T: t, At: r, Token: regexp.MustCompile(`mrd_\w+`).FindString(r.Command(t, args...))}
}

// startKeyEcho returns the URL of a backend that responds with its name and the header Key.
func startKeyEcho(t *testing.T, name string) string {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, name+":"+r.Header.Get("Key")) }))
	t.Cleanup(app.Close)
	return app.URL
}

func expectPayResponse(t *testing.T, r *harness.Region, want string) {
	t.Helper()
	req := adminRequest(t, r, "", "GET", "/", "")
	req.Host, req.URL.Host = "pay.gtm.test", fmt.Sprintf("%s:%d", r.Address, harness.HTTPPort)
	if status, body := exchangeAdmin(t, req); body != want {
		t.Errorf("got %d %q, want %q", status, body, want)
	}
}

func TestTeamNeedsGrantForAddress(t *testing.T) {
	harness.Parallel(t)
	c, token := startTeams(t)
	r := c.Regions[1]
	own, foreign := startKeyEcho(t, "own"), startKeyEcho(t, "foreign")
	r.Command(t, "backend", "set", "shop-app", "url="+foreign)
	r.Command(t, "profile", "create", "pay-alias", "trafficRoutingMethod=Priority", "endpoints=[{name: a, target: 127.0.0.1, alwaysServe: Enabled}]")
	harness.TeamCLI{T: t, At: r, Token: token}.Cannot("backend set pay-app url="+own,
		"--allow-address "+strings.TrimPrefix(own, "http://"))

	team := grantedTeam(t, r, "127.0.0.0/8", "*.gtm.test")
	team.Can("backend set pay-app url="+own, "")
	team.Cannot("backend set pay-app url="+foreign, "cannot use the address")
	team.Cannot("backend set pay-app url="+strings.Replace(foreign, "127.0.0.1", "pay-alias.gtm.test", 1), "--allow-address pay-alias.gtm.test:")
	expectPayResponse(t, r, "own:")
	harness.TeamCLI{T: t, At: r, Token: token}.Can("backend create pay-v2 url="+own+"/v2", "")

	root := harness.TeamCLI{T: t, At: c.Regions[0], Token: r.NewToken(t, "root", "admin")}
	root.Can("token list", "127.0.0.0/8 *.gtm.test")
	root.Cannot("token create bad --allow-address 127.0.0.1", "add --profile")
	root.Cannot("token create bad --profile pay --allow-address *", "must be an IP address")
}

func TestTeamCannotReadGlobalSecret(t *testing.T) {
	harness.Parallel(t)
	c, _ := startTeams(t)
	r := c.Regions[1]
	team, app := grantedTeam(t, r, "127.0.0.1"), startKeyEcho(t, "own")
	hosttest.Write(t, r.Dir, "key", strings.Repeat("hush", 16),
		"next.yaml", c.Service()+"namedValues: [{name: shared, secret: shared}]\npolicies: {file: global.xml}\n",
		"read.xml", `<inbound><base /><return-response><set-body>@(context.Request.Headers.GetValueOrDefault("Key", "none"))</set-body></return-response></inbound>`)
	r.Command(t, "secret", "set", "shared", "--file", r.Path("key"))
	setGlobalPolicy := func(xml string) {
		hosttest.Write(t, r.Dir, "global.xml", xml)
		r.Command(t, "plan", "apply", r.Path("next.yaml"), "--reason", "test")
	}
	const upload = "api set pay policies.file=read.xml --upload read.xml=@read.xml"

	setGlobalPolicy(`<set-header name="Key"><value>{{shared}}</value></set-header>`)
	team.Cannot(upload, "move the credential")
	team.Cannot("backend set pay-app url="+app, "move the credential")
	team.Can("profile set pay ttl=1", "")
	expectPayResponse(t, r, "")

	setGlobalPolicy(`<choose><when condition="@(context.Request.Method == "POST")"><validate-jwt header-name="Authorization">
<issuer-signing-keys><key>{{shared}}</key></issuer-signing-keys></validate-jwt></when></choose>`)
	team.Can("backend set pay-app url="+app, "")
	expectPayResponse(t, r, "own:")
	team.Can(upload, "")
	expectPayResponse(t, r, "none")
}
