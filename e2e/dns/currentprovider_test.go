//go:build linux

package dns

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// providerRecords are added to those of the guide in example.com.
const providerRecords = `@ 60 A 192.0.2.1
@ 60 AAAA 2001:db8::1
chain CNAME www
*.apps CNAME a.apps.gtm
literal CNAME static.gtm
wrong CNAME a.apps.gtm
old A 192.0.2.1
cdn CNAME edge.stale.test.
loop CNAME loop
typo CNAME ww.gtm
closed CNAME closed.gtm
nowild CAA 0 issuewild ";"
lame NS ns.test.
`

const providerService = `name: www
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [203.0.113.20]}
records: |
  static CNAME www
  closed CAA 0 issue "other.example"
locations: [{name: westeurope, gateways: [{name: a, addresses: [192.0.2.1, "2001:db8::1"]}]}]
profiles:
  - {name: www, trafficRoutingMethod: Priority, endpoints: [{name: a, location: westeurope, alwaysServe: Enabled}]}
  - {name: "*.apps", trafficRoutingMethod: Priority, endpoints: [{name: a, profile: www}]}
hostnames:
  - {name: www.example.com, dns: cname}
  - {name: example.com, dns: cname, profile: "*.apps"}
  - {name: "*.apps.example.com", dns: cname, profile: "*.apps"}
`

// startProvider runs BIND with the records of docs/start/current-provider.md, and Unbound.
func startProvider(t *testing.T) *dnsHierarchy {
	addresses := []string{"203.0.113.10/32", "203.0.113.20/32"}
	for _, n := range []string{atRoot, atParent, "29"} {
		addresses = append(addresses, v4(n)+"/32", v6(n)+"/128")
	}
	w := &dnsHierarchy{ns: hosttest.NewNamespace(t, addresses...), dir: hosttest.Folder(t)}
	const apex = "$TTL 3600\n@ SOA ns.test. admin.test. 1 3600 600 86400 60\n"
	hints := ". 3600 NS a.root.\na.root. A " + v4(atRoot) + "\n"
	rootZone, guide := apex+hints+"ns.test. A "+v4(atParent)+"\n", ""
	page := hosttest.Read(t, harness.Root+"/docs/start/current-provider.md")
	for _, block := range regexp.MustCompile("```zone\n([^`]*)").FindAllStringSubmatch(page, -1) {
		guide += block[1]
	}
	var zones []string
	for zone, records := range map[string]string{
		"example.com": guide + providerRecords,
		"stale.test":  "@ 60 A 192.0.2.1\n@ 60 AAAA 2001:db8::99\n@ CAA 0 issue \";\"\nedge A 192.0.2.7\n",
		"static.test": "@ A 192.0.2.1\n@ AAAA 2001:db8::1\n",
		"ipv4.test":   "@ 60 A 192.0.2.1\n",
		"empty.test":  "",
	} {
		hosttest.Write(t, w.dir, zone, apex+"@ NS ns.test.\n"+records)
		rootZone, zones = rootZone+zone+". NS ns.test.\n", append(zones, zone, zone)
	}
	views := view("root", atRoot, ".", "root") + view("provider", atParent, zones...)
	hosttest.Write(t, w.dir, "hints", hints, "root", rootZone, "named.conf",
		w.namedOptions("provider", atRoot, atParent)+views)
	hosttest.Start(t, nil, w.ns.Command("named", "-g", "-n", "1", "-c", w.dir+"/named.conf")...).Says(t,
		harness.StartTime, " running\n")
	w.unbound(t, upstream{number: "29"}, "iterator", "")
	return w
}

// TestCurrentProvider runs zone check for host names that stay at another provider.
func TestCurrentProvider(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t)
	hosttest.Need(t, "ip", "named", "unbound")
	w := startProvider(t)
	serveHosts := func(t *testing.T, more string) string {
		return harness.Serve(t, w.ns, `node: {name: ns1, location: westeurope, roles: [dns, admin], dataDir: state}
dns: {listen: ["203.0.113.10:53", "203.0.113.20:53"]}
resolver: {servers: [`+v4("29")+`]}
admin: {socket: admin.sock}
service: service.yaml
`, providerService+more).Server()
	}
	t.Run("1000 correct names", func(t *testing.T) {
		var hosts strings.Builder
		for i := range 997 {
			fmt.Fprintf(&hosts, "  - {name: h%d.apps.example.com, dns: cname, profile: '*.apps'}\n", i)
		}
		out := hosttest.Run(t, "meridian", "zone", "check", "--strict", "--server", serveHosts(t, hosts.String()))
		if got := strings.Count(out, "\nok: "); got != 1000 {
			t.Errorf("got %d passed checks, want 1000", got)
		}
	})
	t.Run("mistakes", func(t *testing.T) {
		hosts, certificates := "", ""
		for _, row := range providerFindings() {
			if row.check == "dns" {
				hosts += fmt.Sprintf("  - {name: %q, dns: cname}\n", row.host)
			} else {
				certificates += fmt.Sprintf("%q, ", row.host)
			}
		}
		// The node has no secrets key, so it orders nothing.
		server := serveHosts(t, hosts+"certificates: {termsAgreed: true, hosts: ["+certificates+"]}\n")
		out := hosttest.Run(t, "meridian", "zone", "check", "--server", server)
		for _, row := range providerFindings() {
			want := fmt.Sprintf(`%s: %s \(%s\): .*%s`, row.result, regexp.QuoteMeta(row.host), row.check, row.detail)
			if !regexp.MustCompile(want).MatchString(out) {
				t.Errorf("no line matches %s", want)
			}
		}
		if t.Failed() {
			t.Log(out)
		}
		if _, err := hosttest.Attempt(t, "meridian", "zone", "check", "--strict", "--server", server); err == nil {
			t.Error("--strict succeeded despite warnings")
		}
	})
}

type providerFinding struct{ check, host, result, detail string }

func providerFindings() []providerFinding {
	return []providerFinding{
		{"dns", "chain.example.com", "ok", "www.gtm"},
		{"dns", "literal.example.com", "ok", "gtm"},
		{"dns", "wrong.example.com", "WARNING", "another profile"},
		{"dns", "old.example.com", "WARNING", "no CNAME"},
		{"dns", "*.none.example.com", "WARNING", "no CNAME"},
		{"dns", "cdn.example.com", "WARNING", "edge.stale.test"},
		{"dns", "typo.example.com", "WARNING", " ww.gtm"},
		{"dns", "loop.example.com", "WARNING", "loop"},
		{"dns", "a.lame.example.com", "NOT CHECKED", "looking up"},
		{"dns", "stale.test", "WARNING", "to 2001:db8::99, which"},
		{"dns", "static.test", "WARNING", "TTL"},
		{"dns", "ipv4.test", "WARNING", "one IP version"},
		{"dns", "empty.test", "WARNING", "no address"},
		{"caa", "www.gtm.example.com", "ok", "of example.com. allow"},
		{"caa", "cdn.example.com", "ok", "of example.com. allow"},
		{"caa", "closed.example.com", "WARNING", "of closed.gtm.example.com. forbid"},
		{"caa", "a.b.closed.gtm.example.com", "WARNING", "forbid"},
		{"caa", "nowild.example.com", "ok", "every CA"},
		{"caa", "*.nowild.example.com", "WARNING", "issuewild"},
		{"caa", "www.example.net", "ok", "no CAA"},
		{"caa", "a.lame.example.com", "NOT CHECKED", "looking up"},
	}
}
