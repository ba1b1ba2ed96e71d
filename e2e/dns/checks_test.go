//go:build linux

package dns

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// checkedNode is a node in its own namespace. For each check, it has a profile and a pool that prefer a
// server at checked4 or checked6 to a standby.
type checkedNode struct {
	*harness.Node
	names []string // of the profiles, pools and APIs
}

const checked4, checked6, standby4, standby6 = "10.9.1.1", "fd09::1", "10.9.1.2", "fd09::2"

// newCheckedNode prepares a node for checks, which are the keys of monitorConfigs by name.
func newCheckedNode(t *testing.T, checks map[string]string) checkedNode {
	t.Helper()
	n := checkedNode{}
	profiles, backends, apis := "profiles:\n", "backends:\n  - {name: standby, url: 'http://"+standby4+"'}\n", "apis:\n"
	for name, keys := range checks {
		for name, at := range map[string][2]string{name + "4": {checked4, standby4}, name + "6": {checked6, standby6}} {
			n.names = append(n.names, name)
			profiles += fmt.Sprintf(`  - name: %s
    trafficRoutingMethod: Priority
    monitorConfig: {%s, intervalInSeconds: 1, toleratedNumberOfFailures: 1, holdDown: 0s}
    endpoints: [{name: main, target: %q}, {name: standby, target: %q, alwaysServe: Enabled}]
`, name, keys, at[0], at[1])
			backends += fmt.Sprintf(`  - {name: %s-main, url: "http://%s", probe: {%s, interval: 1s, failures: 2, successes: 1}}
  - {name: %[1]s, type: Pool, pool: {services: [{id: %[1]s-main}, {id: standby, priority: 1}]}}
`, name, net.JoinHostPort(at[0], "80"), keys)
			apis += fmt.Sprintf("  - {name: %s, path: /%[1]s, backend: %[1]s}\n", name)
		}
	}
	n.Node = newGatewayIn(t, "namedValues: [{name: password, secret: password}]\n"+profiles+backends+apis)
	// The web server keeps working, so only probes can move requests. It responds with its address.
	web := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Context().Value(http.LocalAddrContextKey))
	})}
	n.NS.Inside(t, func() {
		for network, address := range map[string]string{"tcp4": "0.0.0.0:80", "tcp6": "[::]:80"} {
			l, err := net.Listen(network, address)
			if err != nil {
				t.Error(err)
				return
			}
			go web.Serve(l)
		}
	})
	t.Cleanup(func() { web.Close() })
	return n
}

// newGatewayIn prepares a gateway in a new namespace, with a server certificate in its folder.
func newGatewayIn(t *testing.T, sections string) *harness.Node {
	t.Helper()
	hosttest.Need(t, "curl", "openssl")
	ns := hosttest.NewNamespace(t, checked4, checked6, standby4, standby6)
	n := harness.NewNode(t, ns, harness.GatewayNode("West US", ":8080", harness.ClosedAddress),
		harness.APIService("West US", sections))
	harness.WritePrivate(t, n.Path("secrets.key"), harness.RandomHex())
	hosttest.Run(t, "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=a.test",
		"-set_serial", "-5",
		"-keyout", n.Path("key.pem"), "-out", n.Path("cert.pem"))
	return n
}

// spawn starts a command in the node's namespace and folder.
func spawn(t *testing.T, n *harness.Node, line string) *hosttest.Process {
	t.Helper()
	hosttest.Need(t, strings.Fields(line)[0])
	return hosttest.Start(t, nil, n.NS.Command(strings.Fields("env -C "+n.Dir+" "+line)...)...)
}

// expect waits until the probes, the DNS answers and the pools all agree with a health status.
func (n checkedNode) expect(t *testing.T, health string) {
	t.Helper()
	server := n.DNS(t)
	for _, name := range n.names {
		question, addresses := "A ", map[string]string{"up": checked4, "down": standby4}
		if strings.HasSuffix(name, "6") {
			question, addresses = "AAAA ", map[string]string{"up": checked6, "down": standby6}
		}
		member := map[string]string{"up": addresses["up"], "down": standby4}[health]
		hosttest.Eventually(t, harness.StartTime, name+" being "+health, func() (bool, string) {
			var r harness.Reply
			n.NS.Inside(t, func() { r, _ = harness.Ask(server, question+name+".gtm.test") })
			target := n.TargetHealth(t)[name+"/main"]
			if target.Verdict != health || !slices.Equal(r.Answers(), []string{addresses[health]}) {
				return false, fmt.Sprint(target.Verdict, target.LastProbe, r.Text)
			}
			served := hosttest.Run(t, n.NS.Command("curl", "-s", "--noproxy", "*", "127.0.0.1:8080/"+name)...)
			return strings.Contains(served, member), served
		})
	}
}

