package scope_test

import (
	"strings"
	"testing"
)

func withRecords(records string) string {
	return `records: "` + strings.ReplaceAll(records, ",", `\n`) + "\"\nsafety: {maxTeamTTL: 120}\n" + plan
}

func TestRecords(t *testing.T) {
	const token, own, rule = "pay pay-eu buy later mail *.apps", "buy CNAME pay", "only a CNAME record"
	for _, tt := range []struct{ before, after, want string }{
		{"", own, ""},
		{own, "", ""},
		{own, "BUY 60 CNAME Pay-EU.gtm.example.com.", ""},
		{"", "*.apps CNAME pay", ""},
		{"x TXT a", "x.gtm.example.com. IN TXT a," + own, ""},
		{"x TXT a", own, rule},
		{"x 5 TXT a", "x 6 TXT a", rule},
		{"", "login CNAME pay", rule},
		{"login CNAME pay", "", rule},
		{"", "_acme-challenge.shop CNAME pay", rule},
		{"", "* CNAME pay", rule},
		{"", "buy NS pay.example.net.", rule},
		{"", "buy CNAME shop", rule},
		{"", "buy CNAME pay.", rule},
		{"buy CNAME shop", own, rule},
		{"buy A 192.0.2.1", own, rule},
		{"", "buy CNAME later", "not a profile"},
		{"", "buy 86400 CNAME pay", "ttl"},
		{"* A 192.0.2.1", "* A 192.0.2.1," + own, "wildcard"},
		{"login CNAME buy", "login CNAME buy," + own, `"login.gtm.example.com"`},
	} {
		t.Run(tt.before+" to "+tt.after, func(t *testing.T) {
			expectCheck(t, token, "", withRecords(tt.before), withRecords(tt.after), tt.want)
		})
	}
	for want, edit := range map[string]*strings.Replacer{
		"would change its owner": strings.NewReplacer("name: pay-eu", `name: "*"`),
		`backend "cart"`:         strings.NewReplacer("cart.example.net", "buy.gtm.example.com"),
	} {
		expectCheck(t, token, "", edit.Replace(withRecords("")), edit.Replace(withRecords(own)), want)
	}
	const assigned = "hostnames: [{name: a.test, dns: zone}, {name: b.a.test, dns: cname, profile: shop}]\n"
	expectCheck(t, "pay b.a.test.", "", assigned+withRecords(""), assigned+withRecords("b.a.test. CNAME pay"), "hostnames")
	x := index(t, withRecords(own+",mail CNAME shop,login CNAME pay"))
	for set, want := range map[string]bool{
		"buy:cname": true, "later.gtm.example.com.:CNAME": true, "buy:TXT": false, "mail:CNAME": false, "login:CNAME": false,
	} {
		if got := x.Owns(strings.Fields(token), "recordSet/"+set); got != want {
			t.Errorf("owns %s: got %v, want %v", set, got, want)
		}
	}
}
