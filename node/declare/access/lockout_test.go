package access

import "testing"

func TestLocksOut(t *testing.T) {
	f := newFixture(t)
	before := f.plan
	person, _ := f.Authenticate(t.Context(), f.signIn(nil))
	workload, _ := f.Authenticate(t.Context(), f.token(object{"aud": "prod", "sub": "other"}))
	team, _ := f.Authenticate(t.Context(), f.token(pipelineClaims()))
	for _, c := range []struct{ old, with, want string }{
		{testAccess, "", person.Name + workload.Name},
		{"[sre]", "[SRE]", person.Name},
		{"[sre]", "[dev, sre]", ""},
		{"ISSUER", "https://other.test", person.Name},
		{"role: admin", "role: operator", person.Name},
		{"role: admin", "role: admin, profiles: [pay]", person.Name},
		{"audience: prod", "audience: test", workload.Name},
		{"name: other", "name: other, jwksUrl: 'https://other.test'", workload.Name},
		{"name: other", "name: other, nameClaim: missing", workload.Name},
		{"name: other", "name: renamed", ""},
		{"sub: [other]", "sub: [another]", workload.Name},
		{"sub: [other]", "groups: [staff]", ""},
	} {
		f.edit(c.old, c.with)
		got := ""
		for _, caller := range []string{person.Identity, workload.Identity, team.Identity, ""} {
			if name, locked := LocksOut(caller, before, f.plan); locked {
				got += name
			}
		}
		if got != c.want {
			t.Errorf("%q: got %q, want %q", c.with, got, c.want)
		}
	}
}
