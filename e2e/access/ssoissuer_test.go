//go:build linux

package access

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
)

// fakeIssuer is an OpenID Connect provider that issues any token that a test asks for. Its authorization
// code is the ID token itself, and can be redeemed repeatedly. It also has the token endpoint of GitHub Actions.
type fakeIssuer struct {
	url string
	key ed25519.PrivateKey
}

// tokenClaims replaces the claims of a valid token for the team pay. "alg": "none" also removes the signature.
type tokenClaims map[string]any

const (
	pipeline       = "workload:ci/deploy"
	gitHubJobToken = "token-of-the-job"
	cliRedirectURI = "http://localhost:18053/callback"
)

func startFakeIssuer(t *testing.T) *fakeIssuer {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	f := &fakeIssuer{key: private}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/.well-known/openid-configuration":
			fmt.Fprintf(w, `{"issuer": %q, "jwks_uri": "%[1]s/keys",
				"authorization_endpoint": "%[1]s/auth", "token_endpoint": "%[1]s/token"}`, f.url)
		case "/keys":
			x := base64.RawURLEncoding.EncodeToString(public)
			fmt.Fprintf(w, `{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": %q}]}`, x)
		case "/token":
			fmt.Fprintf(w, `{"access_token": "unused", "id_token": %q}`, r.FormValue("code"))
		case "/github":
			if r.Header.Get("Authorization") == "Bearer "+gitHubJobToken && r.FormValue("api-version") != "" {
				fmt.Fprintf(w, `{"value": %q}`, f.token(tokenClaims{"aud": r.FormValue("audience"), "sub": "github"}))
			}
		}
	}))
	t.Cleanup(server.Close)
	f.url = server.URL
	return f
}

// accessSection makes the people and pipelines in the group pay admins of a profile.
func (f *fakeIssuer) accessSection(profile string, dashboards ...string) string {
	rules := fmt.Sprintf("[{claims: {groups: [pay]}, role: admin, profiles: [%s]}]", profile)
	origins, _ := json.Marshal(append([]string{}, dashboards...))
	return fmt.Sprintf(`
access:
  signIn: {issuer: %[1]q, clientId: dashboard, rules: %[2]s, dashboards: %[3]s}
  workloads: [{name: ci, issuer: %[1]q, audience: meridian, rules: %[2]s}]
`, f.url, rules, origins)
}

func (f *fakeIssuer) token(changes ...tokenClaims) string {
	claims := tokenClaims{
		"alg": "EdDSA", "iss": f.url, "aud": "meridian", "sub": "deploy", "exp": time.Now().Add(time.Hour).Unix(),
		"email": "alice@example.com", "email_verified": true, "groups": []string{"pay"},
	}
	for _, c := range changes {
		maps.Copy(claims, c)
	}
	encode := base64.RawURLEncoding.EncodeToString
	payload, _ := json.Marshal(claims)
	text := encode(fmt.Appendf(nil, `{"alg":%q}`, claims["alg"])) + "." + encode(payload)
	if claims["alg"] == "none" {
		return text + "."
	}
	return text + "." + encode(ed25519.Sign(f.key, []byte(text)))
}

// authorize returns the query with which the provider sends a browser back from its sign-in page.
func (f *fakeIssuer) authorize(t *testing.T, page string, changes tokenClaims) string {
	t.Helper()
	u, err := url.Parse(page)
	if err != nil {
		t.Fatal(err)
	}
	code := f.token(tokenClaims{"aud": "dashboard", "nonce": u.Query().Get("nonce")}, changes)
	return url.Values{"state": u.Query()["state"], "code": {code}}.Encode()
}

// grant begins a sign-in as the command line does, and returns the request that finishes it.
func (f *fakeIssuer) grant(t *testing.T, r *harness.Region, changes tokenClaims) api.LoginGrant {
	t.Helper()
	request := api.LoginRequest{RedirectURI: cliRedirectURI}
	prompt, err := r.API.BeginLogin(t.Context(), request)
	if err != nil {
		t.Fatal(err)
	}
	response := f.authorize(t, prompt.URL, changes)
	return api.LoginGrant{LoginRequest: request, Verifier: prompt.Verifier, Response: response}
}

// session signs in, and returns the bearer token.
func (f *fakeIssuer) session(t *testing.T, r *harness.Region, changes tokenClaims) string {
	t.Helper()
	login, err := r.API.FinishLogin(t.Context(), f.grant(t, r, changes))
	if err != nil {
		t.Fatal(err)
	}
	return login.Clear
}
