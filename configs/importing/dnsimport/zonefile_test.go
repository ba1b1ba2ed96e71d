package dnsimport_test

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"meridian/configs"
	"meridian/configs/importing"
	"meridian/configs/importing/dnsimport"
	"meridian/configs/yamldoc"
)

const zoneHead = "$ORIGIN example.com.\n$TTL 60\n"

// importZoneText imports a zone file and checks the YAML form of the document. It returns the static
// records, and a report that consists of the notes, the groups and the document.
func importZoneText(t *testing.T, text string) (r *importing.Result, records, report string) {
	t.Helper()
	files := fstest.MapFS{
		"hosts": {Data: []byte("a A 192.0.2.1\n$ORIGIN other\nb A nonsense")},
		"loop":  {Data: []byte("$INCLUDE loop\n$INCLUDE loop\n")},
	}
	check := configs.JudgeImport(configs.Options{})
	r = dnsimport.ZoneFile(importing.Source{Name: "z", Data: []byte(text)}, func(name string) ([]byte, error) { return fs.ReadFile(files, name) }, dnsimport.Options{Check: check})
	lines := []string{fmt.Sprint(r.Changed, r.Ignored, r.Refused), string(r.Document)}
	for _, g := range r.Groups {
		lines = append(lines, fmt.Sprint(g.Status, " ", g.Note()))
		if g.Status != importing.Exact && len(g.Reasons) == 0 {
			t.Errorf("%v has no reason", g)
		}
	}
	var doc struct{ Records string }
	if r.Document != nil {
		written, err := yamldoc.FormatYAML(r.Document, "")
		if problems := check(written, nil); err != nil || len(problems) > 0 || json.Unmarshal(r.Document, &doc) != nil {
			t.Fatalf("invalid document: %v, %v\n%s", err, problems, written)
		}
	} else if len(r.Refused) == 0 {
		t.Error("got neither a document nor a reason")
	}
	return r, strings.TrimSpace(doc.Records), strings.Join(lines, "\n")
}

type zoneCase struct {
	name, text, records string
	report              []string
}

