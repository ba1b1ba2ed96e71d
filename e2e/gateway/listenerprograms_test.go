//go:build linux

package gateway

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// listenerNode is a gateway whose listeners are bound to all addresses of a network
// namespace. The servers behind it are in the same one, at loopback ports.
type listenerNode struct{ *harness.Node }

// Addresses of that namespace: two of the gateway, a load balancer, and clients.
const (
	gateway1, gateway2 = "10.9.0.1", "10.9.0.2"
	balancer           = "10.9.0.3"
	client1, client2   = "10.9.0.4", "10.9.0.5"
)

// TestListenerPrograms runs real clients and servers of non-HTTP protocols through a gateway's
// listeners.
func TestListenerPrograms(t *testing.T) {
	harness.Parallel(t)
	ns := hosttest.NewNamespace(t, gateway1, gateway2, balancer, client1, client2)
	file := strings.Replace(harness.GatewayNode("West US", ":8080", harness.ClosedAddress), "gateway: {listen: [",
		"gateway: {accessLog: {file: access.log}, trustedProxies: ["+balancer+"], listen: [{address: ':8443', tls: true, certificate: db.pem, key: db.key}, ", 1)
	n := listenerNode{harness.NewNode(t, ns, file, harness.APIService("West US", `
listeners:
  - {name: redis, port: 6379, backend: redis}
  - {name: databases, port: 5432, tls: passthrough, routes: [{serverNames: [orders.db.test], backend: orders}, {serverNames: ["*.db.test"], backend: others}]}
  - {name: decrypted, port: 5433, tls: terminate, routes: [{serverNames: [orders.db.test], backend: orders-tls}, {serverNames: [stock.db.test], backend: others}]}
  - {name: names, protocol: UDP, port: 53, backend: names}
  - {name: web, port: 80, backend: web}
  - {name: balanced, port: 81, backend: web, acceptProxyProtocol: true}
  - {name: mariadb, port: 3306, backend: mariadb}
backends:
  - {name: mariadb, url: "tcp://`+gateway2+`:7008", probe: {expect: {hex: "00 00 00 0a"}, interval: 1s}}
  - {name: redis-1, url: "tcp://127.0.0.1:7001"}
  - {name: redis-2, url: "tcp://127.0.0.1:7002"}
  - {name: redis, type: Pool, pool: {services: [{id: redis-1}, {id: redis-2}]}}
  - {name: orders, url: "tcp://127.0.0.1:7003"}
  - {name: orders-tls, url: "tls://127.0.0.1:7003", tls: {caFile: db.pem, serverName: orders.db.test}}
  - {name: others, url: "tcp://127.0.0.1:7004"}
  - {name: names, url: "udp://127.0.0.1:7005"}
  - {name: web, url: "tcp://127.0.0.1:7006", proxyProtocol: v2}
`))}
	harness.WritePrivate(t, n.Path("secrets.key"), harness.RandomHex())
	cert, key := harness.Certificate(t, time.Now().Add(time.Hour), "orders.db.test", "stock.db.test")
	hosttest.Write(t, n.Dir, "db.pem", string(cert))
	harness.WritePrivate(t, n.Path("db.key"), string(key))
	n.Start(t)
	n.Ready(t)
	t.Run("redis", n.redis)
	t.Run("postgresql", n.postgresql)
	t.Run("mariadb", n.mariadb)
	t.Run("dns", n.names)
	t.Run("proxy protocol", n.proxyProtocol)

	n.Metric(t, `meridian_listener_connections_total\{listener="redis",outcome="here"\} [1-9]`)
	hosttest.Eventually(t, harness.StartTime, "the access log having a connection", func() (bool, string) {
		text := hosttest.Read(t, n.Path("access.log"))
		return strings.Contains(text, `"listener":"databases","server_name":"stock.db.test"`), text
	})
}

// from runs a program in the node's namespace.
func (n listenerNode) from(t *testing.T, args ...string) string {
	t.Helper()
	return strings.TrimSpace(hosttest.Run(t, n.NS.Command(args...)...))
}

