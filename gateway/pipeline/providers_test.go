package pipeline

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"meridian/gateway/policy"
	"meridian/gateway/policy/jwt"
	"meridian/gateway/record"
)

// mockProvider is a stage whose backend is also an identity provider with one key.
type mockProvider struct {
	*stage
	url string
	key ed25519.PrivateKey
}

func newMockProvider(t *testing.T, issuer, keyIssuer string) *mockProvider {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	p := &mockProvider{stage: newStage(t), key: private}
	p.backend("one", func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":"http://%s/base/keys"}`, issuer, r.Host)
		case r.URL.Path == "/base/keys":
			fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q,"issuer":%q}]}`, base64.RawURLEncoding.EncodeToString(public), keyIssuer)
		default:
			fmt.Fprint(w, r.URL.RawQuery, " ", r.Header.Get("Authorization"))
		}
	}, nil)
	p.url = p.config.Backends.Backends[0].URL.String()
	return p
}

func (p *mockProvider) protect(program *policy.Program) {
	p.config.APIs = []API{{Name: "a", Path: "/a", Backend: "one", Program: program}}
	p.apply()
}

// protectWithSwitch requires the audience "app" and, unless use is empty, that token_use.
func (p *mockProvider) protectWithSwitch(issuer, use string) {
	type list = []policy.Literal
	children := list{
		{Name: "openid-config", Attributes: map[string]string{"url": policy.DiscoveryURL(p.url)}},
		{Name: "issuers", Children: list{{Name: "issuer", Text: issuer}}},
		{Name: "audiences", Children: list{{Name: "audience", Text: "app"}}},
	}
	if use != "" {
		children = append(children, policy.Literal{Name: "required-claims", Children: list{
			{Name: "claim", Attributes: map[string]string{"name": "token_use"}, Children: list{{Name: "value", Text: use}}},
		}})
	}
	s, problems := policy.NewSwitch(policy.Literal{
		Name: "validate-jwt", Attributes: map[string]string{"header-name": "Authorization", "require-scheme": "Bearer"}, Children: children,
	})
	if len(problems) > 0 {
		p.t.Fatal(problems)
	}
	p.protect(policy.Link((*policy.Tree)(nil).WithSwitches([]policy.Switch{s})))
}

func (p *mockProvider) token(issuer, claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	text := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(fmt.Appendf(nil, `{"exp":32503680000,"iss":%q,%s}`, issuer, claims))
	return text + "." + encode(ed25519.Sign(p.key, []byte(text)))
}

// result returns the reason for a rejection, or the query and the token that the backend got.
func (p *mockProvider) result(target string, header http.Header) string {
	h := &held{}
	r := httptest.NewRequestWithContext(record.With(p.t.Context(), h), "GET", target, http.NoBody)
	r.RequestURI, r.Header = "", header
	resp, err := p.RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return h.r.Reason
	}
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}

// expectReason sends a token twice, so that the token cache is checked too.
func (p *mockProvider) expectReason(name, token, want string) {
	p.t.Helper()
	if want == "" {
		want = " Bearer " + token
	}
	for range 2 {
		if got := p.result("/a", http.Header{"Authorization": {"Bearer " + token}}); got != want {
			p.t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestSwitchWithProviders(t *testing.T) {
	const (
		google, a, b = "https://accounts.google.com", "https://a.test", "https://b.test"
		app, access  = `"aud":"app"`, `"token_use":"access","client_id":"app"`
	)
	for _, c := range []struct{ name, configured, discovered, use, issuer, claims, want string }{
		{"Cognito access token", a, a, "access", a, access, ""},
		{"other client", a, a, "access", a, `"token_use":"access","client_id":"other"`, "jwt_audience"},
		{"other resource", a, a, "access", a, access + `,"aud":"other"`, "jwt_audience"},
		{"other user pool", a, a, "access", b, access, "jwt_issuer"},
		{"ID token as access token", a, a, "access", a, app + `,"token_use":"id"`, "jwt_claim"},
		{"access token as ID token", a, a, "id", a, access, "jwt_claim"},
		{"access token not asked for", a, a, "", a, access, "jwt_audience"},
		{"Google", google, google, "", google, app, ""},
		{"Google without a scheme", google, google, "", "accounts.google.com", app, ""},
		{"another issuer without a scheme", a, a, "", "a.test", app, "jwt_issuer"},
		{"discovery names another issuer", a, b, "", b, app, "jwt_issuer"},
		{"trailing slash", a, a + "/", "", a + "/", app, ""},
		{"other tenant", a + "/1", a + "/{tenantid}", "", a + "/2", app + `,"tid":"2"`, "jwt_issuer"},
	} {
		p := newMockProvider(t, c.discovered, "")
		p.protectWithSwitch(c.configured, c.use)
		p.expectReason(c.name, p.token(c.issuer, c.claims), c.want)
	}
}

const anyTenant = `<required-claims><claim name="tid" match="any" /></required-claims>`

func TestMultiTenantDiscovery(t *testing.T) {
	const (
		base, all, personal = "https://login.test/", "{tenantid}", jwt.PersonalTenant
		audience            = `<audiences><audience>app</audience></audiences>`
		listed              = audience + `<issuers><issuer>` + base + `1</issuer><issuer>` + base + `v1/1</issuer></issuers>`
	)
	for _, c := range []struct{ name, endpoint, rules, keyTenant, issuer, tenant, want string }{
		{"any tenant", "common", audience, all, "1", "1", ""},
		{"audience as a claim", "common", `<required-claims><claim name="aud"><value>app</value></claim></required-claims>`, all, "1", "1", ""},
		{"any tenant, explicitly", "common", audience + anyTenant, all, "1", "1", ""},
		{"no audience check", "common", "", all, "1", "1", "jwt_issuer"},
		{"other audience", "common", strings.Replace(audience, "app", "b", 1), all, "1", "1", "jwt_audience"},
		{"tid of another tenant", "common", audience, all, "1", "2", "jwt_issuer"},
		{"placeholder as issuer", "common", audience, all, all, "", "jwt_issuer"},
		{"key of another tenant", "common", audience, personal, "1", "1", "jwt_issuer"},
		{"personal account", "common", audience, personal, personal, personal, ""},
		{"personal account at organizations", "organizations", audience, personal, personal, personal, "jwt_issuer"},
		{"listed tenant", "common", listed, all, "1", "1", ""},
		{"listed issuer of version 1.0", "common", listed, all, "v1/1", "1", ""},
		{"listed tenant with the key of another", "common", listed, personal, "1", "1", "jwt_issuer"},
		{"unlisted tenant", "common", listed, all, "2", "2", "jwt_issuer"},
	} {
		p := newMockProvider(t, base+all, base+c.keyTenant)
		p.protect(program(t, `<validate-jwt header-name="Authorization">
			<openid-config url="`+policy.DiscoveryURL(p.url+"/"+c.endpoint)+`" />`+c.rules+`</validate-jwt>`))
		p.expectReason(c.name, p.token(base+c.issuer, `"aud":"app","tid":"`+c.tenant+`"`), c.want)
	}
}

func TestWebSocketTokenInQuery(t *testing.T) {
	p := newMockProvider(t, "idp", "")
	p.protectWithSwitch("idp", "")
	token := p.token("idp", `"aud":"app"`)
	for _, c := range []struct{ name, upgrade, authorization, token, want string }{
		{"handshake", "websocket", "", token, "room=1 Bearer " + token},
		{"other audience", "websocket", "", p.token("idp", `"aud":"b"`), "jwt_audience"},
		{"ordinary request", "", "", token, "jwt_missing"},
		{"invalid header as well", "websocket", "Bearer a.b.c", token, "jwt_invalid"},
		{"repeated", "websocket", "", token + "&access_token=x", "jwt_missing"},
		{"line break", "websocket", "", token + "%0A", "jwt_missing"},
	} {
		header := http.Header{"Connection": {"Upgrade"}, "Upgrade": {c.upgrade}, "Authorization": {c.authorization}}
		if got := p.result("/a?room=1&access_token="+c.token, header); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	if got, want := p.MaskKeys("/a?access_token="+token), "/a?access_token=***"; got != want {
		t.Errorf("got %s in a trace, want %s", got, want)
	}
}

// conflicts fetches the keys without a request to the API, and counts the conflicts.
func (p *mockProvider) conflicts() int {
	verifier := p.o.Services.JWT
	verifier.Plan(p.config.KeyURLs())
	verifier.Expect(p.config.IssuerExpectations())
	for _, url := range p.config.KeyURLs() {
		rules := &jwt.Rules{Providers: []string{url}}
		_, _ = verifier.Verify(p.t.Context(), p.o.Services.KeySender(), p.token("", `"aud":""`), rules, time.Now())
	}
	if missing := verifier.Missing(); len(missing) > 0 {
		p.t.Fatalf("the keys from %s were not fetched", missing)
	}
	return len(verifier.Conflicts())
}

func TestIssuerConflicts(t *testing.T) {
	const a, b, entra = "https://a.test", "https://b.test", "https://login.microsoftonline.com/"
	for _, c := range []struct {
		configured, published string
		tokens                []string // their issuers
		want                  int
	}{
		{a, b, nil, 1},
		{a, b, []string{b}, 1},
		{a, b, []string{"https://c.test"}, 1},
		{a, b, []string{a}, 0},
		{a, b, []string{b, a}, 1},
		{a, b, []string{a, b}, 1},
		{a, a, []string{b}, 0},
		{a, a + "/", nil, 0},
		{a + "/1", a + "/{tenantid}", nil, 0},
		{"https://accounts.google.com", "accounts.google.com", nil, 0},
		{entra + "contoso.com/v2.0", entra + "1/v2.0", nil, 0},
	} {
		p := newMockProvider(t, c.published, "")
		p.protectWithSwitch(c.configured, "")
		for _, issuer := range c.tokens {
			p.result("/a", http.Header{"Authorization": {"Bearer " + p.token(issuer, `"aud":"app"`)}})
		}
		if got := p.conflicts(); got != c.want {
			t.Errorf("%+v: got %d conflicts", c, got)
		}
	}
}

func TestOpenTenantsAreReported(t *testing.T) {
	const all, audience = "https://login.test/{tenantid}", `<audiences><audience>app</audience></audiences>`
	for _, c := range []struct {
		endpoint, published, rules string
		warnings, conflicts        int
	}{
		{"common/v2.0", all, audience, 1, 1},
		{"organizations/v2.0", all, audience, 1, 1},
		{"common", all, `<required-claims><claim name="aud"><value>app</value></claim></required-claims>`, 1, 1},
		{"common", all, audience + `<required-claims><claim name="tid" /></required-claims>`, 1, 1},
		{"mirror", all, audience, 0, 1},
		{"common", all, audience + anyTenant, 0, 0},
		{"common", all, audience + `<required-claims><claim name="tid"><value>1</value></claim></required-claims>`, 0, 0},
		{"common", all, audience + `<issuers><issuer>https://login.test/1</issuer></issuers>`, 0, 0},
		{"common", all, "", 0, 0},
		{"1", "https://login.test/1", audience, 0, 0},
	} {
		p := newMockProvider(t, c.published, "")
		text := `<validate-jwt header-name="Authorization">
			<openid-config url="` + policy.DiscoveryURL(p.url+"/"+c.endpoint) + `" />` + c.rules + `</validate-jwt>`
		tree, warnings := policy.Read(policy.Document{Name: "api.xml", Text: []byte(text)}, policy.ScopeAPI, policy.Options{})
		p.protect(policy.Link(tree))
		if got := strings.Count(fmt.Sprint(warnings), "every tenant"); got != c.warnings || p.conflicts() != c.conflicts {
			t.Errorf("%+v: got the warnings %v and %d conflicts", c, warnings, p.conflicts())
		}
	}
}
