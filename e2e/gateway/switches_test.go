//go:build linux

package gateway

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"meridian/e2e/harness"
	"meridian/internal/testing/certtest"
	"meridian/internal/testing/hosttest"
)

// standInIssuer serves discovery documents at the paths of Microsoft Entra ID. The issuer of
// each is its own URL. sign takes the issuer's path, and further claims in JSON.
func standInIssuer(t *testing.T) (url string, sign func(path, claims string) string) {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, discovery := strings.CutSuffix(r.URL.Path, "/.well-known/openid-configuration")
		if !discovery {
			json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: public}}})
			return
		}
		path = strings.NewReplacer("common", "{tenantid}", "organizations", "{tenantid}", "contoso.test", "t1").Replace(path)
		fmt.Fprintf(w, `{"issuer": "http://%s%s", "jwks_uri": "http://%[1]s/keys"}`, r.Host, path)
	}))
	t.Cleanup(server.Close)
	return server.URL, func(path, claims string) string {
		return signToken(t, jose.EdDSA, private, fmt.Sprintf(`{"iss": %q, "exp": 32503680000, %s}`, server.URL+path, claims))
	}
}

// TestTokenKeySources covers validate-azure-ad-token, and keys from certificates and secrets.
func TestTokenKeySources(t *testing.T) {
	harness.Parallel(t)
	authority, sign := standInIssuer(t)
	entra := func(tenant string) string {
		return `<validate-azure-ad-token tenant-id="` + tenant + `" authentication-endpoint="` + authority + `">
  <client-application-ids><application-id>SHOP</application-id></client-application-ids>
  <backend-application-ids><application-id>orders</application-id></backend-application-ids>
</validate-azure-ad-token>`
	}
	n, gateway := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), harness.APIService("West US", fmt.Sprintf(`
backends: [{name: app, url: %q}]
namedValues: [{name: key, secret: key}]
clientCertificates: [{name: issuer, secret: issuer}]
apis:
  - {name: one, path: /one, backend: app, policies: {file: one.xml}}
  - {name: any, path: /any, backend: app, policies: {file: any.xml}}
  - {name: own, path: /own, backend: app, policies: {file: own.xml}}
`, harness.NewOrigin(t, "app", "127.0.0.1:0").URL)), "one.xml", entra("https://contoso.test"), "any.xml", entra(`@("organizations")`),
		"own.xml", `<validate-jwt header-name="Authorization" require-expiration-time="false">
  <issuer-signing-keys><key>{{key}}</key><key certificate-id="issuer" /></issuer-signing-keys>
  <decryption-keys><key certificate-id="issuer" /></decryption-keys>
</validate-jwt>`)
	cert, symmetric := certtest.NewCA(t, "CA").Issue("issuer"), signToken(t, jose.HS256, make([]byte, 33), "{}")
	if got := tokenResult(t, gateway+"/own", symmetric); got != "503 secret_missing" {
		t.Errorf("without the secrets: got %q; want 503 secret_missing", got)
	}
	for name, value := range map[string]string{"key": strings.Repeat("A", 44), "issuer": string(cert.Bundle())} {
		harness.WritePrivate(t, n.Path(name), value)
		harness.ExitsWith(t, 0, "secret/"+name, n.Server(), "secret", "set", name, "--file", n.Path(name))
	}
	hosttest.Eventually(t, harness.ConvergeTime, "the secrets being used", func() (bool, string) {
		got := tokenResult(t, gateway+"/own", symmetric)
		return got == "200", got
	})
	encrypter, err := jose.NewEncrypter(jose.A256GCM, jose.Recipient{Algorithm: jose.ECDH_ES, Key: cert.TLS().Leaf.PublicKey}, nil)
	if err != nil {
		t.Fatal(err)
	}
	object, _ := encrypter.Encrypt([]byte(signToken(t, jose.ES256, cert.TLS().PrivateKey, "{}")))
	encrypted, _ := object.CompactSerialize()
	const personal, apps = "9188040d-6c67-4c5b-b112-36a304b66dad", `"aud": "orders", "azp": "shop"`
	for _, tt := range []struct{ name, path, token, want string }{
		{"certificate", "/own", encrypted, "200"},
		{"version 2.0", "/one", sign("/t1/v2.0", apps), "200"},
		{"version 1.0", "/one", sign("/t1", `"aud": "api://orders", "appid": "shop"`), "200"},
		{"other client", "/one", sign("/t1/v2.0", `"aud": "orders", "azp": "other"`), "401 jwt_claim"},
		{"other backend", "/one", sign("/t1/v2.0", `"aud": "other", "azp": "shop"`), "401 jwt_audience"},
		{"any organization", "/any", sign("/t2/v2.0", apps+`, "tid": "t2"`), "200"},
		{"other tenant", "/one", sign("/t2/v2.0", apps+`, "tid": "t2"`), "401 jwt_issuer"},
		{"inconsistent tenant", "/any", sign("/t2/v2.0", apps+`, "tid": "t1"`), "401 jwt_issuer"},
		{"personal account", "/any", sign("/"+personal+"/v2.0", apps+`, "tid": "`+personal+`"`), "401 jwt_issuer"},
	} {
		if got := tokenResult(t, gateway+tt.path, tt.token); got != tt.want {
			t.Errorf("%s: got %q; want %q", tt.name, got, tt.want)
		}
	}
}