// redis checks that connections are spread over two servers. When one stops, the other takes the
// new connections and keeps its open ones.
func (n listenerNode) redis(t *testing.T) {
	hosttest.Need(t, "redis-server", "redis-cli")
	servers := map[string]*hosttest.Process{}
	for _, port := range []string{"7001", "7002"} {
		servers[port] = hosttest.Start(t, nil, n.NS.Command("redis-server", "--port", port, "--bind", "127.0.0.1",
			"--save", "", "--dir", n.Dir)...)
		servers[port].Says(t, harness.StartTime, "Ready to accept connections")
		n.from(t, "redis-cli", "-p", port, "set", "server", port)
	}
	ask := func(args ...string) string {
		t.Helper()
		return n.from(t, append([]string{"redis-cli", "-h", gateway1}, args...)...)
	}
	seen := map[string]bool{}
	hosttest.Eventually(t, harness.StartTime, "both servers answering", func() (bool, string) {
		seen[ask("get", "server")] = true
		return seen["7001"] && seen["7002"], fmt.Sprint(seen)
	})

	const commands = 10_000
	hosttest.Write(t, n.Dir, "commands", strings.Repeat("INCR counter\r\n", commands))
	if got := ask("eval", "return #ARGV[1]", "0", strings.Repeat("x", 100_000)); got != "100000" {
		t.Errorf("a long argument: got %q, want its length", got)
	}
	if got := n.from(t, "sh", "-c", "redis-cli --pipe -h "+gateway1+" < "+n.Path("commands")); !strings.Contains(got, fmt.Sprintf("errors: 0, replies: %d", commands)) {
		t.Errorf("%d commands at once: got %q", commands, got)
	}

	subscriber := hosttest.Start(t, nil, n.NS.Command("redis-cli", "-h", gateway1, "subscribe", "news")...)
	subscriber.Says(t, harness.StartTime, "subscribe")
	stays, stops := "7001", "7002"
	if n.from(t, "redis-cli", "-p", stops, "pubsub", "numsub", "news") == "news\n1" {
		stays, stops = stops, stays
	}
	servers[stops].Kill()
	for range 20 {
		if got := ask("get", "server"); got != stays {
			t.Errorf("server %s has stopped: got an answer of %q, want %s", stops, got, stays)
		}
	}
	if got := ask("publish", "news", "still here"); got != "1" {
		t.Errorf("got %q subscribers, want 1", got)
	}
	subscriber.Says(t, harness.StartTime, "still here")
}