func zoneCases() []zoneCase {
	long := strings.Repeat("x", 255)
	return []zoneCase{
		{
			"syntax", zoneHead + "* IN 1h A 192.0.2.1\n MX ( 10 ; (\n mail )\na\\.b\\032c TXT \"x;\\\"\\200\" y\n\\$d TXT a b\nu TYPE999 \\# 1 ff\ng TYPE16 \\# 2 0161\nl TXT \"" + long + "y\"",
			"* 3600 A 192.0.2.1\n* 60 MX 10 mail.example.com.\na\\.b\\ c 60 TXT \"x;\\\"\\200\" \"y\"\n\\$d 60 TXT \"a\" \"b\"\nu 60 TYPE999 \\# 1 ff\ng 60 TXT \"a\"\nl 60 TXT \"" + long + "\" \"y\"",
			nil,
		},
		{
			"duplicates and TTLs", zoneHead + "a 30 MX 1 m\na MX 1 M\na MX 2 n", "a 30 MX 1 m.example.com.\na 30 MX 2 n.example.com.",
			[]string{"approximated z: line 3: a.example.com. MX: the records have different TTLs"},
		},
		{
			"delegation", zoneHead + "sub NS ns.sub\nns.sub A 192.0.2.1\nx.sub TXT x\nexample.net. A 192.0.2.2", "sub 60 NS ns.sub.example.com.\nns.sub 60 A 192.0.2.1",
			[]string{"unsupported z: line 5: x.sub.example.com. TXT", "unsupported z: line 6: example.net. A: the name is outside"},
		},
		{
			"conflicts", zoneHead + "a CNAME b\na A 192.0.2.1\n@ MX 1 a\n@ MX 2 c\nc CNAME example.net.\nd A 192.0.2.1\nd A 192.0.2\ne URL http://x",
			"a 60 A 192.0.2.1\n@ 60 MX 1 a.example.com.\n@ 60 MX 2 example.net.\nc 60 CNAME example.net.",
			[]string{"conflicts with A on line 4", "approximated z: line 5", "unsupported z: line 9: d.example.com. A: 192.0.2:", "unsupported z: line 10"},
		},
		{"no directives", "example.com. SOA ns me SERIAL 2h 1h 1w 900\nns1 A 192.0.2.1", "ns1 900 A 192.0.2.1", []string{`"minimum":900`}},
		{"negative TTL", "$ORIGIN .\nexample.com 120 SOA ns. me.example.com. 1 2h 1 1 900\n", "", []string{`"retry":60,"expire":7201,"minimum":120`}},
		{
			"generate", zoneHead + "$GENERATE 9-11/2 h${1,3,x} A 192.0.2.$\n$GENERATE 26-26 ${0,5,n} 5 MX \"$ m$\"",
			"h00a 60 A 192.0.2.9\nh00c 60 A 192.0.2.11\na.1.0 5 MX 26 m26.example.com.", nil,
		},
		{
			"include", zoneHead + "x TXT x\n$INCLUDE hosts sub\n MX 1 m", "x 60 TXT \"x\"\na.sub 60 A 192.0.2.1\nx 60 MX 1 m.example.com.",
			[]string{"unsupported hosts: line 3: b.other.sub.example.com. A", "hosts: the last line has no line break"},
		},
		{
			"signed transfer", "; <<>> DiG 9 <<>> axfr example.com\nexample.com. 60 SOA n. m.example.com. 1 2h 1h 1w 30\n DNSKEY 257 3 13 AAAA\n NSEC @ SOA\nexample.com. 60 SOA n. m.example.com. 1 2h 1h 1w 30\nkey. 0 ANY TSIG hmac-sha256. 1",
			"",
			[]string{"NSEC records (1)", "DNSKEY: the zone is signed", `"minimum":30`},
		},
		{
			"Cloudflare", "example.com 3600 IN SOA a.ns.cloudflare.com. dns.cloudflare.com. 1 10000 2400 604800 3600\nexample.com. 1 IN CNAME app.example.net.\nexample.com. 1 IN MX 1 example.net.\n" +
				"w.example.com. 1 IN A 192.0.2.10 ; note cf_tags=cf-proxied:true\nt.example.com. 1 IN CNAME x.cfargotunnel.com. ; cf_tags=cf-proxied:true\nexample.com. 1 IN HTTPS 1 . alpn=\"h2\"",
			"@ 300 MX 1 example.net.\nw 300 A 192.0.2.10",
			[]string{`"ttl":300,"flatten":true`, "w.example.com. A: proxied", "unsupported z: line 5", "unsupported z: line 6"},
		},
		{"old Cloudflare", ";; Domain: example.com\n;; Exported: 2017\n$ORIGIN .\n@ 60 IN SOA n. m. 1 2h 1h 1w 60\nw.example.com. 1 IN A 192.0.2.1", "w 300 A 192.0.2.1", nil},
		{"TTL 1 elsewhere", zoneHead + "w 1 A 192.0.2.1", "w 1 A 192.0.2.1", nil},
		{
			"Azure", "; Exported zone file from Azure DNS\n$ORIGIN example.com\nw 60 IN CNAME app.example.net\n@ 60 AZURE ALIAS A /subscriptions/1", "w 60 CNAME app.example.net.",
			[]string{"unsupported z: line 4", "/subscriptions/1"},
		},
		{
			"cli53", zoneHead + `w A 192.0.2.1 ; AWS routing="WEIGHTED" weight=3 identifier="one a"
w A 192.0.2.2 ; AWS routing="WEIGHTED" weight=1 identifier="two"
@ 86400 AWS ALIAS A w $self false
x A 192.0.2.3 ; AWS routing="NEW" identifier="x"
f A 192.0.2.4 ; AWS routing="FAILOVER" failover="PRIMARY" healthCheckId="hc-1" identifier="p"
t TXT "\200"`, `t 60 TXT "\200"`,
			[]string{`"Weighted"`, `"weight":3`, `"name":"@"`, "unsupported z: line 6", "hc-1"},
		},
	}
}

