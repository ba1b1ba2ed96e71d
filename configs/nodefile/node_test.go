package nodefile_test

import (
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/dnsserver/dnsconfig"
	"meridian/gateway/gatewayconfig"
)

func TestNodeDefaults(t *testing.T) {
	const first = "node: {name: West-1, location: West US 2}"
	got, err := nodefile.Parse("/etc/meridian/node.yaml", []byte(first+"\nservice: service.yaml\n"), noEnv)
	if err != nil {
		t.Fatal(err)
	}
	want := &nodefile.Node{
		Name: "west-1", Location: "westus2", Display: "West US 2",
		Roles: nodefile.Roles{DNS: true, Probe: true, Admin: true}, DataDir: "/var/lib/meridian",
		DNS: nodefile.DNS{
			Listen: []string{"0.0.0.0:53", "[::]:53"}, NSID: "west-1",
			TCP:       dnsconfig.Limits{Connections: 1000, PerSource: 64, Queries: 10000, IdleTimeout: 10 * time.Second},
			RateLimit: dnsconfig.RateLimit{Answers: 1000},
		},
		Admin:      nodefile.Admin{Listen: "127.0.0.1:8053", Socket: "/var/lib/meridian/admin.sock", AuthRequired: true},
		Log:        nodefile.Log{Level: slog.LevelInfo, Format: "text"},
		PlanSource: "file", Service: "/etc/meridian/service.yaml",
		History: nodefile.History{Retention: 720 * time.Hour, MaxBytes: 180 << 20, AuditBytes: 128 << 20},
		Warnings: yamldoc.Problems{{
			File: "/etc/meridian/node.yaml", Line: 1, Column: 1, Path: "probe.references", Warning: true, Source: first,
			Message: "is not set, so this node will report every target as unhealthy if it loses its own network connection; " +
				"list 1 to 16 addresses that are always reachable, such as the name servers of the parent zone",
		}},
	}
	if diff := cmp.Diff(want, got, cmpAddr()); diff != "" {
		t.Errorf("node (-want +got):\n%s", diff)
	}
}

func TestEveryNodeField(t *testing.T) {
	env := func(name string) (string, bool) {
		value, ok := map[string]string{"NAME": "b", "PORT": "5300", "EMPTY": ""}[name]
		return value, ok
	}
	got, err := nodefile.Parse("conf/node.yaml", []byte(`
node: {name: "a-${NAME}", location: "${PLACE:-Tokyo DC}", roles: [dns, admin], dataDir: state}
dns:
  listen: ["127.0.1.1:${PORT}", ":53"]
  nsid: "${EMPTY:-x}"
  cookieSecretFile: keys/cookie
  tcp: {maxConnections: "7", maxConnectionsPerClient: 6, maxQueriesPerConnection: 5, idleTimeout: PT1M}
  rateLimit: {enabled: false, responsesPerSecond: 4}
probe: {references: ["192.0.2.53:5353", "[2001:db8::53]:53"]}
resolver: {servers: [192.0.2.1, "2001:db8::1", "192.0.2.2:5300"]}
admin: {listen: "[::1]:9000", socket: run/admin.sock}
geo: {databases: [/srv/a.mmdb, b.mmdb]}
log: {level: debug, format: json}
planSource: file
service: ../service.yaml
`), env)
	if err != nil {
		t.Fatal(err)
	}
	want := &nodefile.Node{
		Name: "a-b", Location: "tokyodc", Display: "Tokyo DC", Roles: nodefile.Roles{DNS: true, Admin: true}, DataDir: "conf/state",
		DNS: nodefile.DNS{
			Listen: []string{"127.0.1.1:5300", ":53"}, NSID: "x", CookieSecretFile: "conf/keys/cookie",
			TCP:       dnsconfig.Limits{Connections: 7, PerSource: 6, Queries: 5, IdleTimeout: time.Minute},
			RateLimit: dnsconfig.RateLimit{Off: true, Answers: 4},
		},
		Probe: nodefile.Probe{References: []netip.AddrPort{
			netip.MustParseAddrPort("192.0.2.53:5353"), netip.MustParseAddrPort("[2001:db8::53]:53"),
		}},
		Resolver: nodefile.Resolver{Servers: []netip.AddrPort{
			netip.MustParseAddrPort("192.0.2.1:53"), netip.MustParseAddrPort("[2001:db8::1]:53"), netip.MustParseAddrPort("192.0.2.2:5300"),
		}},
		Admin: nodefile.Admin{Listen: "[::1]:9000", Socket: "conf/run/admin.sock", AuthRequired: true},
		Geo:   nodefile.Geo{Databases: []string{"/srv/a.mmdb", "conf/b.mmdb"}},
		Log:   nodefile.Log{Level: slog.LevelDebug, Format: "json"}, PlanSource: "file", Service: "service.yaml",
		History: nodefile.History{Retention: 720 * time.Hour, MaxBytes: 180 << 20, AuditBytes: 128 << 20},
	}
	if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })); diff != "" {
		t.Errorf("node (-want +got):\n%s", diff)
	}
}

