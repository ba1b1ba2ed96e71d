package access

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/nodetest"
)

func pipelineClaims() object {
	return object{"aud": []string{"prod"}, "kubernetes.io": object{"namespace": "ops"}, "protected": true}
}

func TestInvalidTokensOfPeopleAndPipelines(t *testing.T) {
	f := newFixture(t)
	for want, claims := range map[string]object{
		`issuer "https://other.test"`: {"iss": "https://other.test"},
		`audience "other"`:            {"aud": "other"},
		`audience ""`:                 {"aud": nil},
		"has expired":                 {"exp": time.Now().Add(-time.Minute).Unix()},
		"no expiration":               {"exp": nil},
		"not valid yet":               {"nbf": time.Now().Add(time.Hour).Unix()},
		"not signed":                  {"alg": "none"},
		"signature is invalid":        {"alg": "HS256"},
		"no sub claim":                {"sub": nil},
		"no access rule matches":      {"groups": "sre2", "protected": false},
	} {
		_, err := f.finish(f.grant(claims))
		f.expect(err, want)
		f.use(f.token(pipelineClaims(), claims), want)
	}
	f.use(f.token(pipelineClaims(), object{"exp": time.Now().AddDate(0, 0, 2).Unix()}), "within 24 hours")
	f.use(f.token(), "audience")
	f.use("a.b.c", "malformed")
	if all := f.Sessions(); len(all) > 0 {
		t.Errorf("got the sessions %v, want none", all)
	}
}

func TestRefusedSignIns(t *testing.T) {
	f := newFixture(t)
	for _, c := range []struct {
		claims, userInfo object
		response, want   string
	}{
		{claims: object{"nonce": "other"}, want: "nonce"},
		{claims: object{"nonce": nil}, want: "nonce"},
		{claims: object{"azp": "other"}, want: "issued to the client"},
		{claims: object{"email_verified": false, "xms_edov": true}, want: "not verified"},
		{claims: object{"email_verified": nil}, want: "not verified"},
		{claims: object{"email": nil}, want: "no email claim"},
		{claims: object{"groups": nil, "_claim_names": object{"groups": "src1"}}, want: "too many"},
		{claims: object{"groups": nil}, want: "no hd claim"},
		{claims: object{"groups": nil, "hd": "example.com", "email": "a@example.com.test"}, want: "no access rule"},
		{claims: object{"groups": nil}, userInfo: object{"sub": "2", "groups": "sre"}, want: "another person"},
		{claims: object{"groups": "staff"}, userInfo: object{"sub": "1", "groups": "sre"}, want: "no access rule"},
		{claims: object{"email": nil}, userInfo: object{"sub": "1", "email": "b@example.com"}, want: "not verified"},
		{
			claims:   object{"email_verified": nil},
			userInfo: object{"sub": "1", "email": "b@example.com", "email_verified": true}, want: "not verified",
		},
		{response: "state=other&", want: "state"},
		{response: "iss=https://other.test&", want: "issuer"},
		{response: "error=access_denied&", want: "access_denied"},
	} {
		f.respond("/me", c.userInfo)
		g := f.grant(c.claims)
		g.Response = c.response + g.Response
		_, err := f.finish(g)
		if f.expect(err, c.want); err != nil {
			if known, ok := errors.AsType[*api.Error](err); !ok || known.Kind != api.Unauthorized {
				t.Errorf("got %#v, want an error for status 401", err)
			}
		}
	}
	f.edit("clientId", "nameClaim: sub\n    clientId")
	_, err := f.finish(f.grant(object{"groups": nil, "hd": "example.com", "email_verified": false}))
	f.expect(err, "not verified")

	g := f.grant(nil)
	for _, want := range []string{"", "already been used"} { // this provider would accept the code again
		_, err := f.finish(g)
		f.expect(err, want)
	}
}

func TestRules(t *testing.T) {
	f := newFixture(t)
	many := []string{"sre"}
	for i := range 10_000 {
		many = append(many, fmt.Sprint("group", i))
	}
	for _, c := range []struct {
		claims, userInfo object
		want             string
	}{
		{claims: object{"groups": []string{"pay", "sre"}}, want: "admin"},
		{claims: object{"email_verified": nil, "xms_edov": true}, want: "admin"},
		{claims: object{"groups": "pay", "hd": "example.com"}, want: "operator pay 10.1.0.0/16"},
		{claims: object{"groups": "pay", "realm_access": object{"roles": []string{"shop"}}}, want: "operator pay shop 10.1.0.0/16"},
		{
			claims:   object{"groups": nil, "hd": "example.com", "email": "A@Example.com", "email_verified": "true"},
			userInfo: object{"sub": "1"}, want: "viewer",
		},
		{
			claims:   object{"groups": nil, "email_verified": nil},
			userInfo: object{"sub": "1", "email": "alice@example.com", "email_verified": true, "groups": many}, want: "admin",
		},
	} {
		f.respond("/me", c.userInfo)
		if got := f.use(f.signIn(c.claims), ""); got != c.want {
			t.Errorf("%v: got %q, want %q", c.claims, got, c.want)
		}
	}
}

