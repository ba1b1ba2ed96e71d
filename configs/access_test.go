package configs_test

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestAccessExamples(t *testing.T) {
	page, err := os.ReadFile("../docs/operate/sso.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, rest := range strings.Split(string(page), "```yaml\n")[1:] {
		example, _, _ := strings.Cut(rest, "```")
		if s, err := receivers(t, example); err != nil || s.Access.SignIn == nil && s.Access.Workloads == nil {
			t.Errorf("got %v, want an identity provider from:\n%s", err, example)
		}
	}
}

const validAccess = `access:
  signIn:
    issuer: https://id.test
    clientId: meridian
    dashboards: ["https://A.test:443/", "https://[2001:DB8:0::1]:8053"]
    rules: [{claims: {groups: [sre]}, role: admin, profiles: [pay]}]
  workloads: [{name: ci, issuer: "https://id.test/", audience: prod, rules: [{claims: {sub: [a]}, role: viewer}]}]
`

func TestDashboardsBecomeOrigins(t *testing.T) {
	s, err := receivers(t, validAccess)
	if err != nil {
		t.Fatal(err)
	}
	if got := s.Access.SignIn.Dashboards; !slices.Equal(got, []string{"https://a.test", "https://[2001:db8::1]:8053"}) {
		t.Errorf("got %q", got)
	}
}

// TestInvalidAccess has above all the mistakes that would otherwise give more access than was meant.
func TestInvalidAccess(t *testing.T) {
	for _, c := range []struct{ old, with, want string }{
		{"https://id.test\n", "http://id.test\n", "must be an https URL"},
		{"id.test\n", "id.test/.well-known/openid-configuration\n", "the issuer itself"},
		{"443/", "443/admin", "no path"},
		{"{groups: [sre]}", "{}", "claims"},
		{"{groups: [sre]}", "{aud: [meridian]}", "everyone"},
		{"[sre]", `[sre, "*"]`, "everyone"},
		{"[sre]", "[sre], hd: []", "hd"},
		{"[sre]", "[sre], hd: null", "hd"},
		{"[pay]", "[]", "profiles"},
		{"[pay]", "null", "profiles"},
		{"[pay]", `[""]`, "profiles"},
		{"[pay]", `["pay shop"]`, "profiles"},
		{"[pay]", "[pay], allowedAddresses: [10.1.2.3/8]", "start of a network"},
		{"profiles: [pay]", "allowedAddresses: [10.0.0.0/8]", "add profiles"},
		{"audience: prod", "audience: meridian", "client ID"},
	} {
		_, err := receivers(t, strings.Replace(validAccess, c.old, c.with, 1))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want an error with %q", c.with, err, c.want)
		}
	}
}

func TestRulesForPublicIssuersNameTheOwner(t *testing.T) {
	for claims, want := range map[string]bool{
		`ref: [main]`: false, `sub: ["repo:*"]`: false, `repository: ["a/b", "a*/b"]`: false,
		`sub: ["repo:a/*"]`: true, `repository_owner: [a], ref: ["*"]`: true,
	} {
		_, err := receivers(t, `access: {workloads: [{name: ci, issuer: "https://token.actions.githubusercontent.com",
  audience: prod, rules: [{role: admin, claims: {`+claims+`}}]}]}`)
		if (err == nil) != want {
			t.Errorf("%s: got %v, want it accepted: %t", claims, err, want)
		}
	}
}
