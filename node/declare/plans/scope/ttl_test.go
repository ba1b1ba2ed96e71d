package scope_test

import (
	"strings"
	"testing"
)

func TestTeamCannotRaiseTheLargestTTL(t *testing.T) {
	pay := func(text, ttl string) string { return strings.Replace(text, "ttl: 30", "ttl: "+ttl, 1) }
	limited := "safety: {maxTeamTTL: 120}\n" + plan
	slowShop := strings.Replace(limited, "ttl: 31", "ttl: 604800", 1)
	for name, tt := range map[string]struct{ before, after, want string }{
		"at the limit":       {limited, pay(limited, "120"), ""},
		"no limit":           {plan, pay(plan, "31536000"), ""},
		"past the limit":     {limited, pay(limited, "121"), "more than 120 requires an unrestricted token"},
		"as long as another": {slowShop, pay(slowShop, "604800"), ""},
		"longer than that":   {slowShop, pay(slowShop, "604801"), "more than 604800"},
	} {
		t.Run(name, func(t *testing.T) { expectCheck(t, "pay pay-eu", "", tt.before, tt.after, tt.want) })
	}
}
