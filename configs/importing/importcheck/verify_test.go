package importcheck_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/configs/importing"
	"meridian/configs/importing/dnsimport"
	"meridian/configs/importing/importcheck"
)

const primary, secondary = `,"SetIdentifier":"p","Failover":"PRIMARY"`, `,"SetIdentifier":"s","Failover":"SECONDARY"`

func record(name, rrtype, value, more string) string {
	return fmt.Sprintf(`{"Name":"%s.z.test.","Type":%q,"TTL":60,"ResourceRecords":[{"Value":%q}]%s}`, name, rrtype, value, more)
}

func alias(name, rrtype, target string, evaluate bool, more string) string {
	return fmt.Sprintf(`{"Name":"%s.z.test.","Type":%q,"AliasTarget":{"DNSName":%q,"EvaluateTargetHealth":%t}%s}`,
		name, rrtype, target, evaluate, more)
}

// checked adds a health check of host to a record set.
func checked(set, host string) string {
	return strings.TrimSuffix(set, "}") +
		fmt.Sprintf(`,"HealthCheckId":%q}{"Id":%[1]q,"HealthCheckConfig":{"Type":"HTTP","IPAddress":%[1]q}}`, host)
}

func server(name, address, more string) string {
	return checked(record(name, "A", address, more), address)
}

func country(code string) string {
	code, part, _ := strings.Cut(code, "-")
	return fmt.Sprintf(`,"SetIdentifier":"%s%s","GeoLocation":{"CountryCode":%[1]q,"SubdivisionCode":%[2]q}`, code, part)
}

func weight(id string, n int) string { return fmt.Sprintf(`,"SetIdentifier":%q,"Weight":%d`, id, n) }

func failover() string {
	return server("a", "192.0.2.1", primary) + server("a", "192.0.2.2", secondary)
}

func dualStack() (out string) {
	for _, rrtype := range []string{"A", "AAAA"} {
		out += alias("a", rrtype, "one.test.", false, primary) + alias("a", rrtype, "two.test.", false, secondary)
	}
	return out
}

// load imports a listing or a zone file, and compiles the document after replacing pairs of strings.
func load(tb testing.TB, input string, edits ...string) (*configs.Service, *importing.Result) {
	tb.Helper()
	source := importing.Source{Name: "in", Data: []byte(input + "\n")}
	o := dnsimport.Options{Zone: "z.test", Check: configs.JudgeImport(configs.Options{})}
	var r *importing.Result
	if input[0] == '{' {
		r = dnsimport.Route53([]importing.Source{source}, o)
	} else {
		r = dnsimport.ZoneFile(source, nil, o)
	}
	document := strings.NewReplacer(edits...).Replace(string(r.Document))
	b, err := configs.NewBundle("service.yaml", []byte(document), nil)
	if err != nil {
		tb.Fatal(err, r.Refused, r.Groups)
	}
	s, err := b.Compile(configs.Options{})
	if err != nil {
		tb.Fatal(err, document)
	}
	return s, r
}

// differences returns the reasons and notes that Verify adds.
func differences(tb testing.TB, s *configs.Service, r *importing.Result) (out []string) {
	tb.Helper()
	before, notes, complete := append([]importing.Group{}, r.Groups...), len(r.Changed), r.Complete()
	if err := importcheck.Verify(s, r); err != nil || r.Complete() != complete {
		tb.Fatalf("got error %v and complete %t, want none and %t", err, r.Complete(), complete)
	}
	for i, g := range r.Groups {
		for _, reason := range g.Reasons[len(before[i].Reasons):] {
			out = append(out, g.Name+" "+g.Type+": "+reason)
		}
	}
	for _, n := range r.Changed[notes:] {
		out = append(out, n.Message)
	}
	return out
}

