//go:build linux

package access

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/certtest"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/porttest"
)

// ssoCluster is three nodes with the files of `meridian init`, and oidc-provider. Each has its own IP
// address, so a browser treats them as different sites.
type ssoCluster struct {
	dir        string
	us, eu, jp *ssoNode // us is the primary
	provider   *harness.OpenIDProvider
	loginPort  string // of the command line's redirect URI
	emergency  string // an admin token
}

type ssoNode struct {
	*hosttest.Process
	file, socket, dashboard string
}

const signInSection = `
access:
  signIn:
    issuer: %s
    clientId: meridian
    secret: sso-client
    caFile: provider-ca.crt
    dashboards: ["%s"]
    rules: [{claims: {groups: [sre]}, role: admin}]
`

// startSSOCluster follows the manual's steps for setting up. The first dashboard in the list never responds.
func startSSOCluster(t *testing.T) *ssoCluster {
	t.Helper()
	c := &ssoCluster{dir: hosttest.Folder(t), loginPort: fmt.Sprint(porttest.Reserve(t, "127.0.0.1").Port())}
	address := harness.ReserveAddresses(t)
	silent, err := net.Listen("tcp", address.String()+":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { silent.Close() })
	dashboards := []string{"https://" + silent.Addr().String()}
	redirects := []string{"http://localhost:" + c.loginPort + "/callback"}
	command := []string{
		"meridian", "init", c.dir, "--local", "--zone=gtm.test", "--dashboard=https", "--plan-source=api",
	}
	add := func(location string) *ssoNode {
		address = address.Next()
		path, origin := c.dir+"/"+location+"-1", "https://"+net.JoinHostPort(address.String(),
			fmt.Sprint(harness.AdminPort))
		command = append(command, "--node", location+"="+address.String())
		command = append(command, "--backend", location+"=http://"+harness.StartApp(t, nil))
		dashboards, redirects = append(dashboards, origin), append(redirects, origin+"/login/callback")
		return &ssoNode{file: path + ".yaml", socket: "unix://" + path + ".sock", dashboard: origin}
	}
	c.us, c.eu, c.jp = add("westus2"), add("westeurope"), add("japaneast")
	hosttest.Run(t, command...)
	nodes := []*ssoNode{c.us, c.eu, c.jp}
	for _, n := range nodes {
		n.start(t)
	}

	const secret = "needs+escaping/in:basic%auth"
	ca := certtest.NewCA(t, "provider CA")
	hosttest.Write(t, c.dir, "provider-ca.crt", string(ca.PEM()), "provider.pem", string(ca.Issue("provider").Bundle()))
	args := append([]string{c.dir + "/provider.pem", secret}, redirects...)
	c.provider = harness.StartOpenIDProvider(t, "signin.mjs", args...)
	section := fmt.Sprintf(signInSection, c.provider.Issuer, strings.Join(dashboards, `", "`))
	hosttest.Write(t, c.dir, "client-secret", secret+"\n", "sso.yaml", hosttest.Read(t, c.dir+"/service.yaml")+section)
	hosttest.Write(t, c.dir, "wider.yaml", strings.Replace(hosttest.Read(t, c.dir+"/sso.yaml"), "[sre]", "[sre, sales]", 1))

	local := c.newUserCLI(t)
	for _, n := range nodes {
		local.awaits(n.socket, "cluster --query length(members[?state=='alive'])", "3")
		local.awaits(n.socket, "status", "")
	}
	created := local.can(c.us.socket, "token create emergency --role admin --wait all")
	c.emergency = regexp.MustCompile(`mrd_\w+`).FindString(created)
	local.can(c.us.socket, "secret set sso-client --wait all --file "+c.dir+"/client-secret")
	local.can(c.us.socket, "plan apply --wait all "+c.dir+"/sso.yaml")
	return c
}

func (n *ssoNode) start(t *testing.T) {
	t.Helper()
	n.Process = hosttest.Start(t, nil, "meridian", "serve", "-c", n.file)
}

// checkRecorded looks for the caller of a change in the events and in the node's own audit log.
func (c *ssoCluster) checkRecorded(t *testing.T, n *ssoNode, caller, reason string) {
	t.Helper()
	local := c.newUserCLI(t)
	name := strings.Replace(caller, "socket:", "local user ", 1)
	hosttest.Eventually(t, harness.StartTime, "an event by "+caller+" for "+reason, func() (bool, string) {
		out := local.can(n.socket, "events")
		return slices.ContainsFunc(strings.Split(out, "\n"), func(line string) bool {
			return strings.Contains(line, name) && strings.Contains(line, reason)
		}), out
	})
	out := hosttest.Run(t, "curl", "-sSf", "--noproxy", "*", "--cacert", c.dir+"/ca.crt", "--oauth2-bearer", c.emergency,
		n.dashboard+"/v1/audit")
	var log struct{ Entries []api.AuditEntry }
	if err := json.Unmarshal([]byte(out), &log); err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(log.Entries, func(e api.AuditEntry) bool {
		return e.Principal == caller && e.Reason == reason && e.Outcome == "done" && !e.DryRun
	}) {
		t.Errorf("got the audit log %s, want an entry by %s for %q", out, caller, reason)
	}
}

// userCLI runs meridian with its own saved sessions.
type userCLI struct {
	t   *testing.T
	env []string
}

func newUserCLI(t *testing.T, env ...string) userCLI {
	return userCLI{
		t, append([]string{"XDG_CONFIG_HOME=" + hosttest.Folder(t), "BROWSER=true", "SSH_CONNECTION="}, env...),
	}
}

func (c *ssoCluster) newUserCLI(t *testing.T, env ...string) userCLI {
	return newUserCLI(t, append(env, "MERIDIAN_TLS_CA="+c.dir+"/ca.crt")...)
}

func (m userCLI) command(servers, line string) []string {
	return slices.Concat([]string{"env"}, m.env, []string{"meridian", "--server", servers}, strings.Fields(line))
}

func (m userCLI) can(servers, line string, want ...string) string {
	m.t.Helper()
	out := hosttest.Run(m.t, m.command(servers, line)...)
	for _, text := range want {
		if !strings.Contains(out, text) {
			m.t.Errorf("%s at %s: got %s, want %q", line, servers, out, text)
		}
	}
	return out
}

func (m userCLI) cannot(servers, line, want string) {
	m.t.Helper()
	if out, err := hosttest.Attempt(m.t, m.command(servers, line)...); err == nil || !strings.Contains(out, want) {
		m.t.Errorf("%s at %s: got error %v and %s, want a refusal with %q", line, servers, err, out, want)
	}
}

// awaits repeats a command until it succeeds and prints a text.
func (m userCLI) awaits(servers, line, want string) {
	m.t.Helper()
	hosttest.Eventually(m.t, harness.StartTime, line+" at "+servers, func() (bool, string) {
		out, err := hosttest.Attempt(m.t, m.command(servers, line)...)
		return err == nil && strings.Contains(out, want), out
	})
}

// beginLogin starts meridian login, and returns the page that it asks the person to open.
func (m userCLI) beginLogin(servers, flags string) (login *hosttest.Process, page string) {
	m.t.Helper()
	login = hosttest.Start(m.t, nil, m.command(servers, "login "+flags)...)
	login.Says(m.t, harness.StartTime, "\n  https://")
	return login, regexp.MustCompile(`https://\S+`).FindString(login.Log.String())
}

// arrives waits until a loaded page has a text. Unlike shows, it continues across navigations.
func (s *browserTab) arrives(t *testing.T, text string) {
	t.Helper()
	const content = `document.readyState === "complete" ? location.href + "\n" + document.body.innerText : ""`
	hosttest.Eventually(t, harness.StartTime, "a page with "+text, func() (bool, string) {
		var got string
		s.do(t, chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
			got, _ = chromedp.Evaluate[string](content)(ctx, tab) // fails during a navigation
			return nil
		}))
		return strings.Contains(got, text), got
	})
}

// leave runs a script that navigates to another page.
func (s *browserTab) leave(t *testing.T, format string, args ...any) {
	t.Helper()
	s.do(t, script("setTimeout(() => {"+fmt.Sprintf(format, args...)+"})"))
}

// follow waits for a page with a text, and clicks a link or button that leads to another.
func (s *browserTab) follow(t *testing.T, text, selector string) {
	t.Helper()
	s.arrives(t, text)
	s.leave(t, "document.querySelector(%q).click()", selector)
}

// signIn goes from the login page through the provider's forms.
func (s *browserTab) signIn(t *testing.T, person string) {
	t.Helper()
	s.follow(t, "Sign in with single sign-on", "#sign-in")
	s.arrives(t, "Sign-in")
	s.leave(t, "const [form] = document.forms; form.login.value = %q; form.submit()", person)
	s.follow(t, "Authorize", "button")
}
