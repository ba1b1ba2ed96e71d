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

// variedZone returns a zone file with at least the given number of records.
func variedZone(records int) string {
	lines := []string{
		"$ORIGIN move.test.", "$TTL 300", "@ SOA ns.old.test. admin 2026010101 3600 600 86400 60", "@ NS ns.old.test.",
		"@ MX 10 host0", "changed A 192.0.2.1", "shorter TXT same", `odd\.label\032\$ TXT "\"\\;\200" ""`,
		`oblivious HTTPS \# 7 00010000080000`, // the ohttp parameter
		`rare CAA 0 issue "a\\b"`, `rare URI 1 1 "a\\b"`, "rare CERT 4 0 7 YWJj", "rare LOC 52 22 23.123 N 4 53 32.001 W 0m",
	}
	for i := range 20 { // too large for UDP
		lines = append(lines, fmt.Sprintf("large TXT %0200d", i))
	}
	for i := 0; len(lines) < records+2; i++ {
		lines = append(lines, strings.Split(strings.ReplaceAll(`host% A 192.0.2.2
host% A 192.0.2.3
host% 60 AAAA 2001:db8::%
host% MX % HOST%
host% 1d TXT "v=spf1 -all" "Part %"
host% CAA 0 issue "ca%.test"
host% HTTPS 1 . alpn=h2 port=1%
host% SSHFP 4 1 0123456789ABCDEF0123456789abcdef01234567
host% NAPTR 1 % "S" "SIP+D2T" "" _sip._tcp.Host%
host% TYPE65280 \# 2 abcd
_sip._tcp.host% SRV 1 2 5060 host%
Alias% CNAME Host%
out% CNAME cdn%.elsewhere.test.
dangling% CNAME nothing%
*.wild% A 192.0.2.4
%.reverse PTR host%
sub% NS ns.sub%
sub% NS ns.elsewhere.test.
sub% DS 1% 13 2 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
ns.sub% A 192.0.2.5`, "%", fmt.Sprint(i)), "\n")...)
	}
	return strings.Join(lines, "\n") + "\n"
}

// TestMigration imports a zone that BIND serves, compares the two, and exports it again.
func TestMigration(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t)
	hosttest.Need(t, "ip", "named", "named-checkzone")
	t.Run("transfer", func(t *testing.T) { migrate(t, 10_000, "any") })
	t.Run("no transfer", func(t *testing.T) { migrate(t, 100, "none") })
}

func migrate(t *testing.T, records int, allowTransfer string) {
	const same, planted = "1", "2"
	w := &dnsHierarchy{ns: hosttest.NewNamespace(t, v4(same)+"/32", v4(planted)+"/32"), dir: hosttest.Folder(t)}
	zone := variedZone(records)
	views := view("same", same, "move.test", "same.zone") + view("planted", planted, "move.test", "planted.zone")
	hosttest.Write(t, w.dir, "same.zone", zone,
		"planted.zone", strings.NewReplacer("192.0.2.1\n", "192.0.2.9\n", "shorter TXT", "shorter 30 TXT").Replace(zone)+"forgotten MX 1 host0\n",
		"old.conf", w.namedOptions("old", same, planted)+strings.ReplaceAll(views, "primary;", "primary; notify no; allow-transfer { "+allowTransfer+"; };"))
	hosttest.Start(t, nil, w.ns.Command("named", "-g", "-n", "1", "-c", w.dir+"/old.conf")...).Says(t, harness.StartTime,
		" running\n")
	hosttest.Run(t, "meridian", "import", "zone", w.dir+"/same.zone", "--out", w.dir+"/imported")
	document := w.dir + "/imported/service.yaml"
	n := harness.Serve(t, w.ns, `
node: {name: ns1, location: West Europe, roles: [dns, admin], dataDir: state}
dns: {listen: ["0.0.0.0:5300"], rateLimit: {enabled: false}}
resolver: {servers: ["`+v4(same)+`"]}
admin: {socket: admin.sock}
service: `+document, "")

	compare := func(want string, args ...string) string {
		t.Helper()
		out, err := hosttest.Attempt(t, w.ns.Command(append([]string{"meridian", "--server", n.Server(), "--timeout", "1m", "zone", "compare", "--rate", "50000", "--with"}, args...)...)...)
		got := strings.Join(regexp.MustCompile(`(?m)^\S+\. [A-Z0-9]+: .*\n`).FindAllString(out, -1), "")
		if got != "move.test. NS: different data (expected)\nmove.test. SOA: different data (expected)\n"+want || (err == nil) != (want == "") || strings.Contains(out, "incomplete") {
			t.Errorf("compare with %v: %v\n%.4000s\nwant:\n%s", args, err, out, want)
		}
		t.Logf("%.1500s", out)
		return out
	}
	if out := compare("", v4(same)); strings.Contains(out, "cannot be seen") != (allowTransfer == "none") {
		t.Error("the note about unseen names must appear only if the transfer is refused")
	}
	args := []string{v4(planted)}
	if allowTransfer == "none" {
		args = append(args, "--old-zone", w.dir+"/planted.zone")
	}
	compare("changed.move.test. A: different data\nforgotten.move.test. MX: missing in Meridian\nshorter.move.test. TXT: different TTL\n", args...)

	canonical := func(file string) string {
		return strings.ToLower(hosttest.Run(t, w.ns.Command("named-checkzone", "-q", "-i", "local", "-D",
			"move.test", file)...))
	}
	for _, source := range []string{"--server=" + n.Server(), "--file=" + document} {
		exported := map[string]bool{}
		for line := range strings.Lines(canonical(strings.TrimSpace(hosttest.Run(t, "meridian", "zone", "export", source, "--timeout", "1m", "--out", hosttest.Folder(t))))) {
			exported[line] = true
		}
		for line := range strings.Lines(canonical(w.dir + "/same.zone")) {
			if len(exported) < records || !exported[line] && !strings.Contains(line, "ns.old.test.") {
				t.Fatalf("the export with %s has %d records, and lacks %s", source, len(exported), line)
			}
		}
	}
}