// expectUnavailable waits until the status says why endpoints and backends cannot be probed.
func (n checkedNode) expectUnavailable(t *testing.T, why string) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, "the status naming "+why, func() (bool, string) {
		all, found := n.Status(t).Problems, map[bool]bool{}
		for _, p := range all {
			if p.Code == "probe_unavailable" && strings.Contains(fmt.Sprint(p), why) {
				found[p.Subject == "prober"] = true
			}
		}
		return len(found) == 2, fmt.Sprint(all)
	})
}

// TestChecksOfRealServers breaks servers so that they still accept connections.
func TestChecksOfRealServers(t *testing.T) {
	harness.Parallel(t)
	const redis = `send: "AUTH {{password}}\r\nGET a\r\n", expect: "$-1"`
	const unverified = "protocol: TLS, tls: {validateCertificateChain: false}, "
	n := newCheckedNode(t, map[string]string{
		"redis":     "protocol: TCP, port: 6379, " + redis,
		"rediss":    unverified + "port: 6380, " + redis,
		"several":   "method: HEAD, additionalChecks: [{protocol: TCP, port: 25}, {protocol: TCP, port: 6379, " + redis + "}]",
		"smtp":      `protocol: TCP, port: 25, greeting: {regex: '^220 .*\n'}, sendHex: 51554954 0d0a, expect: "221"`,
		"tls":       unverified + "port: 465",
		"udp":       "protocol: DNS, port: 53, dns: {name: a.zz, expect: 192.0.2.1}",
		"tcp":       "protocol: DNS, port: 53, dns: {name: a.zz, transport: TCP}",
		"truncated": "protocol: DNS, port: 53, dns: {name: a.zz, type: TXT, expect: xxx}",
	})
	unbound := "server:\nusername: ''\nchroot: ''\ndirectory: ''\nuse-syslog: no\nlocal-zone: . refuse\n" +
		"access-control: 0.0.0.0/0 allow\naccess-control: ::/0 allow\ninterface: " + checked4 + "\ninterface: " + checked6 + "\n"
	records := "local-data: 'a.zz A 192.0.2.1'\nlocal-data: 'a.zz TXT" + strings.Repeat(" "+strings.Repeat("x", 250), 6) + "'\n"
	hosttest.Write(t, n.Dir, "unbound.conf", unbound+records, "password", "hunter2")
	resolver := spawn(t, n.Node, "unbound -d -p -c unbound.conf")
	spawn(t, n.Node, "redis-server --requirepass hunter2 --replica-serve-stale-data no "+
		"--tls-port 6380 --tls-cert-file cert.pem --tls-key-file key.pem --tls-auth-clients no")
	frozen := []*hosttest.Process{
		spawn(t, n.Node, "aiosmtpd -n -l "+checked4+":25"), spawn(t, n.Node, "aiosmtpd -n -l "+checked6+":25"),
		spawn(t, n.Node, "openssl s_server -accept 465 -www -cert cert.pem -key key.pem"),
	}
	n.Start(t)
	n.Ready(t)
	n.expectUnavailable(t, "{{password}}")
	n.Command(t, "secret", "set", "password", "--file", n.Path("password"))
	n.expect(t, "up")

	change := func(primary, zone string, signal syscall.Signal) {
		hosttest.Run(t, n.NS.Command(strings.Fields("redis-cli -a hunter2 replicaof "+primary)...)...)
		hosttest.Write(t, n.Dir, "unbound.conf", unbound+zone)
		resolver.Signal(t, syscall.SIGHUP)
		for _, p := range frozen {
			p.Signal(t, signal)
		}
	}
	change("127.0.0.1 1", "", syscall.SIGSTOP)
	n.expect(t, "down")
	report, _ := hosttest.Attempt(t, "meridian", "--server", n.Server(), "health", "probe", "several4/main")
	checkOutput(t, report, []string{"additionalChecks", "MASTERDOWN", "HEAD /"}, []string{"hunter2"})
	change("no one", records, syscall.SIGCONT)
	n.expect(t, "up")
}

