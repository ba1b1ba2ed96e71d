//go:build linux

package disaster

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// clientSources is the directory with the real clients that are not written in Go.
const clientSources = "testdata/clients"

// realClient is a program that leaves name lookups and connections to an unmodified library or
// browser. It sends one request a second, and prints a line that matches resultPattern for each.
type realClient struct {
	name       string
	documented bool     // it has the settings of docs/dns/clients.md, which for some is only the timeout
	light      bool     // it also runs with -short
	needs      []string // programs
	npm        string   // a package to install in its directory
	script     string   // starts it in a directory of its own; see clientBoot
}

// resultPattern matches the start and end of a request in Unix milliseconds, and then the
// application's region or the error. Browsers put quotes around the line.
const resultPattern = `result (\d+) (\d+) (ok|error) ([^"\n]*)["\n]`

// clientBoot gives a client its own /etc/resolv.conf, which may be a link to a file under /run.
const clientBoot = `
cd "$1"
mount -t tmpfs tmpfs /run
resolv=$(readlink -m /etc/resolv.conf)
case $resolv in /run/*) install -D /dev/null "$resolv"; esac
mount --bind resolv.conf "$resolv"
`

const (
	goScript = `SSL_CERT_FILE=$CA exec "$TEST_BINARY" "$URL"`

	javaScript = `
keytool -importcert -noprompt -file "$CA" -keystore roots.p12 -storepass public
exec java -XX:-UsePerfData -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Djavax.net.ssl.trustStore=roots.p12 \
	-Djavax.net.ssl.trustStorePassword=public "$SOURCES/Client.java" "$URL" `

	// browserScript creates a certificate database that trusts the gateways.
	browserScript = `
export HOME=$PWD TMPDIR=$PWD DBUS_SESSION_BUS_ADDRESS=disabled:
profile=$HOME/.pki/nssdb page="file://$SOURCES/page.html#$URL"
mkdir -p "$profile"
certutil -d "sql:$profile" -N --empty-password
certutil -d "sql:$profile" -A -t C,, -n gateways -i "$CA"
`
	chromiumScript = browserScript + `
exec chromium --headless --no-sandbox --disable-gpu --no-first-run --disable-background-networking \
	--disable-component-update --remote-debugging-port=0 --enable-logging=stderr --user-data-dir=data "$page"`

	firefoxScript = browserScript + `
echo 'user_pref("devtools.console.stdout.content", true);' >"$profile/user.js"
exec firefox-esr --headless --no-remote --profile "$profile" "$page"`
)

// realClients returns all real clients, or the light ones with -short.
func realClients() []realClient {
	java := []string{"java", "javac", "keytool"}
	all := []realClient{
		{name: goHTTP1, documented: true, light: true, script: goScript},
		{name: goDefault, script: goScript},
		{name: goDocumented, documented: true, light: true, script: goScript},
		{name: grpcDefault, script: goScript},
		{name: grpcDocumented, documented: true, light: true, script: goScript},
		{name: "Java", needs: java, script: javaScript + "default"},
		{name: "Java, configured", documented: true, needs: java, script: javaScript + "documented"},
		{name: "Node", needs: []string{"node"}, script: `NODE_EXTRA_CA_CERTS=$CA exec node "$SOURCES/fetch.js" "$URL"`},
		{
			name: "Node, configured", documented: true, light: true, needs: []string{"node", "npm"}, npm: "undici@8.14.1",
			script: `cp "$SOURCES/http1.mjs" .; NODE_EXTRA_CA_CERTS=$CA exec node --import ./http1.mjs "$SOURCES/fetch.js" "$URL"`,
		},
		{
			name: "Python", documented: true, needs: []string{"python3"},
			script: `REQUESTS_CA_BUNDLE=$CA exec python3 "$SOURCES/client.py" "$URL"`,
		},
		{name: "Chromium", needs: []string{"chromium", "certutil"}, script: chromiumScript},
		{name: "Firefox", needs: []string{"firefox-esr", "certutil"}, script: firefoxScript},
	}
	return slices.DeleteFunc(all, func(c realClient) bool { return testing.Short() && !c.light })
}

// runningClient is a real client near a region.
type runningClient struct {
	realClient
	home    *region
	process *hosttest.Process
}

