//go:build linux

package access

import (
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const (
	alice        = "user:alice@example.com"
	sessionEnded = "the session has been ended"
)

// TestSingleSignOn follows a person who signs in with a browser and in two terminals, and then
// loses the provider and the primary.
func TestSingleSignOn(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "chromium", "curl")
	c := startSSOCluster(t)
	s := startBrowser(t, chromedp.IgnoreCertErrors)
	c.signInToDashboard(t, s)
	laptop, remote := c.signInToTerminals(t, s)
	c.checkNamedChanges(t, laptop, remote)
	c.downloadReport(t, s)
	c.workDuringOutage(t, s, laptop)
	c.useEmergencyAccess(t)
	c.endSessions(t, s, laptop, remote)
}

func (c *ssoCluster) signInToDashboard(t *testing.T, s *browserTab) {
	link := c.us.dashboard + "/#history?range=15m"
	s.do(t, chromedp.Navigate(link))
	s.screenshots(t, "login")
	s.signIn(t, "unverified")
	s.arrives(t, `has not verified the email address "unverified@example.com"`)
	s.screenshots(t, "login-refused")

	s.do(t, devTools(network.ClearBrowserCookies, cdp.Empty{})) // signs out at the provider
	s.signIn(t, "alice")
	s.arrives(t, alice+" (admin)")
	if got := s.evaluate(t, "return location.href"); got != link {
		t.Errorf("the sign-in ended at %s, want %s", got, link)
	}
	s.open(t, "overview")
	s.press(t, "Disable japaneast")
	s.confirmAfterForecast(t, "from-dashboard")
	c.checkRecorded(t, c.us, alice, "from-dashboard")
}

func (c *ssoCluster) signInToTerminals(t *testing.T, s *browserTab) (laptop, remote userCLI) {
	laptop, remote = c.newUserCLI(t), c.newUserCLI(t, "SSH_CONNECTION=192.0.2.1 50000 192.0.2.2 22")
	laptop.cannot(c.us.dashboard, "whoami", "run meridian login")
	byDevice, devicePage := remote.beginLogin(c.jp.dashboard, "")
	byRedirect, page := laptop.beginLogin(c.us.dashboard, "--port "+c.loginPort)

	s.leave(t, "location = %q", devicePage)
	s.follow(t, "Confirm Device", "button")
	s.arrives(t, "Sign-in Success")
	s.do(t, chromedp.Navigate("http://localhost:"+c.loginPort+"/callback?code=other&state=other"))
	s.arrives(t, "The state does not belong to the sign-in")
	s.do(t, chromedp.Navigate(page))
	s.arrives(t, "You can close this page")
	for _, login := range []*hosttest.Process{byRedirect, byDevice} {
		login.Says(t, harness.StartTime, "Signed in as "+alice+" (admin)")
	}
	return laptop, remote
}

// checkNamedChanges uses a node that is not the primary, and at which nobody has signed in.
func (c *ssoCluster) checkNamedChanges(t *testing.T, laptop, remote userCLI) {
	at := c.eu.dashboard
	laptop.cannot("127.0.0.1:"+c.loginPort, "session token", "not signed in")
	laptop.awaits(at, "location show japaneast", alice)
	laptop.can(at, "location enable japaneast")
	for reason, m := range map[string]userCLI{"from-laptop": laptop, "over-ssh": remote} {
		m.awaits(at, "whoami", alice)
		m.can(at, "location disable japaneast --reason "+reason)
		c.checkRecorded(t, c.eu, alice, reason)
		m.can(at, "location enable japaneast")
	}
	laptop.can(at, "profile set www ttl=4")
	laptop.can(at, "plan history", alice)
	laptop.cannot(at, "plan apply --overwrite=access "+c.dir+"/wider.yaml", "can only remove rules and providers")
	laptop.can(at, "audit", "from-dashboard") // which another node has recorded
	laptop.can(at, "drill start japaneast --for 5m")
	c.newUserCLI(t).can(c.eu.socket, "drill abort")
	laptop.awaits(at, "drill report", `| Started by | user:alice\@example.com |`)
}

func (c *ssoCluster) downloadReport(t *testing.T, s *browserTab) {
	dir := t.TempDir()
	s.do(t, devTools(browser.SetDownloadBehavior,
		browser.SetDownloadBehaviorParams{Behavior: browser.SetDownloadBehaviorBehaviorAllow, DownloadPath: dir}))
	s.do(t, chromedp.Navigate(c.eu.dashboard+"/#drills"))
	s.arrives(t, "Markdown")
	s.press(t, "Download the report as HTML")
	hosttest.Eventually(t, harness.StartTime, "the downloaded report", func() (bool, string) {
		files, _ := filepath.Glob(dir + "/meridian-japaneast-*.html") // it is named after the drill
		report, _ := os.ReadFile(strings.Join(files, ""))
		return strings.Contains(string(report), alice), string(report)
	})
}

