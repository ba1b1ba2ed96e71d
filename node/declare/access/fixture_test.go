package access

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/oauth2"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/base/jwtkeys"
	"meridian/node/nodetest"
)

type object = map[string]any

const testAccess = `
access:
  signIn:
    issuer: ISSUER
    clientId: meridian
    rules:
      - {claims: {groups: [sre]}, role: admin}
      - {claims: {groups: [pay]}, role: operator, profiles: [Pay], allowedAddresses: [10.1.0.0/16]}
      - {claims: {realm_access.roles: [shop]}, role: operator, profiles: [shop]}
      - {claims: {email: ["*@example.com"], hd: [example.com]}, role: viewer}
  workloads:
    - {name: other, issuer: "ISSUER", audience: prod, rules: [{claims: {sub: [other]}, role: admin}]}
    - name: ci
      issuer: ISSUER
      audience: prod
      rules: [{claims: {kubernetes.io.namespace: [ops], protected: ["true"]}, role: admin, profiles: [pay]}]
`

// fixture is a Service with a provider that signs whatever a test asks for.
type fixture struct {
	*Service
	t      *testing.T
	node   *nodetest.Fixture
	dir    string
	plan   *configs.Service
	server *httptest.Server
	key    ed25519.PrivateKey

	mu          sync.Mutex
	responses   map[string]object // by path
	challenge   string
	wrongSecret bool
	basicOnly   bool
	formSecret  string // of the last request
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, dir: t.TempDir()}
	public, private, _ := ed25519.GenerateKey(nil)
	f.key, f.server = private, httptest.NewServer(f)
	t.Cleanup(f.server.Close)
	u := f.server.URL
	f.responses = map[string]object{
		"/.well-known/openid-configuration": {
			"issuer": u, "jwks_uri": u + "/keys", "authorization_endpoint": u + "/auth", "token_endpoint": u + "/token",
			"userinfo_endpoint": u + "/me", "device_authorization_endpoint": u + "/device",
		},
		"/keys":   {"keys": []object{{"kty": "OKP", "crv": "Ed25519", "x": base64.RawURLEncoding.EncodeToString(public)}}},
		"/device": {"device_code": "device", "user_code": "ABCD", "verification_url": u + "/confirm"},
	}
	f.edit("", "")
	f.start()
	return f
}

// edit activates testAccess with a replacement.
func (f *fixture) edit(old, with string) {
	section := strings.ReplaceAll(strings.Replace(testAccess, old, with, 1), "ISSUER", f.server.URL)
	f.plan = nodetest.Compile(f.t, nodetest.Services+section).Service
}

func (f *fixture) start() {
	f.node = nodetest.Open(f.t, f.dir)
	f.Service = New(Options{
		Node: "a", Records: f.node.Records, Service: func() *configs.Service { return f.plan },
		SigningKeys: jwtkeys.New(f.node.Records), Allowed: func(netip.Addr) error { return nil },
	})
	f.node.Group.OnStop("access", f.Close)
}

func (f *fixture) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	response := f.responses[r.URL.Path]
	if r.FormValue("code") != "" && oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")) != f.challenge {
		response = object{"error": "invalid_grant"}
	}
	f.formSecret = r.FormValue("client_secret")
	if f.wrongSecret && r.URL.Path == "/token" || f.basicOnly && f.formSecret != "" {
		response = object{"error": "invalid_client"}
	}
	w.Header().Set("Content-Type", "application/json")
	if response == nil || response["error"] != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	_ = json.NewEncoder(w).Encode(response)
}

func (f *fixture) respond(path string, response object) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.responses[path] = response
}

// token returns an administrator's ID token, with changes. The claim alg sets the algorithm.
func (f *fixture) token(changes ...object) string {
	claims := object{
		"alg": "EdDSA", "iss": f.server.URL, "aud": "meridian", "sub": "1", "exp": time.Now().Add(time.Hour).Unix(),
		"email": "alice@example.com", "email_verified": true, "groups": []string{"staff", "sre"},
	}
	for _, c := range changes {
		maps.Copy(claims, c)
	}
	encode := base64.RawURLEncoding.EncodeToString
	header, _ := json.Marshal(object{"alg": claims["alg"]})
	payload, _ := json.Marshal(claims)
	text := encode(header) + "." + encode(payload)
	if claims["alg"] == "none" {
		return text + "."
	}
	return text + "." + encode(ed25519.Sign(f.key, []byte(text)))
}

// grant begins a sign-in that the provider will answer with some claims.
func (f *fixture) grant(claims object) api.LoginGrant {
	f.t.Helper()
	request := api.LoginRequest{RedirectURI: "http://localhost:1/callback"}
	prompt, err := f.BeginLogin(f.t.Context(), request)
	f.expect(err, "")
	page, _ := url.Parse(prompt.URL)
	f.respond("/token", object{"access_token": "x", "id_token": f.token(object{"nonce": page.Query().Get("nonce")}, claims)})
	f.mu.Lock()
	defer f.mu.Unlock()
	f.challenge = page.Query().Get("code_challenge")
	return api.LoginGrant{LoginRequest: request, Verifier: prompt.Verifier, Response: "code=c&state=" + page.Query().Get("state")}
}

func (f *fixture) finish(g api.LoginGrant) (api.Login, error) {
	return f.FinishLogin(f.t.Context(), g, "192.0.2.1")
}

func (f *fixture) signIn(claims object) (bearer string) {
	f.t.Helper()
	login, err := f.finish(f.grant(claims))
	f.expect(err, "")
	return login.Clear
}

// expect requires an error that contains want, or none if want is empty.
func (f *fixture) expect(err error, want string) {
	f.t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		f.t.Errorf("got the error %v, want %q", err, want)
	}
}

// use authenticates with a bearer token, and returns the caller's role, profiles and addresses.
func (f *fixture) use(bearer, wantError string) string {
	f.t.Helper()
	p, err := f.Authenticate(f.t.Context(), bearer)
	f.expect(err, wantError)
	return strings.TrimSpace(strings.Join([]string{string(p.Role), p.Profiles, p.AllowedAddresses}, " "))
}
