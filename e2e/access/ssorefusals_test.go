//go:build linux

package access

import (
	"cmp"
	"encoding/json"
	"html"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
)

// expectAdmin sends "METHOD path body" with pairs of header names and values, and checks the response.
// It does not follow redirects.
func expectAdmin(t *testing.T, r *harness.Region, status int, want, line string, headers ...string) (*http.Response, string) {
	t.Helper()
	f := append(strings.SplitN(line, " ", 3), "")
	req := adminRequest(t, r, "", f[0], f[1], f[2])
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	req.Host = cmp.Or(req.Header.Get("Host"), req.Host)
	resp, err := new(http.Transport).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	body := strings.ReplaceAll(html.UnescapeString(string(data)), `\"`, `"`)
	if err != nil || resp.StatusCode != status || !strings.Contains(body, want) {
		t.Fatalf("%.80s: got %d %s and error %v, want %d %q", line, resp.StatusCode, body, err, status, want)
	}
	cookies := strings.Join(resp.Header.Values("Set-Cookie"), "\n")
	if status >= http.StatusBadRequest && strings.Contains(cookies+body, api.SessionPrefix) {
		t.Errorf("%.80s: the refusal contains a session: %s %s", line, cookies, body)
	}
	return resp, body
}

func TestSignInRefusals(t *testing.T) {
	harness.Parallel(t)
	const foreign = "https://other.test"
	issuer := startFakeIssuer(t)
	c, _ := startTeams(t)
	r := c.Regions[0]
	home := "http://" + r.AdminAddress()
	r.AwaitApplied(t, r.MustPut(t, c.Proposed(issuer.accessSection("pay", home))), len(c.Regions))
	finish := func(grant api.LoginGrant) string {
		body, _ := json.Marshal(grant)
		return "POST /v1/login/finish " + string(body)
	}
	beginInBrowser := func(t *testing.T, claims tokenClaims) (callback, cookie string) {
		resp, _ := expectAdmin(t, r, 303, "", "GET /login/start")
		cookie, _, _ = strings.Cut(resp.Header.Get("Set-Cookie"), ";")
		return "GET /login/callback?" + issuer.authorize(t, resp.Header.Get("Location"), claims), cookie
	}

	for name, tc := range map[string]struct {
		claims    tokenClaims
		want      string
		pipelines bool // are refused too
	}{
		"issuer":   {tokenClaims{"iss": issuer.url + "/other"}, `the issuer "` + issuer.url + `/other"`, true},
		"audience": {tokenClaims{"aud": "other"}, `the audience "other" instead of`, true},
		"expired":  {tokenClaims{"exp": time.Now().Add(-time.Minute).Unix()}, "has expired", true},
		"unsigned": {tokenClaims{"alg": "none"}, "is not signed", true},
		"no rule":  {tokenClaims{"groups": []string{"sales"}}, "no access rule matches", true},
		"nonce":    {tokenClaims{"nonce": "other"}, "the nonce in the ID token does not belong", false},
		"email":    {tokenClaims{"email_verified": false}, "has not verified the email address", false},
	} {
		t.Run(name, func(t *testing.T) {
			expectAdmin(t, r, 401, tc.want, finish(issuer.grant(t, r, tc.claims)))
			callback, cookie := beginInBrowser(t, tc.claims)
			expectAdmin(t, r, 401, tc.want, callback, "Cookie", cookie)
			if tc.pipelines {
				job := newUserCLI(t, "MERIDIAN_TOKEN="+issuer.token(tc.claims))
				job.cannot(home, "profile list", tc.want)
				job.cannot(r.Server(), "profile list", tc.want)
			}
		})
	}
	t.Run("state", func(t *testing.T) {
		const want = "the state in the provider's response does not belong"
		grant := issuer.grant(t, r, nil)
		grant.Response += "0" // the state is the last parameter
		expectAdmin(t, r, 401, want, finish(grant))
		callback, cookie := beginInBrowser(t, nil)
		expectAdmin(t, r, 401, want, callback+"0", "Cookie", cookie)
		expectAdmin(t, r, 401, want, callback)
	})
	if got, err := r.API.Sessions(t.Context()); err != nil || len(got.Sessions) > 0 {
		t.Errorf("got the sessions %v and error %v, want none", got, err)
	}

	t.Run("reused code", func(t *testing.T) {
		const want = "the code of this sign-in has already been used"
		request := finish(issuer.grant(t, r, nil))
		expectAdmin(t, r, 200, alice, request)
		expectAdmin(t, r, 401, want, request)
		callback, cookie := beginInBrowser(t, nil)
		expectAdmin(t, r, 200, "You are signed in", callback, "Cookie", cookie)
		expectAdmin(t, r, 401, want, callback, "Cookie", cookie)
	})
	session := issuer.session(t, r, nil)
	t.Run("redirect", func(t *testing.T) {
		for _, uri := range []string{foreign, "http://localhost.other.test/", "http://localhost@other.test/"} {
			expectAdmin(t, r, 422, "leads to another site", `POST /v1/login {"redirectUri":"`+uri+`"}`)
			grant := issuer.grant(t, r, nil)
			grant.RedirectURI = uri
			expectAdmin(t, r, 422, "leads to another site", finish(grant))
		}
		expectAdmin(t, r, 421, "must be a loopback address", "GET /login/start", "Host", "other.test")
		expectAdmin(t, r, 403, "that site is not in access.signIn.dashboards", "GET /login/start", "Host", "localhost")
	})
	t.Run("sharing", func(t *testing.T) {
		share := func(status int, want, origin, home string) {
			form := url.Values{"session": {session}, "home": {home}, "remaining": {foreign}}
			_, page := expectAdmin(t, r, status, want, "POST /login/share "+form.Encode(),
				"Origin", origin, "Content-Type", "application/x-www-form-urlencoded")
			if strings.Contains(page, foreign) {
				t.Errorf("the page leads to another site: %s", page)
			}
		}
		const want = "only the sites in access.signIn.dashboards"
		share(403, want, foreign, home)
		share(403, want, "", home)
		share(403, want, home, foreign)
		share(200, "You are signed in", home, home)
	})
	t.Run("CSRF", func(t *testing.T) {
		const change = `PATCH /v1/backends/pay-app {"disabled":true}`
		const cookie = "meridian=signed-in"
		expectAdmin(t, r, 401, "authentication is required", change, "Cookie", cookie)
		expectAdmin(t, r, 403, "cross-origin request refused", "POST /logout", "Cookie", cookie, "Origin", foreign)
		expectAdmin(t, r, 303, "", "POST /logout", "Cookie", cookie) // does not end the session
		expectAdmin(t, r, 200, alice, "GET /", "Cookie", cookie, "Authorization", "Bearer "+session)
		expectAdmin(t, r, 200, alice, change, "Cookie", cookie, "Authorization", "Bearer "+session)
	})
	t.Run("proof for another site", func(t *testing.T) {
		request := "GET /v1/login/proof?nonce=1&session=" + api.SessionID(session)
		expectAdmin(t, r, 200, api.ProveSession(api.HashSession(session), r.AdminAddress(), "1").Proof, request)
		expectAdmin(t, r, 200, `"proof":""`, request, "X-Forwarded-For", "192.0.2.1")
		expectAdmin(t, r, 200, `"proof":""`, request, "Host", "127.0.0.1:9")
		expectAdmin(t, r, 421, "", request, "Host", "other.test")
	})
	t.Run("rollback", func(t *testing.T) {
		local := newUserCLI(t)
		local.cannot(r.Server(), "plan rollback 1.1 --dry-run --reason test",
			"would change who can use the admin API (- access.signIn")
		local.can(r.Server(), "plan rollback 1.1 --dry-run --bypass access,liveTraffic --reason test")
	})
}