func TestDamagedDocuments(t *testing.T) {
	const zone = "* 60 A 192.0.2.1\nt 60 TXT Text\nsub 60 NS ns.sub\nns.sub 60 A 192.0.2.3\nw 60 CNAME t"
	geo := server("a", "192.0.2.1", country("DE")) + server("a", "192.0.2.2", country("FR"))
	weighted := server("a", "192.0.2.1", weight("x-us-east-1", 1)) + server("a", "192.0.2.2", weight("y", 255))
	for _, tc := range []struct{ input, old, damaged, want string }{
		{zone, "Text", "text", `never answers with "Text"`},
		{zone, "t 60", "t 61", "TTL is 61"},
		{zone, "192.0.2.1", `192.0.2.1\n* 60 A 192.0.2.9`, "can answer with 192.0.2.9"},
		{zone, "sub 60 NS", "sub 60 PTR", "NS: Meridian never"},
		{zone, "192.0.2.3", "192.0.2.4", "never answers with 192.0.2.3"},
		{zone, "CNAME t", "CNAME u", "never answers with t.z.test"},
		{zone, "t 60", `x.y 60 TXT x\nt 60`, "x.y.z.test, y.z.test"},
		{zone, `ns1.placeholder.invalid"`, `ns1.z.test","addresses":["192.0.2.53"]`, "use: ns1.z.test"},
		{failover(), "192.0.2.2", "192.0.2.9", "can answer with 192.0.2.9"},
		{failover(), "Priority", "Weighted", "the standby 192.0.2.2"},
		{failover(), `"name":"s"`, `"name":"s","endpointStatus":"Disabled"`, "never answers with 192.0.2.2"},
		{failover(), `"name":"a"`, `"name":"b"`, "never answers"},
		{failover(), `"ttl":60`, `"ttl":5`, "TTL is 5"},
		{geo, `["DE"]`, `["AT"]`, "clients in DE"},
		{weighted, "Weighted", "Priority", "only if other targets"},
		{weighted, `"used"`, `"all"`, "imported.z.test"},
		{weighted + record("*", "A", "192.0.2.7", ""), `"used"`, `"all"`, " regional.z.test"},
		{dualStack(), `"partialFamilies":true,"sameEndpoint":true,`, "", "no AAAA record: two.test"},
		{dualStack(), `"sameEndpoint":true,`, "", "no AAAA record: one.test"},
	} {
		s, r := load(t, tc.input)
		if got := differences(t, s, r); got != nil {
			t.Errorf("%s: got %q, want no difference", r.Document, got)
		}
		s, r = load(t, tc.input, tc.old, tc.damaged)
		if got := fmt.Sprint(differences(t, s, r)); !strings.Contains(got, tc.want) {
			t.Errorf("%s replaced by %s: got %s, want %q", tc.old, tc.damaged, got, tc.want)
		}
	}
}

func TestNames(t *testing.T) {
	const parent = "* A 192.0.2.8\n_dmarc.tenant TXT x"
	further := []string{
		`"zone":"z.test"`, `"zone":"main.test","hostnames":[{"name":"z.test","dns":"zone"}]`,
		`"name":"a"`, `"name":"a.z.test."`, "t 60", `older.z.test. A 192.0.2.5\nt.z.test. 60`,
	}
	for _, tc := range []struct {
		input, want string
		edits       []string
	}{
		{parent, "[]", nil},
		{parent + " ; cf_tags=cf-proxied:false", "use: tenant.z.test]", nil},
		{"* A 192.0.2.8\nw DYNA geoip!w", "left out: w.z.test]", nil},
		{failover() + record("a", "AAAA", "2001:db8::1", "") + record("*", "A", "192.0.2.1", ""), "use: nested-a-ipv4", nil},
		{failover() + record("t", "TXT", `"x"`, ""), "[]", further},
	} {
		s, r := load(t, tc.input, tc.edits...)
		if got := fmt.Sprint(differences(t, s, r)); !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %s, want %q", tc.input, got, tc.want)
		}
	}
	if err := importcheck.Verify(load(t, parent, "z.test", "other.test")); err == nil {
		t.Error("got no error for a document without the zone")
	}
}

func TestOutageWarnings(t *testing.T) {
	standby := record("a", "A", "192.0.2.2", secondary)
	outer := func(evaluate bool) string {
		return server("b", "192.0.2.1", "") + alias("a", "A", "b.z.test", evaluate, primary) + standby
	}
	for _, tc := range [][2]string{
		{failover(), ""},
		{outer(true), ""},
		{outer(false), "ignores its health"},
		{record("a", "A", "192.0.2.1", primary) + standby, "no health check"},
		{alias("a", "A", "lb.test", true, primary) + standby, "no health check"},
		{alias("a", "A", "lb.test", false, ""), "no other target"},
		{checked(record("a", "A", "192.0.2.1", primary), "192.0.2.9") + standby, "another host"},
		{server("a", "192.0.2.1", country("DE")) + server("a", "192.0.2.2", country("*")), "get 192.0.2.2 during"},
		{server("a", "192.0.2.1", weight("x-us-east-1", 1)) + server("a", "192.0.2.2", weight("y-us-east-1", 1)), "no fallback"},
	} {
		s, r := load(t, tc[0])
		differences(t, s, r)
		if got := warningsOf(r, "a.z.test. A"); !strings.Contains(got, tc[1]) || tc[1] == "" && got != "" {
			t.Errorf("%s: got %q, want %q", tc[0], got, tc[1])
		}
	}
}

