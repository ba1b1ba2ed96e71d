//go:build linux

package cluster

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// echoingCredentials is a backend that answers with what it got in X-Key.
func echoingCredentials(t *testing.T) *harness.Origin {
	t.Helper()
	o := harness.NewOrigin(t, "partner", "127.0.0.1:0")
	o.Server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "key "+r.Header.Get("X-Key")) // the client may have gone
	})
	return o
}

// partnerService names a secret in a header, and another where it is part of a
// policy's text.
func partnerService(url string) string {
	return harness.APIService("West US", fmt.Sprintf(`
namedValues: [{name: mark, secret: mark}]
backends: [{name: partner, url: %q, credentials: {header: {X-Key: [{secret: partner}]}}}, {name: open, url: %[1]q}]
apis:
  - {name: partner, path: /partner, backend: partner}
  - {name: open, path: /open, backend: open}
  - {name: marked, path: /marked, backend: open, policies: {file: marked.xml}}
`, url))
}

const markedPolicy = `<policies><inbound><base /><set-header name="X-Key" exists-action="override"><value>{{mark}}</value></set-header></inbound><backend><base /></backend><outbound><base /></outbound><on-error><base /></on-error></policies>`

// TestFirstPlanNamesSecrets checks that a node starts with missing secrets, serves the APIs that
// need none, and reports the rest. Invalid values are refused, and set or generated ones take
// effect immediately. The node must also restart without its keys, documents and certificates.
func TestFirstPlanNamesSecrets(t *testing.T) {
	harness.Parallel(t)
	o := echoingCredentials(t)
	n, url := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress),
		partnerService(o.URL), "marked.xml", markedPolicy)
	sees := func(path string, status int, want string) {
		t.Helper()
		hosttest.Eventually(t, harness.ConvergeTime, path+" being answered with "+want, func() (bool, string) {
			got, body := harness.Get(t, http.DefaultClient, url+path)
			return got == status && strings.Contains(body, want), fmt.Sprint(got, " ", body)
		})
	}
	sees("/open", http.StatusOK, "key ")
	sees("/partner", http.StatusServiceUnavailable, "")
	status, _ := harness.CLI(t, n.Server(), "status")
	for _, want := range []string{"meridian secret set partner", "meridian secret set mark"} {
		if !strings.Contains(status, want) {
			t.Errorf("status: got %s, want %q", status, want)
		}
	}
	set := func(code int, name, value, says string) string {
		t.Helper()
		hosttest.Write(t, n.Dir, "value", value)
		return harness.ExitsWith(t, code, says, n.Server(), "secret", "set", name, "--file", n.Path("value"))
	}
	for name, bad := range map[string][]string{"partner": {"a\nb", "a\x01b", "\xff\x00"}, "mark": {"a<b", "hush&hush", "a\x01b", "a\nb"}} {
		for _, value := range bad {
			if out := set(1, name, value, "cannot use this value"); strings.Contains(out, "hush") {
				t.Errorf("the value is told: %s", out)
			}
		}
	}
	set(0, "partner", "first", "secret/partner")
	sees("/partner", http.StatusOK, "key first")
	set(0, "mark", "second", "secret/mark")
	sees("/marked", http.StatusOK, "key second")
	if p, there := n.Problem(t, "secret_missing"); there {
		t.Errorf("all are set: got %+v", p)
	}

	harness.ExitsWith(t, 1, "does not exist and is not referenced", n.Server(), "secret", "rotate", "partnr")
	harness.ExitsWith(t, 1, "backends[0]", n.Server(), "secret", "delete", "partner")
	made := strings.TrimSpace(hosttest.Run(t, "sh", "-c",
		"meridian --server "+n.Server()+" secret rotate partner 2>/dev/null"))
	if len(made) < 32 || strings.ContainsFunc(made, func(r rune) bool { return r <= ' ' || r > '~' }) {
		t.Errorf("a made value: got %q, want 32 visible characters or more", made)
	}
	if got, body := harness.Get(t, http.DefaultClient, url+"/partner"); got != http.StatusOK || body != "key "+made {
		t.Errorf("the request after a rotation: got %d %q, want the new value", got, body)
	}
	if strings.Contains(n.Log.String(), made) {
		t.Error("the log has the value")
	}
	restart(t, n)
	url = "http://" + n.GatewayAt(t)
	sees("/partner", http.StatusOK, "key "+made)

	for _, name := range []string{"secrets.key", "service.yaml", "marked.xml"} {
		if err := os.Rename(n.Path(name), n.Path(name+".away")); err != nil {
			t.Fatal(err)
		}
	}
	restart(t, n)
	url = "http://" + n.GatewayAt(t)
	sees("/open", http.StatusOK, "key ")
	for _, code := range []string{"part_missing", "secret_missing", "plan_rejected"} {
		if _, there := n.Problem(t, code); !there {
			t.Errorf("status: got %+v, want %s", n.Status(t).Problems, code)
		}
	}
}