// postgresql checks that SNI selects the database, which presents its own certificate unless the
// gateway terminates TLS.
func (n listenerNode) postgresql(t *testing.T) {
	bins, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(bins) == 0 {
		hosttest.Missing(t, "initdb of PostgreSQL")
	}
	bin := filepath.Dir(bins[len(bins)-1])
	dir := hosttest.Folder(t)
	hosttest.Write(t, dir, "hba", "host all all 127.0.0.1/32 trust\n")
	hosttest.Run(t, "cp", "-a", n.Path("db.pem"), n.Path("db.key"), dir)
	hosttest.Run(t, "chown", "-R", "nobody", dir) // PostgreSQL refuses to run as root
	user := func(args ...string) []string {
		return append([]string{"setpriv", "--reuid=nobody", "--clear-groups", "env", "LC_ALL=C"}, args...)
	}
	hosttest.Run(t, user(bin+"/initdb", "--no-sync", "--auth=trust", "--username=postgres", dir+"/orders")...)
	hosttest.Run(t, "cp", "-a", dir+"/orders", dir+"/stock")
	for name, port := range map[string]string{"orders": "7003", "stock": "7004"} {
		p := hosttest.Start(t, nil, n.NS.Command(user(bin+"/postgres", "-D", dir+"/"+name, "-p", port, "-c",
			"cluster_name="+name,
			"-c", "unix_socket_directories=", "-c", "hba_file="+dir+"/hba", "-c", "shared_buffers=1MB",
			"-c", "ssl=on", "-c", "ssl_cert_file="+dir+"/db.pem", "-c", "ssl_key_file="+dir+"/db.key")...)...)
		p.Says(t, harness.StartTime, "ready to accept connections")
	}
	ask := func(host, port, mode string) (string, error) {
		return hosttest.Attempt(t, n.NS.Command(bin+"/psql", "-XAtc",
			"SELECT current_setting('cluster_name'), ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()",
			fmt.Sprintf("host=%s hostaddr=%s port=%s user=postgres sslmode=%s sslrootcert=%s/db.pem", host, gateway1, port, mode, dir))...)
	}
	for _, c := range []struct{ what, host, port, want string }{
		{"passed through", "orders.db.test", "5432", "orders|t\n"},
		{"passed through to another one", "stock.db.test", "5432", "stock|t\n"},
		{"decrypted and encrypted again", "orders.db.test", "5433", "orders|t\n"},
		{"decrypted", "stock.db.test", "5433", "stock|f\n"},
	} {
		if got, err := ask(c.host, c.port, "verify-full"); err != nil || got != c.want {
			t.Errorf("%s: got %q, %v, want %q", c.what, got, err, c.want)
		}
	}
	for host, mode := range map[string]string{"elsewhere.test": "require", "orders.db.test": "disable"} {
		if got, err := ask(host, "5432", mode); err == nil {
			t.Errorf("%s, TLS %s: got %q, want the connection refused", host, mode, got)
		}
	}
}