func TestRedirectSettings(t *testing.T) {
	const file = "node: {name: a, location: westus2}\nservice: s.yaml\ngateway:\n  listen: [{address: '192.0.2.1:80'}]\n"
	const proxy = "trustedProxies: [10.0.0.0/8]\n  "
	const settings = "redirectToHttps: true\n  redirectPort: 8443"
	n, err := nodefile.Parse("node.yaml", []byte(file+"  "+proxy+settings), noEnv)
	if want := (gatewayconfig.Redirect{Enabled: true, Port: 8443}); err != nil || n.Gateway.Redirect != want {
		t.Fatalf("got %+v, %v; want %+v", n, err, want)
	}
	for setting, want := range map[string]string{
		"redirectToHttps: true": "never receives HTTPS",
		proxy + "redirectToHttps: true\n  trustedProxyHeaders: []": "X-Forwarded-Proto under trustedProxyHeaders",
		"redirectPort: 8443":                    "together with redirectToHttps",
		"trustedProxyHeaders: [X-User]":         "requires gateway.trustedProxies",
		proxy + "trustedProxyHeaders: [X.User]": "must be a header name",
	} {
		if _, err := nodefile.Parse("node.yaml", []byte(file+"  "+setting), noEnv); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", setting, err, want)
		}
	}
}

func TestRedisSection(t *testing.T) {
	parse := func(keys string) (*nodefile.Node, error) {
		return nodefile.Parse("conf/node.yaml", []byte(`node: {name: a, location: West US 2, roles: [gateway]}
service: service.yaml
gateway: {listen: [{address: "192.0.2.1:80"}], cache: {sizeMiB: 2, redis: {`+keys+`}}}`), noEnv)
	}
	n, err := parse(`address: "r:1", tls: true, caFile: ca.pem, passwordFile: pw`)
	if err != nil {
		t.Fatal(err)
	}
	want := nodefile.RedisSection{
		Address: "r:1", TLS: true, CAFile: "conf/ca.pem", PasswordFile: "conf/pw", KeyPrefix: "meridian", Timeout: yamldoc.Duration(250 * time.Millisecond),
	}
	if g := n.Gateway; *g.Redis != want || g.CacheSize != 2<<20 {
		t.Errorf("got %+v and size %d; want %+v and 2 MiB", g.Redis, g.CacheSize, want)
	}
	for keys, want := range map[string]string{
		`address: "redis://r:1"`:                             "must be host:port",
		`address: "r:1", keyPrefix: "a*"`:                    "may contain only",
		`address: "r:1", timeout: 1m`:                        "between 10ms and 3s",
		`address: "r:1", caFile: ca.pem`:                     "requires tls",
		`address: "r:1", username: u`:                        "requires passwordFile",
		`address: "r:1", passwordSecret: s`:                  "requires node.secretsKeyFile",
		`address: "r:1", passwordSecret: s, passwordFile: f`: "cannot be combined",
	} {
		if _, err := parse(keys); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v; want %s", keys, err, want)
		}
	}
}

func TestQueryLog(t *testing.T) {
	got := parsedNode(t, "service: s.yaml\ndns: {queryLog: {file: q, samplePercent: 0.5, truncateAddresses: true, ipv4PrefixLength: 0}}").DNS.QueryLog
	want := nodefile.QueryLog{Kind: "file", Target: "conf/q", MaxBytes: 64 << 20, MaxFiles: 4, Fraction: 0.005, Truncate: true, IPv6Bits: 48}
	if *got != want {
		t.Errorf("got %+v, want %+v", *got, want)
	}
	for section, want := range map[string]string{
		"{}":                              "exactly one",
		"{file: a, socket: b}":            "exactly one",
		"{file: '-'}":                     "standard output",
		"{address: localhost}":            "host:port",
		"{socket: a, maxFiles: 3}":        "only with file",
		"{file: a, ipv4PrefixLength: 16}": "require truncateAddresses",
		"{file: a, samplePercent: 101}":   "between 0 and 100",
	} {
		_, err := nodefile.Parse("node.yaml", []byte("node: {name: a, location: b}\nservice: s.yaml\ndns: {queryLog: "+section+"}"), noEnv)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", section, err, want)
		}
	}
}

func TestEditionKey(t *testing.T) {
	const rest = "\nnode: {name: a, location: eastus}\nservice: s.yaml\n"
	if _, err := nodefile.Parse("node.yaml", []byte("edition: 2"+rest), noEnv); err != nil {
		t.Error(err)
	}
	for line, want := range map[string]string{
		"edition: 1": "node.yaml:1:10: edition: 1 is not supported: remove this key; see CHANGELOG.md",
		"edition: 0": "edition: 0 is not supported",
		"edition: 3": "edition: 3 is not supported",
		"colour: 1":  "supported keys are node, dns,",
	} {
		_, err := nodefile.Parse("node.yaml", []byte(line+rest), noEnv)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestRemovedKeys(t *testing.T) {
	for line, want := range map[string]string{
		"admin: {socketCaller: name}":    "3:9: admin.socketCaller",
		"admin: {auditView: cluster}":    "3:9: admin.auditView",
		"probe: {limitFastProbes: true}": "3:9: probe.limitFastProbes",
		"geo: {builtIn: regions}":        "3:7: geo.builtIn",
	} {
		_, err := nodefile.Parse("node.yaml", []byte("node: {name: a, location: eastus}\nservice: s.yaml\n"+line), noEnv)
		want = "node.yaml:" + want + ": this key was removed and can be deleted"
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func noEnv(string) (string, bool) { return "", false }

func cmpAddr() cmp.Option { return cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{}) }

// A node must start even if its data directory has too long a path for a socket.
func TestNoDefaultSocketInLongPath(t *testing.T) {
	text := "node: {name: a, location: b, dataDir: /" + strings.Repeat("d", 100) + "}\nservice: s.yaml\n"
	n, err := nodefile.Parse("node.yaml", []byte(text), noEnv)
	if err != nil {
		t.Fatal(err)
	}
	if n.Admin.Socket != "" || !n.Admin.AuthRequired {
		t.Errorf("got %+v, want authentication and no socket", n.Admin)
	}
}