// typedPolicy uses named values as a number, a boolean and an address.
const typedPolicy = `<policies><inbound><base />
<choose><when condition="{{strict}}"><rate-limit calls="{{calls}}" renewal-period="60" /></when></choose>
<set-backend-service base-url="{{base}}" />
</inbound><backend><base /></backend><outbound><base /></outbound><on-error><base /></on-error></policies>`

// TestTypedSecretsMissing checks that a node starts and restarts without secrets that must have a
// specific type. APIs that need them return 503 with the cause, and the others are served.
func TestTypedSecretsMissing(t *testing.T) {
	harness.Parallel(t)
	o := echoingCredentials(t)
	values := map[string]string{"base": o.URL, "calls": "1000", "strict": "true"}
	n, url := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), harness.APIService("West US", fmt.Sprintf(`
namedValues: [{name: base, secret: base}, {name: calls, secret: calls}, {name: strict, secret: strict}]
backends: [{name: open, url: %q}]
apis:
  - {name: open, path: /open, backend: open}
  - name: typed
    path: /typed
    backend: open
    operations:
      - {name: plain, method: GET, urlTemplate: /plain}
      - {name: all, method: GET, urlTemplate: /all, policies: {file: typed.xml}}
`, o.URL)), "typed.xml", typedPolicy)
	answers := func(path string, status int, reason string) {
		t.Helper()
		hosttest.Eventually(t, harness.ConvergeTime, fmt.Sprint(path, " being answered with ", status, reason), func() (bool, string) {
			resp, err := http.Get(url + path)
			if err != nil {
				return false, err.Error()
			}
			got := resp.Header.Get("Meridian-Reason")
			return resp.Body.Close() == nil && resp.StatusCode == status && got == reason, resp.Status + " " + got
		})
	}
	missing := func(names ...string) {
		t.Helper()
		for _, path := range []string{"/open", "/typed/plain"} {
			answers(path, http.StatusOK, "")
		}
		answers("/typed/all", http.StatusServiceUnavailable, "secret_missing")
		var got []string
		for _, p := range n.Status(t).Problems {
			if p.Code == "secret_missing" {
				got = append(got, strings.TrimPrefix(p.Subject, "secret/"))
			}
		}
		if !slices.Equal(got, names) {
			t.Errorf("status: got %q missing, want %q", got, names)
		}
	}
	missing("base", "calls", "strict")
	hosttest.Write(t, n.Dir, "value", "many")
	harness.ExitsWith(t, 1, "cannot use this value", n.Server(), "secret", "set", "calls", "--file", n.Path("value"))
	for name, value := range values {
		hosttest.Write(t, n.Dir, "value", value)
		harness.ExitsWith(t, 0, "secret/"+name, n.Server(), "secret", "set", name, "--file", n.Path("value"))
	}
	answers("/typed/all", http.StatusOK, "")

	harness.WritePrivate(t, n.Path("secrets.key"), harness.RandomHex()) // a key that decrypts none of the secrets
	remove(t, n.Path("service.yaml"))
	restart(t, n)
	url = "http://" + n.GatewayAt(t)
	missing("base", "calls", "strict")
}

// restart ends the node as an operator does and starts it again.
func restart(t *testing.T, n *harness.Node) {
	t.Helper()
	if err := n.Stop(t, syscall.SIGTERM); err != nil {
		t.Errorf("stopping the node: %v", err)
	}
	n.Start(t)
	n.Ready(t)
}