func (c *ssoCluster) workDuringOutage(t *testing.T, s *browserTab, laptop userCLI) {
	c.provider.Kill()
	c.us.Signal(t, syscall.SIGSTOP)
	c.newUserCLI(t).cannot(c.eu.dashboard, "login --device", "sessions, tokens and the Unix socket still work")
	const enable = "location enable westus2 --wait none --bypass degraded --reason repeat"
	disable := func(servers, when string) {
		laptop.can(servers, "location disable westus2 --wait none --reason terminal-"+when)
		c.checkRecorded(t, c.eu, alice, "terminal-"+when)
		laptop.can(c.eu.dashboard, enable)

		s.do(t, chromedp.Navigate("data:text/html,<a href="+c.eu.dashboard+"/%23cluster>A link in an alert</a>"))
		s.follow(t, "A link in an alert", "a")
		s.arrives(t, alice+" (admin)")
		s.shows(t, "nav [aria-current]", "Cluster")
		s.open(t, "overview")
		s.press(t, "Disable westus2")
		s.shows(t, "#confirm .preview", "Clients after")
		s.do(t, retryIfStale(chromedp.SendKeys(chromedp.CSS("#reason"), "browser-"+when+"\r")))
		s.shows(t, "#confirm", "2 of 3 nodes")
		c.checkRecorded(t, c.eu, alice, "browser-"+when)
		laptop.awaits(c.jp.dashboard, "location show westus2", "browser-"+when)
		laptop.can(c.eu.dashboard, enable)
	}
	disable(c.us.dashboard+","+c.eu.dashboard, "outage")

	c.jp.Kill() // so that the sessions can only come from a disk
	c.eu.Kill()
	c.eu.start(t)
	c.jp.start(t)
	laptop.awaits(c.eu.dashboard, "status --ready", "")
	laptop.awaits(c.jp.dashboard, "status --ready", "")
	disable(c.eu.dashboard, "restarted")
}

func (c *ssoCluster) useEmergencyAccess(t *testing.T) {
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ caller, server, env, command string }{
		{"token:emergency", c.eu.dashboard, "MERIDIAN_TOKEN=" + c.emergency, "disable"},
		{"socket:" + self.Username, c.eu.socket, "SUDO_USER=", "enable --bypass degraded"},
		{"socket:bob", c.eu.socket, "SUDO_USER=bob", "disable"},
	} {
		c.newUserCLI(t, tc.env).can(tc.server, "location "+tc.command+" westus2 --wait none --reason no-session")
		c.checkRecorded(t, c.eu, tc.caller, "no-session")
	}
}

// endSessions ends each session in a different way. The primary learns of that when it returns.
func (c *ssoCluster) endSessions(t *testing.T, s *browserTab, laptop, remote userCLI) {
	local := c.newUserCLI(t)
	remain := func(want int, nodes ...*ssoNode) {
		t.Helper()
		for _, n := range nodes {
			hosttest.Eventually(t, harness.StartTime, "the sessions at "+n.dashboard, func() (bool, string) {
				out := local.can(n.socket, "session list")
				return strings.Count(out, alice) == want, out
			})
		}
	}
	remain(3, c.eu, c.jp)
	s.follow(t, "Log out", "header button")
	s.arrives(t, "Sign in with single sign-on")
	remain(2, c.eu, c.jp)
	s.do(t, chromedp.Navigate(c.jp.dashboard))
	s.arrives(t, "Sign in with single sign-on")

	copied := c.newUserCLI(t, "MERIDIAN_TOKEN="+laptop.can(c.eu.dashboard, "session token"))
	laptop.can(c.eu.dashboard, "logout", "Signed out")
	laptop.cannot(c.eu.dashboard, "session token", "not signed in")
	remain(1, c.eu, c.jp)
	local.can(c.eu.socket, "session delete alice@example.com --wait none --reason left")
	c.us.Signal(t, syscall.SIGCONT)
	for _, n := range []*ssoNode{c.eu, c.jp, c.us} {
		remain(0, n)
		copied.cannot(n.dashboard, "whoami", sessionEnded)
		remote.cannot(n.dashboard, "whoami", sessionEnded)
	}
	copied.can(c.eu.socket, "whoami", "socket:")
}
