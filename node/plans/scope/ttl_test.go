package scope_test

import (
	"strings"
	"testing"
)

func TestTeamCannotRaiseTheLargestTTL(t *testing.T) {
	pay := func(text, ttl string) string { return strings.Replace(text, "ttl: 30", "ttl: "+ttl, 1) }
	payEU := func(ttl string) string {
		return strings.Replace(plan, "{name: pay-eu,", "{name: pay-eu, ttl: "+ttl+",", 1)
	}
	slowShop := strings.Replace(plan, "ttl: 31", "ttl: 300", 1)
	for name, tt := range map[string]struct{ before, after, want string }{
		"a minute":           {plan, pay(plan, "60"), ""},
		"a day":              {plan, pay(plan, "86400"), "more than 60 requires an unrestricted token"},
		"as long as another": {slowShop, pay(slowShop, "300"), ""},
		"longer than that":   {slowShop, pay(slowShop, "301"), "more than 300"},
		"no location":        {plan, payEU("86400"), ""},
		"a year":             {plan, payEU("31536000"), "DNSSEC"},
		"location is added":  {payEU("3600"), strings.Replace(payEU("3600"), "192.0.2.8", "192.0.2.8, location: West US", 1), "more than 60"},
	} {
		t.Run(name, func(t *testing.T) { expectCheck(t, "pay pay-eu", "", tt.before, tt.after, tt.want) })
	}
}