// TestStartsWithoutDependencies breaks each dependency of a cluster node except its plan. Because it has served
// before, it must start, answer and report what is missing.
func TestStartsWithoutDependencies(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "openssl")
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2})
	one := c.Regions[0]
	hosttest.Run(t, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
		"-days", "2",
		"-subj", "/CN=gtm.test", "-keyout", one.Path("tls.key"), "-out", one.Path("tls.pem"))
	hosttest.Write(t, one.Dir, "node.yaml", strings.Replace(c.NodeFile(one), `:8080"}]`,
		fmt.Sprintf(`:8080"}, {address: "%s:8443", tls: true, certificate: tls.pem, key: tls.key}]`, one.Address), 1)+"geo: {databases: [city.mmdb]}\n")
	for _, r := range c.Regions {
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.Settled(t, c.Regions...)
	taken := func(port int) func() {
		return func() {
			accepts(t, hosttest.Start(t, []string{harness.BackendEnv + "=" + fmt.Sprintf("%s:%d", one.Address, port)},
				os.Args[0]), fmt.Sprintf("%s:%d", one.Address, port))
		}
	}
	gone := func(name string) func() {
		return func() { remove(t, one.Path(name)) }
	}
	for _, damage := range []struct {
		what string
		do   func()
		want string // the subject of a problem
	}{
		{"the service document", gone("service.yaml"), "plan"},
		{"the certificate", gone("tls.pem"), "certificate/"},
		{"the port of a gateway", taken(harness.HTTPPort), fmt.Sprintf("listener/%s:%d", one.Address, harness.HTTPPort)},
		{"the key file of secrets", func() { overwrite(t, one.Path("secrets.key"), "broken") }, "node.secretsKeyFile"},
		{"the folder of the admin socket's audit log", func() {
			if err := os.RemoveAll(one.Path("state/audit")); err != nil {
				t.Fatal(err)
			}
			overwrite(t, one.Path("state/audit"), "no folder")
		}, "audit"},
		{"an address of the name server", func() {
			file, err := os.ReadFile(one.Path("node.yaml"))
			if err != nil {
				t.Fatal(err)
			}
			overwrite(t, one.Path("node.yaml"), strings.Replace(string(file), `listen: ["`, `listen: ["192.0.2.99:53", "`, 1))
		}, "listener/192.0.2.99:53"},
		{"the port of gossip", taken(harness.GossipPort), fmt.Sprintf("listener/%s:%d", one.Address, harness.GossipPort)},
		{"the gossip key", gone("gossip.key"), "cluster"},
		{"the identity", func() {
			all, err := filepath.Glob(one.Path("state/identity.*"))
			if err != nil || len(all) == 0 {
				t.Fatalf("got %q, %v", all, err)
			}
			for _, name := range all {
				overwrite(t, name, "broken")
			}
		}, "state/identity"},
	} {
		one.Kill()
		damage.do()
		one.Start(t)
		one.Ready(t)
		if ok, seen := harness.HasAnswer(one.At(), "A contoso.gtm.test"); !ok {
			t.Errorf("without %s: %s", damage.what, seen)
		}
		hosttest.Eventually(t, harness.ConvergeTime, "status telling of "+damage.want, func() (bool, string) {
			all := one.Status(t).Problems
			return slices.ContainsFunc(all, func(p api.Problem) bool { return strings.HasPrefix(p.Subject, damage.want) }), fmt.Sprintf("%+v", all)
		})
	}
}

// accepts waits until a process listens.
func accepts(t *testing.T, p *hosttest.Process, address string) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, address+" being taken", func() (bool, string) {
		r, err := http.Get("http://" + address)
		if err != nil {
			return false, err.Error()
		}
		return r.Body.Close() == nil, ""
	})
}

