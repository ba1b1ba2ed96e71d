package policy_test

import (
	"fmt"
	"strings"
	"testing"

	"meridian/gateway/policy"
)

// TestProblemsKeepSecrets: no problem of a document shows a secret named value,
// nor a word of it, and each still says where it is and what is allowed.
func TestProblemsKeepSecrets(t *testing.T) {
	for _, tt := range []struct{ secret, element, want string }{
		{"hunter-two", `<set-backend-service base-url="{{x}}"/>`, `base-url is "***"; it must be an http://`},
		{`hunter"\two`, `<set-backend-service base-url='ftp://{{x}}'/>`, `base-url is "ftp://***"; it must be an http://`},
		{"hunter-two", `<set-backend-service backend-id="{{x}}"/>`, `backend-id "***" is not a backend`},
		{"hunter-two", `<rate-limit calls="{{x}}" renewal-period="60"/>`, `calls is "***"; it must be an integer`},
		{"86", `<rate-limit calls="1" renewal-period="{{x}}00000"/>`, `renewal-period is "***00000"; it must be an integer`},
		{"hunter-two", `<set-variable name="v" value="@({{x}})"/>`, "p.xml:1:"},
		{"hunter + two", `<set-variable name="v" value="@(1 + {{x}})"/>`, "p.xml:1:"},
		{"<hunter/><two/>", `{{x}}`, "p.xml:1:"},
		{"hunter-two", `<include-fragment fragment-id="f"/>`, `f.xml:1:`},
		{"hunter-two", `<set-variable name="{{x}}" value="1"/><nothing/>`, "<nothing>"},
	} {
		tree, problems := policy.Read(policy.Document{Name: "p.xml", Text: []byte("<policies><inbound>" + tt.element + "</inbound></policies>")}, policy.ScopeGlobal, policy.Options{
			NamedValues: map[string]string{"x": tt.secret}, Secret: func(string) bool { return true },
			Backend:   func(string) bool { return false },
			Fragments: map[string]policy.Document{"f": {Name: "f.xml", Text: []byte(`<fragment><set-status code="{{x}}"/></fragment>`)}},
		})
		got := fmt.Sprint(problems)
		if tree != nil || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %q", tt.element, got, tt.want)
		}
		for _, shown := range []string{"hunter", "two", "86"} {
			if strings.Contains(got, shown) {
				t.Errorf("%s: %q is shown: %s", tt.element, shown, got)
			}
		}
	}
}