// TestAPISwitches combines the switches with each other, and with policies that have no <base />.
func TestAPISwitches(t *testing.T) {
	harness.Parallel(t)
	issuer, sign := standInIssuer(t)
	var calls atomic.Int32
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "call ", calls.Add(1)) }))
	t.Cleanup(app.Close)
	const page, audience = "https://shop.test", `@("a")</audience><audience>{{b}}&amp;`
	_, gateway := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), harness.APIService("West US", fmt.Sprintf(`
backends: [{name: app, url: %q}]
namedValues: [{name: b, value: b}]
apis:
  - name: all
    path: /all
    backend: app
    jwt: &jwt {issuer: %q, audience: %q, header: X-Who}
    rateLimit: {calls: 3, period: 5m, by: subject}
    cors: &cors {origins: [%q]}
    cache: {defaultTtl: 1h}
    policies: {file: empty.xml}
    operations: [{name: get, method: GET, urlTemplate: /, policies: {file: get.xml}}]
  - {name: open, path: /open, backend: app, policies: {file: empty.xml}, cors: *cors}
  - {name: key, path: /key, backend: app, subscriptionRequired: true, cors: *cors}
  - {name: address, path: /address, backend: app, jwt: *jwt, cors: *cors, rateLimit: {calls: 1, period: 5m, by: address}}
  - {name: shared, path: /shared, backend: app, jwt: *jwt, cors: *cors, rateLimit: {calls: 1, period: 5m, by: api}}
`, app.URL, issuer, audience, page)), "empty.xml", "<inbound />", "get.xml", `<inbound>
  <choose><when condition="@(context.Request.Headers.Keys.Contains("X-Deny"))">
    <return-response><set-status code="403" reason="Forbidden" /></return-response>
  </when></choose>
  <set-header name="X-Who" exists-action="delete" />
</inbound>`)
	user := func(name string) string { return sign("", fmt.Sprintf(`"sub": %q, "aud": %q`, name, audience)) }
	for _, tt := range []struct{ name, path, token, header, want string }{
		{"first user", "/all", user("u1"), "X-Other", "200 call 1"},
		{"cached", "/all", user("u1"), "X-Other", "200 call 1"},
		{"policy before the cache", "/all", user("u1"), "X-Deny", "403"},
		{"limit before the cache", "/all", user("u1"), "X-Other", "429"},
		{"token before the cache", "/all", "", "X-Other", "401"},
		{"second user", "/all", user("u2"), "X-Other", "200 call 2"},
		{"audience is plain text", "/all", sign("", `"aud": ["a", "b&", "{{b}}&"]`), "X-Other", "401"},
		{"same policy file without a switch", "/open", "", "X-Other", "200 call 3"},
		{"no key", "/key", "", "X-Other", "401"},
		{"counted by address", "/address", "", "X-Other", "401"},
		{"limited by address", "/address", "", "X-Other", "429"},
		{"not counted", "/shared", "", "X-Other", "401"},
		{"counted for all", "/shared", user("u1"), "X-Other", "200 call 4"},
		{"limited for all", "/shared", user("u2"), "X-Other", "429"},
	} {
		resp, body := harness.SendWithHeaders(t, http.MethodGet, gateway+tt.path, "", "X-Who", tt.token, "Origin", page,
			tt.header, "1")
		if got := fmt.Sprint(resp.StatusCode, " ", body); !strings.HasPrefix(got, tt.want) || resp.Header.Get("Access-Control-Allow-Origin") != page {
			t.Errorf("%s: got %q with %v; want %q with CORS headers", tt.name, got, resp.Header, tt.want)
		}
	}
	for _, path := range []string{"/all", "/key"} {
		for origin, want := range map[string]string{page: "x-who", "https://other.test": ""} {
			resp, _ := harness.SendWithHeaders(t, http.MethodOptions, gateway+path, "", "Origin", origin,
				"Access-Control-Request-Method", "GET", "Access-Control-Request-Headers", "x-who")
			if got := resp.Header.Get("Access-Control-Allow-Headers"); got != want || resp.StatusCode != http.StatusOK || calls.Load() != 4 {
				t.Errorf("preflight from %s to %s: got %s and allowed headers %q; want 200 from the gateway and %q", origin, path, resp.Status, got, want)
			}
		}
	}
}
