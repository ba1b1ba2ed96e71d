package configs_test

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/dnsserver/dnsconfig"
)

func TestNodeDefaults(t *testing.T) {
	const first = "node: {name: West-1, location: West US 2}"
	got, err := configs.ParseNode("/etc/meridian/node.yaml", []byte(first+"\nservice: service.yaml\n"), noEnv)
	if err != nil {
		t.Fatal(err)
	}
	want := &configs.Node{
		Geo:  configs.NodeGeo{BuiltIn: "regions"},
		Name: "west-1", Location: "westus2", Display: "West US 2",
		Roles: configs.Roles{DNS: true, Probe: true, Admin: true}, DataDir: "/var/lib/meridian",
		DNS: configs.NodeDNS{
			Listen: []string{"0.0.0.0:53", "[::]:53"}, NSID: "west-1",
			TCP:       dnsconfig.Limits{Connections: 1000, PerSource: 64, Queries: 10000, IdleTimeout: 10 * time.Second},
			RateLimit: dnsconfig.RateLimit{Answers: 1000},
		},
		Admin:      configs.NodeAdmin{Listen: "127.0.0.1:8053"},
		Log:        configs.NodeLog{Level: slog.LevelInfo, Format: "text"},
		PlanSource: "file", Service: "/etc/meridian/service.yaml",
		History: configs.NodeHistory{Retention: 720 * time.Hour, MaxBytes: 180 << 20},
		Warnings: configs.Problems{{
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
	got, err := configs.ParseNode("conf/node.yaml", []byte(`
node: {name: "a-${NAME}", location: "${PLACE:-Tokyo DC}", roles: [dns, admin], dataDir: state}
dns:
  listen: ["127.0.1.1:${PORT}", ":53"]
  nsid: "${EMPTY:-x}"
  cookieSecretFile: keys/cookie
  tcp: {maxConnections: "7", maxConnectionsPerClient: 6, maxQueriesPerConnection: 5, idleTimeout: PT1M}
  rateLimit: {enabled: false, responsesPerSecond: 4}
probe: {references: ["192.0.2.53:5353", "[2001:db8::53]:53"], limitFastProbes: true}
resolver: {servers: [192.0.2.1, "2001:db8::1", "192.0.2.2:5300"]}
admin: {listen: "[::1]:9000", socket: run/admin.sock}
geo: {builtIn: countries, databases: [/srv/a.mmdb, b.mmdb]}
log: {level: debug, format: json}
planSource: file
service: ../service.yaml
`), env)
	if err != nil {
		t.Fatal(err)
	}
	want := &configs.Node{
		Name: "a-b", Location: "tokyodc", Display: "Tokyo DC", Roles: configs.Roles{DNS: true, Admin: true}, DataDir: "conf/state",
		DNS: configs.NodeDNS{
			Listen: []string{"127.0.1.1:5300", ":53"}, NSID: "x", CookieSecretFile: "conf/keys/cookie",
			TCP:       dnsconfig.Limits{Connections: 7, PerSource: 6, Queries: 5, IdleTimeout: time.Minute},
			RateLimit: dnsconfig.RateLimit{Off: true, Answers: 4},
		},
		Probe: configs.NodeProbe{LimitFastProbes: true, References: []netip.AddrPort{
			netip.MustParseAddrPort("192.0.2.53:5353"), netip.MustParseAddrPort("[2001:db8::53]:53"),
		}},
		Resolver: configs.NodeResolver{Servers: []netip.AddrPort{
			netip.MustParseAddrPort("192.0.2.1:53"), netip.MustParseAddrPort("[2001:db8::1]:53"), netip.MustParseAddrPort("192.0.2.2:5300"),
		}},
		Admin: configs.NodeAdmin{Listen: "[::1]:9000", Socket: "conf/run/admin.sock"},
		Geo:   configs.NodeGeo{BuiltIn: "countries", Databases: []string{"/srv/a.mmdb", "conf/b.mmdb"}},
		Log:   configs.NodeLog{Level: slog.LevelDebug, Format: "json"}, PlanSource: "file", Service: "service.yaml",
		History: configs.NodeHistory{Retention: 720 * time.Hour, MaxBytes: 180 << 20},
	}
	if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })); diff != "" {
		t.Errorf("node (-want +got):\n%s", diff)
	}
}