// TestAloneOnFullDisk checks that a standalone node with a full disk refuses changes that it cannot
// save. With a bypass, they apply until the next restart.
func TestAloneOnFullDisk(t *testing.T) {
	hosttest.NeedRoot(t)
	hosttest.Need(t, "mount", "umount")
	harness.Parallel(t)
	o := echoingCredentials(t)
	n := harness.NewNode(t, "", harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress),
		strings.Replace(partnerService(o.URL), "locations: [", "locations: [{name: West Europe}, ", 1))
	harness.WritePrivate(t, n.Path("secrets.key"), harness.RandomHex())
	hosttest.Write(t, n.Dir, "marked.xml", markedPolicy)
	if err := os.Mkdir(n.Path("state"), 0o700); err != nil {
		t.Fatal(err)
	}
	hosttest.Run(t, "mount", "-t", "tmpfs", "-o", "size=1m,mode=0700", "tmpfs", n.Path("state"))
	t.Cleanup(func() { hosttest.Run(t, "umount", n.Path("state")) })
	n.Start(t)
	t.Cleanup(func() { n.Kill() })
	n.Ready(t)
	fill(t, n.Path("state/ballast"))
	hosttest.Write(t, n.Dir, "value", "first")
	for _, order := range [][]string{
		{"location", "disable", "westeurope", "--bypass", "relay"},
		{"secret", "set", "partner", "--file", n.Path("value")},
		{"token", "create", "admin", "--role", "admin"},
	} {
		harness.ExitsWith(t, 1, "no space left", n.Server(), append(order, "--reason", "test")...)
	}
	off := func() bool {
		l, err := n.API.Location(t.Context(), "westeurope")
		return err == nil && l.DisableGateway
	}
	if off() {
		t.Error("a refused order is in service")
	}
	harness.ExitsWith(t, 3, "saved on 0 nodes", n.Server(), "location", "disable", "westeurope", "--bypass",
		"relay,stored", "--reason", "test")
	if !off() {
		t.Error("an order with the rule bypassed is not in service")
	}
	remove(t, n.Path("state/ballast"))
	harness.ExitsWith(t, 0, "secret/partner", n.Server(), "secret", "set", "partner", "--file", n.Path("value"),
		"--reason", "test")
	harness.ExitsWith(t, 0, "", n.Server(), "location", "enable", "westeurope", "--reason", "test")
	harness.ExitsWith(t, 0, "", n.Server(), "location", "disable", "westeurope", "--bypass", "relay", "--reason", "test")
	n.Kill()
	n.Start(t)
	n.Ready(t)
	if !off() {
		t.Error("an accepted order is gone after a restart")
	}
}

// TestLastAdmin checks that the first token must be an admin token, and that the last admin token
// cannot be removed. Either would lock everybody out.
func TestLastAdmin(t *testing.T) {
	harness.Parallel(t)
	n := harness.Serve(t, "", `
node: {name: lone, location: West US, roles: [dns, admin], dataDir: state}
dns: {listen: ["127.0.0.1:0"]}
admin: {listen: "127.0.0.1:0", auth: auto, socket: admin.sock}
service: service.yaml
`, harness.APIService("West US", "profiles: [{name: a, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1, alwaysServe: Enabled}]}]\n"))
	at := ""
	for _, l := range n.Status(t).Listeners {
		if a, ok := strings.CutPrefix(l, "admin tcp "); ok {
			at = a
		}
	}
	harness.ExitsWith(t, 1, "meridian token create admin --role admin", at, "token", "create", "bob", "--role",
		"operator")
	harness.ExitsWith(t, 0, "", at, "token", "list")
	clear := strings.TrimSpace(hosttest.Run(t, "sh", "-c",
		"meridian --server "+at+" token create admin --role admin 2>/dev/null"))
	hosttest.Write(t, n.Dir, "admin.token", clear)
	harness.ExitsWith(t, 0, "bob", at, "--token-file", n.Path("admin.token"), "token", "create", "bob", "--role",
		"operator")
	harness.ExitsWith(t, 1, "is the last admin token", at, "--token-file", n.Path("admin.token"), "token",
		"delete", "admin")
	harness.ExitsWith(t, 0, "bob", at, "--token-file", n.Path("admin.token"), "token", "delete", "bob")
	harness.ExitsWith(t, 0, "admin", at, "--token-file", n.Path("admin.token"), "token", "delete", "admin")
	harness.ExitsWith(t, 0, "", at, "token", "list")
}