func warningsOf(r *importing.Result, group string) (out string) {
	for _, n := range r.Warnings {
		if strings.HasPrefix(n.Message, group+":") {
			out += n.Message
		}
	}
	return out
}

// The first group of each listing must be imported, with no difference besides the reported ones.
func TestUnusualGroups(t *testing.T) {
	pair := func(rrtype, x, y string) string {
		return record("w", rrtype, x, weight("x", 1)) + record("w", rrtype, y, weight("y", 1))
	}
	world, delegation := record("a", "A", "192.0.2.2", country("*")), record("d", "NS", "ns.test.", "")
	latency := alias("l", "A", "LB.test.", false, `,"SetIdentifier":"x","Region":"eu-west-1"`)
	for _, tc := range [][3]string{
		{world + record("a", "A", "192.0.2.1", country("UA-43")), `without the record for "UA-43"`, "never answers with 192.0.2.1"},
		{world + record("a", "A", "0.0.0.0", country("KP")), `"target":"192.0.2.0"`},
		{pair("CNAME", "x.app.z.test", "y.app.z.test") + alias("*.app", "A", "lb.test", false, ""), `"profile":"*.app"`},
		{pair("CNAME", "a.z.test", "out.test") + server("a", "192.0.2.1", ""), `"y" is flattened`},
		{pair("TXT", `"heritage=external-dns,owner=x"`, `"heritage=external-dns,owner=y"`), "owner=y"},
		{delegation + alias("d", "A", "lb.test", false, "") + server("x.d", "192.0.2.1", ""), "hidden by the delegation"},
		{world + alias("a", "A", "lb.test", false, country("DE")) + latency, `"lb.test","location":"eu-west-1"`},
	} {
		s, r := load(t, tc[0])
		if got := fmt.Sprint(r.Groups, r.Refused, string(r.Document)); r.Groups[0].Status == importing.Unsupported || !strings.Contains(got, tc[1]) {
			t.Errorf("got %s, want the first group and %q", got, tc[1])
		}
		for _, got := range differences(t, s, r) {
			if !strings.Contains(got, "nested-") && (tc[2] == "" || !strings.Contains(got, tc[2])) {
				t.Errorf("%s: got the difference %q", tc[0], got)
			}
		}
	}
}

func TestAliasesShareTheirSimulation(t *testing.T) {
	allocated := func(aliases int) uint64 {
		var listing strings.Builder
		for i := range 60 {
			listing.WriteString(server("pool", fmt.Sprint("192.0.2.", i+1), weight(fmt.Sprint(i, "-us-east-1"), 1)))
		}
		for i := range aliases {
			listing.WriteString(alias(fmt.Sprint("tenant", i), "A", "pool.z.test", true, ""))
		}
		s, r := load(t, listing.String())
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		differences(t, s, r)
		runtime.ReadMemStats(&after)
		if got := len(r.Warnings); got != aliases+1 {
			t.Errorf("got %d warnings, want one for the pool and each of %d aliases", got, aliases)
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(1), allocated(100); many > 10*few {
		t.Errorf("got %d bytes for one alias and %d for 100, want at most 10 times as many", few, many)
	}
}

func BenchmarkVerify(b *testing.B) {
	var listing strings.Builder
	for i := range 5000 {
		listing.WriteString(strings.ReplaceAll(failover(), "a.z.test", fmt.Sprintf("a%d.z.test", i)))
	}
	for name, input := range map[string]string{
		"records": "* A 192.0.2.1\n$GENERATE 1-99999 h.p$ A 192.0.2.2", "profiles": listing.String(),
	} {
		b.Run(name, func(b *testing.B) {
			s, r := load(b, input)
			for b.Loop() {
				differences(b, s, r)
			}
		})
	}
}