// TestICMPChecks runs a node without root, with a ping socket and with a raw socket.
func TestICMPChecks(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "nft", "setpriv")
	for name, capabilities := range map[string]string{"ping": "-all", "raw": "+net_raw"} {
		t.Run(name, func(t *testing.T) {
			harness.Parallel(t)
			n := newCheckedNode(t, map[string]string{"icmp": "protocol: ICMP"})
			hosttest.Run(t, "sh", "-c", `cp "$(command -v meridian)" "$0" && chown -R 65534:65534 "$0"`, n.Dir)
			n.Start(t, "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--pdeathsig=KILL",
				"--inh-caps="+capabilities, "--ambient-caps="+capabilities, "env", "PATH="+n.Dir)
			n.Ready(t)
			if name == "ping" {
				n.expectUnavailable(t, "net.ipv4.ping_group_range")
				hosttest.Run(t, n.NS.Command("sh", "-c", "echo 65534 65534 >/proc/sys/net/ipv4/ping_group_range")...)
			}
			n.expect(t, "up")
			repair := n.NS.Drop(t, "icmp type echo-reply", "icmpv6 type echo-reply")
			n.expect(t, "down")
			repair()
			n.expect(t, "up")
		})
	}
}

// TestProbesAndRequestsAcceptTheSameServers uses unusual TLS servers. Their certificate has a negative serial number.
func TestProbesAndRequestsAcceptTheSameServers(t *testing.T) {
	harness.Parallel(t)
	const openssl = "openssl s_server -accept %d -www -cert cert.pem -key key.pem "
	servers := []struct {
		command string
		legacy  bool
	}{
		{openssl, false},
		{"node renegotiate.js %d", false},
		{openssl + "-tls1 -cipher ALL:@SECLEVEL=0", true},
		{openssl + "-tls1_2 -cipher AES128-GCM-SHA256", true},
		{openssl + "-tls1_2 -cipher ECDHE-RSA-AES128-SHA256", true},
	}
	endpoints := "profiles:\n- name: tls\n  trafficRoutingMethod: Weighted\n  endpoints:\n"
	backends, apis, accepted := "backends:\n", "apis:\n", map[string]bool{}
	for i, server := range servers {
		for _, allow := range []bool{false, true} {
			name, port := fmt.Sprint("s", i, "-", allow), 4430+i
			keys := fmt.Sprintf("tls: {validateCertificateChain: false, allowLegacy: %t}", allow)
			endpoints += fmt.Sprintf("  - {name: %s, target: 127.0.1.%d, monitorConfig: {protocol: HTTPS, port: %d, %s}}\n",
				name, len(accepted)+1, port, keys)
			backends += fmt.Sprintf("- {name: %s, url: 'https://%s:%d', %s}\n", name, checked4, port, keys)
			apis += fmt.Sprintf("- {name: %s, path: /%[1]s, backend: %[1]s}\n", name)
			accepted[name] = allow || !server.legacy
		}
	}
	n := newGatewayIn(t, endpoints+backends+apis)
	hosttest.Write(t, n.Dir, "renegotiate.js", `const read = require('fs').readFileSync;
require('tls').CLIENT_RENEG_LIMIT = 100;
require('https').createServer({key: read('key.pem'), cert: read('cert.pem'), maxVersion: 'TLSv1.2'}, (q, r) => {
  q.socket.renegotiate({requestCert: true, rejectUnauthorized: false}, () => r.end('ok'));
  setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60)); // as slow as a distant server
}).listen(process.argv[2], () => console.log('ACCEPT'))`)
	for i, server := range servers {
		spawn(t, n, fmt.Sprintf(server.command, 4430+i)).Says(t, harness.StartTime, "ACCEPT")
	}
	n.Start(t)
	n.Ready(t)
	for name, want := range accepted {
		report, _ := hosttest.Attempt(t, "meridian", "--server", n.Server(), "health", "probe", "tls/"+name)
		url := "127.0.0.1:8080/" + name
		_, err := hosttest.Attempt(t, n.NS.Command("curl", "-sfm10", "--fail-early", "--noproxy", "*", url, url)...)
		if strings.Contains(report, name+": ok") != want || (err == nil) != want {
			t.Errorf("%s: got request error %v and %s, want success: %t", name, err, report, want)
		}
	}
}