func TestDeviceFlow(t *testing.T) {
	f := newFixture(t)
	prompt, err := f.BeginLogin(t.Context(), api.LoginRequest{})
	if err != nil || prompt.UserCode != "ABCD" || prompt.Interval != 5 || prompt.URL == "" {
		t.Fatalf("got %+v, %v", prompt, err)
	}
	g := api.LoginGrant{Verifier: prompt.Verifier}
	for _, code := range []string{"authorization_pending", "slow_down"} {
		f.respond("/token", object{"error": code})
		if login, err := f.finish(g); err != nil || !login.Pending || login.SlowDown != (code == "slow_down") {
			t.Errorf("%s: got %+v, %v", code, login, err)
		}
	}
	f.respond("/token", object{"access_token": "x", "id_token": f.token()})
	login, err := f.finish(g)
	f.expect(err, "")
	f.use(login.Clear, "")
}

func TestRestartWithoutTheProvider(t *testing.T) {
	f := newFixture(t)
	kept, ended := f.signIn(nil), f.signIn(object{"email": "bob@example.com", "sub": "2"})
	f.use(f.token(pipelineClaims()), "")
	_, err := f.EndSessions(t.Context(), "Bob@example.com", api.ChangeOptions{})
	f.expect(err, "")
	f.server.Close()
	f.node.Stop(t)
	f.start()

	if got := f.use(kept, "") + ", " + f.use(f.token(pipelineClaims()), ""); got != "admin, admin pay" {
		t.Errorf("got %q after the restart", got)
	}
	f.use(ended, "has been ended")
	f.use(api.HashSession(kept), "does not know it")
	f.use(kept+"x", "does not know it")
	_, err = f.BeginLogin(t.Context(), api.LoginRequest{})
	if f.expect(err, "still work"); len(f.Problems(time.Now())) != 1 {
		t.Errorf("got the problems %v, want one", f.Problems(time.Now()))
	}
}

func TestPlanAppliesToExistingSessions(t *testing.T) {
	f := newFixture(t)
	bearer := f.signIn(nil)
	if f.edit("role: admin", "role: viewer"); f.use(bearer, "") != "viewer" {
		t.Error("the session has kept its role")
	}
	f.edit("[sre]", "[oncall]")
	f.use(bearer, "any more")
	f.edit("ISSUER", "ISSUER/other")
	f.use(bearer, "does not have")
	f.edit("", "")
	f.plan.Access.SignIn.SessionLifetime = time.Nanosecond
	f.use(bearer, "expired")
}

func TestEndIsFinal(t *testing.T) {
	f := newFixture(t)
	bearer := f.signIn(nil)
	live := f.sessions.Entries()[0].Value.draft()
	_, err := f.EndSessions(t.Context(), "*", api.ChangeOptions{DryRun: true})
	f.expect(err, "")
	f.use(bearer, "")
	_, err = f.EndSessions(t.Context(), live.Key, api.ChangeOptions{})
	f.expect(err, "")
	for seed := range byte(8) {
		author, kind := nodetest.Identity(t, seed), f.sessions.Any.Kind
		_, _ = f.sessions.Ledger.Merge(nodetest.Signed(t, author, kind, live.Key, cluster.Version{Major: 3}, live.Body))
		f.use(bearer, "has been ended")
	}
}

func TestWildcardsAgreeWithRegularExpressions(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	text := func() (s string) {
		for range random.IntN(7) {
			s += string("ab*"[random.IntN(3)])
		}
		return s
	}
	for range 5000 {
		pattern, value := text(), text()
		want := regexp.MustCompile("^" + strings.ReplaceAll(pattern, "*", ".*") + "$").MatchString(value)
		if wildcardMatch(pattern, value) != want {
			t.Fatalf("%q against %q: want %t", value, pattern, want)
		}
	}
}

func TestCallerNamesFitAndStayDistinct(t *testing.T) {
	long, seen := strings.Repeat("é", 80), map[string]bool{}
	for _, name := range []string{"a_b", "a\nb", "a\u202eb", long + "1", long + "2"} {
		got := callerName(name)
		if seen[got] || len(got) > 100 || !utf8.ValidString(got) || strings.ContainsAny(got, "\n\u202e") {
			t.Errorf("%q: got %q", name, got)
		}
		seen[got] = true
	}
}

func TestFailedUserInfoDoesNotLowerTheRole(t *testing.T) {
	f := newFixture(t)
	_, err := f.finish(f.grant(object{"groups": nil, "hd": "example.com"}))
	f.expect(err, "the role depends on")
}

func TestRemovingTheProvidersDoesNotOpenTheAPI(t *testing.T) {
	f := newFixture(t)
	f.Refresh()
	f.edit(testAccess, "")
	f.node.Stop(t)
	if f.start(); !f.Settings().Enabled {
		t.Error("authentication is no longer required")
	}
}

func TestPrincipalExpiresWithItsCredential(t *testing.T) {
	f := newFixture(t)
	for bearer, want := range map[string]time.Duration{
		f.signIn(nil): f.plan.Access.SignIn.SessionLifetime,
		f.token(object{"aud": "prod", "sub": "other"}): time.Hour,
	} {
		p, err := f.Authenticate(t.Context(), bearer)
		if err != nil || (time.Until(p.Expires)-want).Abs() > time.Minute {
			t.Errorf("%s: got the expiry %v and %v, want it in %v", p.Name, p.Expires, err, want)
		}
	}
}
