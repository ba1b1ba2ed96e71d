package admin_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/admin/client"
)

const validSession, refusedSession = api.SessionPrefix + "valid", api.SessionPrefix + "refused"

// fakeIdentities accepts only validSession.
type fakeIdentities struct {
	enabled bool
	cluster fakeCluster
}

func (f *fakeIdentities) Settings() admin.IdentitySettings {
	return admin.IdentitySettings{Enabled: f.enabled}
}

func (*fakeIdentities) Authenticate(_ context.Context, bearer string) (admin.Principal, error) {
	if bearer == refusedSession {
		return admin.Principal{Name: "user:alice", Session: "1"}, api.Errorf(api.Unauthorized, "no rule matches")
	}
	if bearer != validSession {
		return admin.Principal{}, api.Errorf(api.Unauthorized, "expired")
	}
	return admin.Principal{Name: "user:alice", Role: api.Viewer, Session: "1"}, nil
}

func (*fakeIdentities) Prove(_, host, _ string) api.SessionProof {
	return api.SessionProof{Proof: "for " + host}
}

func (*fakeIdentities) BeginLogin(context.Context, api.LoginRequest) (api.LoginPrompt, error) {
	return api.LoginPrompt{URL: "https://id.test", Verifier: "v"}, nil
}

func (*fakeIdentities) FinishLogin(_ context.Context, g api.LoginGrant, _ string) (api.Login, error) {
	if g.RedirectURI == "" {
		return api.Login{Pending: true}, nil
	}
	return api.Login{Session: api.Session{ID: "1"}, Clear: validSession}, nil
}

func (*fakeIdentities) Sessions() []api.Session { return []api.Session{{ID: "1"}} }

func (f *fakeIdentities) EndSessions(ctx context.Context, which string, t api.ChangeOptions) (api.Change, error) {
	return f.cluster.take(ctx, t, "end sessions %s", which)
}

func sessionRequests() []orderRequest {
	return []orderRequest{
		{"GET", "/v1/caller", "", 200, false, ""},
		{"POST", "/v1/login", `{}`, 200, false, ""},
		{"POST", "/v1/login", `{"redirectUri":"http://localhost.other.test/"}`, 422, false, ""},
		{"POST", "/v1/login/finish", `{"verifier":"v"}`, 200, false, ""},
		{"POST", "/v1/login/finish", `{"verifier":"v","redirectUri":"http://[::1]:1/"}`, 200, false, ""},
		{"POST", "/v1/login/finish", `{"verifier":"v","redirectUri":"http://localhost@other.test/"}`, 422, false, ""},
		{"GET", "/v1/login/proof?session=1&nonce=2", "", 200, false, ""},
		{"GET", "/v1/sessions", "", 200, false, ""},
		{"DELETE", "/v1/sessions/alice", "", 200, false, ""},
		{"DELETE", "/v1/caller/session", "", 404, false, ""},
	}
}

func TestCallersOnceAProviderExists(t *testing.T) {
	f := start(t, func(o *admin.Options) {
		o.Authenticator, o.Sources.Identities = &fakeTokens{}, &fakeIdentities{enabled: true}
		o.Limits.BadTokens = 1
	})
	for _, c := range []struct{ bearer, overTCP, onSocket string }{
		{"", "", "socket:bob"},
		{validSession, "user:alice", "user:alice"},
		{api.SessionPrefix + "expired", "", "socket:bob"},
		{refusedSession, "", "socket:bob"},
		{"expired.identity.token", "", ""},
		{"team-token", "token:team", "token:team"}, // the failures above do not count against tokens
	} {
		for client, want := range map[*http.Client]string{{}: c.overTCP, f.unixClient(): c.onSocket} {
			r := f.request(t, "GET", "/v1/caller")
			r.Header.Set(api.SudoUserHeader, "bob")
			if r.Close = true; c.bearer != "" {
				r.Header.Set("Authorization", "Bearer "+c.bearer)
			}
			resp, err := client.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			var got api.Caller
			if err := json.NewDecoder(resp.Body).Decode(&got); err != nil || got.Name != want {
				t.Errorf("%q: got %d, %+v, %v; want %q", c.bearer, resp.StatusCode, got, err, want)
			}
			_ = resp.Body.Close()
		}
	}
}

func TestCookieOfASignInAuthorizesNothing(t *testing.T) {
	f := start(t, func(o *admin.Options) { o.Sources.Identities = &fakeIdentities{enabled: true} })
	login := f.request(t, "POST", "/login")
	login.Body = io.NopCloser(strings.NewReader("token=" + validSession))
	login.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, _ := f.do(t, login)
	cookies := resp.Cookies()
	if len(cookies) != 1 || cookies[0].Value != "signed-in" {
		t.Fatalf("got cookies %v, want one that is the same for everyone", cookies)
	}
	for r, want := range map[*http.Request]int{
		f.request(t, "GET", "/"): 200, f.request(t, "GET", "/v1/status"): 401,
		f.request(t, "GET", "/v1/report"): 401, f.request(t, "DELETE", "/v1/caller/session"): 401,
	} {
		r.AddCookie(cookies[0])
		if resp, body := f.do(t, r); resp.StatusCode != want || strings.Contains(string(body), "alice") {
			t.Errorf("%s: got %d %s, want %d without the person's name", r.URL.Path, resp.StatusCode, body, want)
		}
	}
}

func TestLogoutOfARefusedSession(t *testing.T) {
	f := start(t, func(o *admin.Options) { o.Sources.Identities = &fakeIdentities{enabled: true} })
	for token, want := range map[string]bool{refusedSession: true, api.SessionPrefix + "unknown": false} {
		c, err := client.New(client.Options{Servers: []string{f.request(t, "GET", "/").URL.Host}, Token: token})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Logout(t.Context(), api.ChangeOptions{}); (err == nil) != want {
			t.Errorf("%s: got %v, want success: %t", token, err, want)
		}
		c.Close()
	}
}