// mariadb checks the manual's recipe. The probe notices that the server has blocked the gateway, and
// skip-name-resolve prevents the blocking. The server is not on 127.0.0.1, which is never blocked.
func (n listenerNode) mariadb(t *testing.T) {
	hosttest.Need(t, "mariadbd", "mariadb", "unshare")
	dir := hosttest.Folder(t)
	hosttest.Write(t, dir, "hosts", gateway2+" gateway.test\n") // errors are not counted while the reverse lookup fails
	serve := func(option string) *hosttest.Process {
		p := hosttest.Start(t, nil, n.NS.Command("unshare", "-m", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`,
			dir+"/hosts", "mariadbd", "--no-defaults", "--user=root", "--datadir="+dir, "--socket="+dir+"/socket",
			"--port=7008", "--skip-grant-tables", "--skip-innodb", "--default-storage-engine=MyISAM",
			"--max-connect-errors=2", option)...)
		p.Says(t, harness.StartTime, "ready for connections")
		return p
	}
	await := func(want string, command ...string) {
		t.Helper()
		hosttest.Eventually(t, harness.StartTime, want, func() (bool, string) {
			got, err := hosttest.Attempt(t, n.NS.Command(command...)...)
			got = fmt.Sprint(got, err)
			return strings.Contains(got, want), got
		})
	}
	probe := []string{"meridian", "--server", n.Server(), "backend", "show", "mariadb", "-o", "json"}
	client := []string{"mariadb", "--no-defaults", "-h", gateway1, "-Ne", "SELECT 111111 * 2"}

	server := serve("--skip-name-resolve=OFF")
	await(`"reason": "body"`, probe...)
	await("1129", client...)
	server.Kill()

	serve("--skip-name-resolve")
	await("ENOUGH", "mariadb", "--no-defaults", "--socket="+dir+"/socket", "-Ne", "SELECT UPPER('enough') "+
		"FROM information_schema.global_status WHERE variable_name = 'aborted_connects' AND variable_value > 3")
	await(`"health": "up"`, probe...)
	await("222222", client...)
}

// names checks that each DNS client gets its own complete answers, from the address that it
// queried.
func (n listenerNode) names(t *testing.T) {
	hosttest.Need(t, "named", "dig")
	const clients = 200
	hosttest.Write(t, n.Dir,
		"zone", fmt.Sprintf("$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.1\n$GENERATE 1-%d n$ TXT answer-$\nbig TXT%s\n",
			clients, strings.Repeat(` "`+strings.Repeat("x", 250)+`"`, 14)),
		"named.conf", fmt.Sprintf(`options { directory %q; pid-file none; session-keyfile none; lock-file none; listen-on port 7005 { 127.0.0.1; };
listen-on-v6 { none; }; dnssec-validation no; recursion no; max-udp-size 4096; rate-limit { }; };
controls { };
zone "example.test" { type primary; file "zone"; };
`, n.Dir))
	p := hosttest.Start(t, nil, n.NS.Command("named", "-g", "-n", "1", "-c", n.Path("named.conf"))...)
	p.Says(t, harness.StartTime, " running\n")
	var questions, want strings.Builder
	for i := 1; i <= clients; i++ { // dig asks each from a port of its own
		fmt.Fprintf(&questions, "n%d.example.test TXT\n", i)
		fmt.Fprintf(&want, "\"answer-%d\"\n", i)
	}
	hosttest.Write(t, n.Dir, "questions", questions.String())
	for from, to := range map[string]string{client1: gateway1, client2: gateway2} {
		if got := hosttest.Run(t, n.NS.Command("dig", "+short", "+time=10", "@"+to, "-b", from, "-f", n.Path("questions"))...); got != want.String() {
			t.Errorf("%d questions of %s to %s: got\n%s", clients, from, to, got)
		}
		got := n.from(t, "dig", "+notcp", "+ignore", "+bufsize=4096", "@"+to, "-b", from, "big.example.test", "TXT")
		if strings.Count(got, "x") < 14*250 || !strings.Contains(got, "SERVER: "+to+"#53") {
			t.Errorf("a large answer from %s to %s: got\n%s", to, from, got)
		}
	}
}

// proxyProtocol checks that the backend sees the client's address, even through a load balancer.
func (n listenerNode) proxyProtocol(t *testing.T) {
	hosttest.Need(t, "haproxy", "curl")
	hosttest.Write(t, n.Dir, "haproxy.cfg", fmt.Sprintf(`
defaults
  timeout connect 10s
  timeout client 1m
  timeout server 1m
frontend server
  mode http
  bind 127.0.0.1:7006 accept-proxy
  http-request return status 200 content-type text/plain lf-string "%%[src]:%%[src_port] to %%[dst]:%%[dst_port]"
listen balancer
  mode tcp
  bind %[1]s:7007
  server gateway %[2]s:81 send-proxy-v2 source %[1]s
`, balancer, gateway1))
	hosttest.Start(t, nil, n.NS.Command("haproxy", "-db", "-f", n.Path("haproxy.cfg"))...)
	ask := func(args ...string) (string, error) {
		return hosttest.Attempt(t, n.NS.Command(append([]string{"curl", "-sS"}, args...)...)...)
	}
	hosttest.Eventually(t, harness.StartTime, "HAProxy answering", func() (bool, string) {
		got, err := ask("--haproxy-protocol", "http://127.0.0.1:7006")
		return err == nil, got
	})
	for _, c := range []struct {
		what, want string
		args       []string
	}{
		{"a client", client1 + ":20000 to " + gateway1 + ":80", []string{"--interface", client1, "http://" + gateway1}},
		{"one before a load balancer", client2 + ":20000 to " + balancer + ":7007", []string{"--interface", client2, "http://" + balancer + ":7007"}},
		{"curl as a load balancer", balancer + ":20000 to " + gateway2 + ":81", []string{"--interface", balancer, "--haproxy-protocol", "http://" + gateway2 + ":81"}},
	} {
		if got, err := ask(append(c.args, "--local-port", "20000")...); err != nil || got != c.want {
			t.Errorf("%s: the server sees %q, %v, want %q", c.what, got, err, c.want)
		}
	}
	if got, err := ask("--interface", client1, "--haproxy-protocol", "http://"+gateway1+":81"); err == nil {
		t.Errorf("a client that is no load balancer, and says so: got %q, want it refused", got)
	}
	harness.ExitsWith(t, 0, "proxy_header", n.Server(), "listener", "show", "balanced")
}
