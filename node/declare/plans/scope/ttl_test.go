package scope_test

import (
	"strings"
	"testing"
)

func TestTeamCannotRaiseTheLargestTTL(t *testing.T) {
	pay := func(text, ttl string) string { return strings.Replace(text, "ttl: 30", "ttl: "+ttl, 1) }
	raised := "safety: {maxTeamTTL: 3600}\n" + plan
	slowShop := strings.Replace(plan, "ttl: 31", "ttl: 604800", 1)
	for name, tt := range map[string]struct{ before, after, want string }{
		"at the limit":       {plan, pay(plan, "120"), ""},
		"raised limit":       {raised, pay(raised, "3600"), ""},
		"past the limit":     {plan, pay(plan, "121"), "more than 120 requires an unrestricted token"},
		"as long as another": {slowShop, pay(slowShop, "604800"), ""},
		"longer than that":   {slowShop, pay(slowShop, "604801"), "more than 604800"},
	} {
		t.Run(name, func(t *testing.T) { expectCheck(t, "pay pay-eu", "", tt.before, tt.after, tt.want) })
	}
}