// exportCases are files that a reader of the standard syntax would misread without any error.
func exportCases() []zoneCase {
	soa := func(server string) string { return zoneHead + "@ SOA " + server + " m.example.net. 1 2h 1h 1w 60\n" }
	const (
		targets = "@ MX 1 mx.example.net\na.eu A 192.0.2.1\nb CNAME a.eu"
		inZone  = "\na.eu 60 A 192.0.2.1\nb 60 CNAME a.eu.example.com."
		texts   = "@ IN TXT v=spf1 -all\nk IN TXT k=rsa; p=AB"
	)
	return []zoneCase{
		{"targets in BIND", zoneHead + targets, "@ 60 MX 1 mx.example.net.example.com." + inZone, []string{"MX: the target has no trailing dot"}},
		{"targets at AWS", soa("n.awsdns-1.com.") + targets, "@ 60 MX 1 mx.example.net." + inZone, []string{"approximated z: line 4"}},
		{
			"targets beside an alias", soa("n.awsdns-1.com.") + "@ MX 1 mx.example.net\nold AWS ALIAS Z1 x.example.net.", "@ 60 MX 1 mx.example.net.",
			[]string{"approximated z: line 4: example.com. MX: a name without a trailing dot", "older cli53"},
		},
		{"GoDaddy", soa("n.domaincontrol.com.") + "_a._tcp.@ SRV 1 2 3 s.example.net", "_a._tcp 60 SRV 1 2 3 s.example.net.", nil},
		{"text in BIND", zoneHead + texts, "@ 60 TXT \"v=spf1\" \"-all\"\nk 60 TXT \"k=rsa\"", []string{"k.example.com. TXT: the text has no quotes"}},
		{"text at DigitalOcean", soa("ns1.digitalocean.com.") + texts, "@ 60 TXT \"v=spf1 -all\"\nk 60 TXT \"k=rsa; p=AB\"", nil},
		{"punctuation at DigitalOcean", soa("ns1.digitalocean.com.") + `k IN TXT a="b  c" (d) ; e`, `k 60 TXT "a=\"b  c\" (d) ; e"`, nil},
		{"former provider", "; @ SOA ns1.digitalocean.com.\n" + zoneHead + "k IN TXT a ; comment", `k 60 TXT "a"`, nil},
		{"host named like a TLD", soa("n.awsdns-1.com.") + "net CNAME example.net", "net 60 CNAME example.net.", nil},
		{"octal escape", soa("n.awsdns-1.com.") + `k TXT "a\100b"`, `k 60 TXT "adb"`, []string{"approximated z: line 4", "octal"}},
		{"numbered parameters", zoneHead + `s SVCB 1 . alpn=h2 key7="/{?dns}" key8`, `s 60 SVCB 1 . alpn="h2" dohpath="/{?dns}" ohttp=""`, nil},
		{"hash", zoneHead + "#a A 192.0.2.1", "#a 60 A 192.0.2.1", []string{"line 3: the line is read as a record"}},
		{
			"Cloudflare services", zoneHead + "s CNAME example.net. ; cf_tags=cf-proxied:true\ns MX 1 route1.mx.cloudflare.net.", "s 60 MX 1 route1.mx.cloudflare.net.",
			[]string{`"flatten":true`, "Email Routing"},
		},
		{
			"unproxied CNAME beside MX", zoneHead + "s CNAME example.net. ; cf_tags=cf-proxied:false\ns MX 1 example.net.",
			"s 60 MX 1 example.net.",
			[]string{`"flatten":true`},
		},
		{
			"placeholder origin", zoneHead + "a A 192.0.2.1 ; cf_tags=cf-proxied:true\nb A 192.0.2.1 ; cf_tags=cf-proxied:false",
			"b 60 A 192.0.2.1",
			[]string{"192.0.2.1 is a placeholder"},
		},
		{
			"NAPTR at Azure", "; Exported zone file from Azure DNS\n" + zoneHead + `a 60 IN NAPTR 1 2 S SIP+D2U  sip.example.net
b 60 IN NAPTR 1 2 U E2U+sip !^(.*)$!sip:\1@example.net;user=phone! .
c 60 IN NAPTR 1 2 A EAP EMPTY example.net.`, `a 60 NAPTR 1 2 "S" "SIP+D2U" "" sip.example.net.
b 60 NAPTR 1 2 "U" "E2U+sip" "!^(.*)$!sip:\\1@example.net;user=phone!" .
c 60 NAPTR 1 2 "A" "EAP" "" example.net.`, nil,
		},
		{"gdnsd", zoneHead + "w 300/30 DYNA geoip!web\nt TXT x", `t 60 TXT "x"`, []string{"geoip!web", "add a profile"}},
		{"two Azure aliases", zoneHead + "w AZURE ALIAS A /v4\nw AZURE ALIAS AAAA /v6\nt TXT x", `t 60 TXT "x"`, []string{"/v4", "/v6"}},
	}
}

func TestZoneFile(t *testing.T) {
	for _, c := range append(zoneCases(), exportCases()...) {
		t.Run(c.name, func(t *testing.T) {
			r, records, report := importZoneText(t, c.text+"\n")
			if r.Document == nil || records != c.records {
				t.Errorf("got\n%s\nwant\n%s\nreport: %s", records, c.records, report)
			}
			for _, want := range c.report {
				if !strings.Contains(report, want) {
					t.Errorf("got %s\nwant %q in it", report, want)
				}
			}
			if _, _, windows := importZoneText(t, strings.ReplaceAll(c.text+"\n", "\n", "\r\n")); windows != report {
				t.Errorf("with CRLF: got %s\nwant %s", windows, report)
			}
		})
	}
}

