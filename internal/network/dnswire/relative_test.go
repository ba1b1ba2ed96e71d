package dnswire

import (
	"strings"
	"testing"
)

func TestRelativeNameWarnings(t *testing.T) {
	for _, tc := range []struct{ name, rrtype, value, want string }{
		{"app", "CNAME", "lb.Example.net", "lb.example.net"},
		{"@", "mx", "10 mx.example.net", "mx.example.net"},
		{"_sip._tcp", "SRV", "1 1 5060 sip.example.net", "sip.example.net"},
		{"sub", "NS", "ns.example.net", "ns.example.net"},
		{"@", "HTTPS", `1 cdn.example.net alpn="h2"`, "cdn.example.net"},
		{"a", "NAPTR", `1 1 "s" "SIP+D2U" "" _sip._udp.example.net`, "_sip._udp.example.net"},
		{"a", "RP", "admin.example.net. info.example.net", "info.example.net"},
		{"a", "PTR", "host.example.net", "host.example.net"},
		{"mail.shop.example", "A", "192.0.2.1", "mail.shop.example"},
		{"shop.example", "TXT", `"x"`, "shop.example"},
		{"mail.shop.de", "A", "192.0.2.1", "mail.shop.de"},
		{"www.other.com", "A", "192.0.2.1", "www.other.com"},
		{"mail.shop.example.", "CNAME", "lb.example.net.", ""},
		{"*.dev", "CNAME", "www", ""},
		{"_dmarc.mail", "TXT", `"see a.example.net or b.example.net. too"`, ""},
		{"@", "MX", "0 .", ""},
		{"a", "CNAME", "@", ""},
		{"@", "CAA", `0 issue "ca.example.net"`, ""},
		{"", "", "", ""},
	} {
		got := RelativeNameWarnings(tc.name, tc.rrtype, []string{tc.value}, []Name{"shop.example.", "shop.de."})
		named := len(got) == 1 && strings.Contains(got[0], "means "+tc.want+".shop.example. ") && strings.Contains(got[0], `"`+tc.want+`."`)
		if tc.want == "" && len(got) > 0 || tc.want != "" && !named {
			t.Errorf("%s %s %s: got %q, want a warning only about %q", tc.name, tc.rrtype, tc.value, got, tc.want)
		}
	}
}

func TestMissingDots(t *testing.T) {
	for text, want := range map[string]string{
		"app CNAME lb.example.net":                   `"lb.example.net."`,
		"* A 192.0.2.1\n@ MX 1 mx.example.net":       `"mx.example.net."`,
		"mail.shop.example A 192.0.2.1":              `"mail.shop.example."`,
		"app CNAME www.shop.example":                 `"www.shop.example."`,
		"app CNAME lb.example.net.":                  "",
		"app CNAME www":                              "",
		"app CNAME api.eu":                           "",
		"sw1.net A 192.0.2.1\n@ MX 1 sw1.net":        "",
		"a TXT \"x lb.example.net.shop.example. y\"": "",
	} {
		records, errs := ParseRecords(text, "shop.example.", 60)
		got := MissingDots(records, []Name{"api.eu.shop.example."}, []Name{"shop.example."})
		if len(errs) > 0 || len(got) != min(len(want), 1) || want != "" && !strings.Contains(got[0].Problem, want) {
			t.Errorf("%q: got %v and the errors %v, want %s", text, got, errs, want)
		}
	}
}