// startRealClients runs clients that use the resolver of home, until the test ends. It returns when
// home serves all of them. The setup must have gateways with a private CA.
func (c *cluster) startRealClients(t *testing.T, home *region, clients []realClient) (running []*runningClient) {
	for _, client := range clients {
		hosttest.Need(t, append(client.needs, "unshare")...)
	}
	// A client that starts earlier could stay in another region.
	hosttest.Eventually(t, startTime, "resolving the service to "+home.name, func() (bool, string) {
		s := sample{home: home}
		s.addresses, s.err = c.lookup(t.Context(), home.client, home.client)
		return len(s.addresses) > 0 && !slices.ContainsFunc(c.regions, func(r *region) bool {
			return r != home && s.uses(r.public())
		}), samples{s}.describe(time.Time{})
	})
	for _, client := range clients {
		r := &runningClient{realClient: client, home: home, process: c.startClientProcess(t, home, client)}
		r.awaitServed(t, 1) // one at a time, because browsers and Java need much CPU to start
		running = append(running, r)
	}
	for _, r := range running {
		r.awaitServed(t, 5)
	}
	return running
}

func (c *cluster) startClientProcess(t *testing.T, home *region, client realClient) *hosttest.Process {
	sources, err := filepath.Abs(clientSources)
	binary, binaryErr := os.Executable()
	if err := errors.Join(err, binaryErr); err != nil {
		t.Fatal(err)
	}
	dir := hosttest.Folder(t)
	hosttest.Write(t, dir, "resolv.conf", "nameserver "+home.client+"\n", "boot", clientBoot+client.script)
	if client.npm != "" {
		hosttest.Run(t, "npm", "install", "--silent", "--ignore-scripts", "--no-audit", "--prefer-offline", "--prefix", dir, client.npm)
	}
	env := []string{
		goClientEnv + "=" + client.name, "TEST_BINARY=" + binary, "SOURCES=" + sources,
		"URL=https://" + c.host + c.path, "CA=" + c.dir + "/conf/ca.crt", "no_proxy=*", "NO_PROXY=*",
	}
	// In a PID namespace, the child processes of a browser end with it.
	command := c.internet.Command("unshare", "--pid", "--mount-proc", "--kill-child", "sh", "-e", dir+"/boot", dir)
	return hosttest.Start(t, env, command...)
}

// awaitServed waits until the client's own region has served its last requests within a second each.
// A browser is slower than that while it is still starting.
func (r *runningClient) awaitServed(t *testing.T, count int) {
	hosttest.Eventually(t, startTime, "serving "+r.name+" in "+r.home.name, func() (bool, string) {
		if !r.process.Alive() {
			t.Fatalf("%s exited: %v", r.name, r.process.Err)
		}
		all := r.samples()
		served := all[max(0, len(all)-count):].where(func(s sample) bool {
			return s.servedBy == r.home.name && s.took < time.Second
		})
		return len(served) == count, hosttest.Tail(r.process.Log.String())
	})
}

// samples returns the requests that have ended so far. They have no addresses.
func (r *runningClient) samples() (all samples) {
	for _, match := range regexp.MustCompile(resultPattern).FindAllStringSubmatch(r.process.Log.String(), -1) {
		sent, _ := strconv.ParseInt(match[1], 10, 64)
		ended, _ := strconv.ParseInt(match[2], 10, 64)
		s := sample{sent: time.UnixMilli(sent), took: time.Duration(ended-sent) * time.Millisecond, home: r.home, source: r.name}
		if match[3] == "ok" {
			s.servedBy = match[4]
		} else {
			s.err = errors.New(match[4])
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b sample) int { return a.sent.Compare(b.sent) })
	return all
}

// clientEffect is what a real client saw of a fault.
type clientEffect struct {
	client      realClient
	sent        int
	failed      samples
	servedAgain time.Duration // from the fault to the first response after the last failure; 0 if none failed
}

// effectBetween waits for the requests that were sent from start to end, and summarizes them.
// It includes those that were in flight at start.
func (r *runningClient) effectBetween(t *testing.T, start, end time.Time) clientEffect {
	hosttest.Eventually(t, startTime, "finishing the requests of "+r.name, func() (bool, string) {
		return len(r.samples().since(end.Add(requestTimeout))) > 0, hosttest.Tail(r.process.Log.String())
	})
	requests := r.samples().before(end).where(func(s sample) bool { return s.sent.Add(s.took).After(start) })
	if want := int(end.Sub(start).Seconds() * 0.8); len(requests) < want {
		t.Errorf("%s: got %d results in %s, want at least %d", r.name, len(requests), seconds(end.Sub(start)), want)
	}
	e := clientEffect{client: r.realClient, sent: len(requests), failed: requests.where(sample.failed)}
	if len(e.failed) > 0 {
		e.servedAgain = never
		if later := requests.since(e.failed[len(e.failed)-1].sent.Add(time.Millisecond)); len(later) > 0 {
			e.servedAgain = later[0].sent.Add(later[0].took).Sub(start)
		}
	}
	return e
}