func TestZoneFileCutInItsLastValue(t *testing.T) {
	for last, want := range map[string]bool{"a A 192.0.2.1": true, "a A 192.0.2.10\n": false, "a A 192.0.2.10\r\n\x1a": false} {
		if r, _, report := importZoneText(t, zoneHead+last); !r.Complete() || strings.Contains(report, "cut off") != want {
			t.Errorf("%q: got %s; want a document, with a warning: %t", last, report, want)
		}
	}
}

func TestZoneFileRefused(t *testing.T) {
	const valid = zoneHead + "ok A 192.0.2.1\n"
	for text, want := range map[string]string{
		"":                                   "empty",
		"# SOA record\n" + valid:             "comments start with ;",
		"www A 192.0.2.1":                    "--zone",
		valid + "a TXT ( x\nb A 192.0.2.1":   "z: line 4: a TXT x",
		valid + "a TXT \"x":                  "not closed",
		valid + " www IN A 192.0.2.1":        "beginning of its line",
		valid + "www 60 IN":                  "type is missing",
		valid + "$INCLUDE missing":           "does not exist",
		valid + "$INCLUDE loop":              "nested more than",
		valid + "$GENERATE 0-999999 a TXT $": "the limit is 100000",
		valid + "$GENERATE 0-1 a${ TXT $":    "OFFSET",

		valid + "@ SOA n m 1 1 1 1 1\nb SOA n m 1 1 1 1 1":         "SOA record of b.example.com.",
		"; <<>> DiG 9 <<>> axfr\n" + valid + "@ SOA n m 1 1 1 1 1": "incomplete",
	} {
		if r, _, report := importZoneText(t, text); r.Document != nil || !strings.Contains(report, want) {
			t.Errorf("%q: got %s; want a refusal with %q", text, report, want)
		}
	}
}

// Invalid static records must not cost a compilation for each page of problems.
func TestZoneFileIsCheckedOnce(t *testing.T) {
	checks := 0
	text := zoneHead + "$GENERATE 1-1000 h$ TXT x\n$GENERATE 1-1000 h$ CNAME x"
	r := dnsimport.ZoneFile(importing.Source{Data: []byte(text)}, nil, dnsimport.Options{Check: func(document []byte, _ []importing.File) []importing.Problem {
		checks++
		return configs.JudgeImport(configs.Options{})(document, nil)
	}})
	if checks != 1 || r.Records != 1000 || len(r.Groups) != 2000 {
		t.Errorf("got %d checks, %d records and %d groups; want 1, 1000 and 2000", checks, r.Records, len(r.Groups))
	}
}

func FuzzZoneFile(f *testing.F) {
	for _, c := range append(zoneCases(), exportCases()...) {
		f.Add(c.text)
	}
	f.Fuzz(func(t *testing.T, text string) { importZoneText(t, text) })
}

// TestZoneFileCharacters checks that no special character silently becomes part of a record.
func TestZoneFileCharacters(t *testing.T) {
	for line, want := range map[string]string{
		"shop\u00a0IN\u00a0A\u00a0192.0.2.80": `line 3: "shop\u00a0IN\u00a0A\u00a0192.0.2.80"`,
		"shop\u00a0IN A 192.0.2.80":           `shop\u00a0IN`,
		"\ufeffshop A 192.0.2.80":             `\ufeffshop`,
		"www CNAME shop\u20111":               `shop\u20111`,
		"@ TXT “v=spf1 -all”":                 `\u201cv=spf1`,
		"@ TXT \"a\"\u00a0":                   `\u00a0`,
		"$ORIGIN example.com.\u200b":          `example.com.\u200b`,
		"@ TXT \"St\xe4lle\"":                 "line 3 is not valid UTF-8",
	} {
		if r, _, report := importZoneText(t, zoneHead+line+"\n"); r.Document != nil || !strings.Contains(report, want) {
			t.Errorf("%q: got\n%s\nwant a refusal with %s", line, report, want)
		}
	}
	for text, want := range map[string]string{
		"a TXT \"x\u00a0y\" ; “quoted”\n": `a 60 TXT "x\194\160y"`,
		"; old Mac\ra A 192.0.2.1\r":      "a 60 A 192.0.2.1",
	} {
		if _, records, report := importZoneText(t, zoneHead+text); records != want {
			t.Errorf("%q: got\n%s\nwant %s", text, report, want)
		}
	}
}
