//go:build linux

package e2e

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// openIDProvider is the npm package oidc-provider, which shares no code with the gateway.
type openIDProvider struct {
	*process
	issuer string
}

// startOpenIDProvider runs a script in testdata/oidc.
func startOpenIDProvider(t *testing.T, script string, args ...string) *openIDProvider {
	t.Helper()
	need(t, "npm", "node")
	dir := folder(t)
	if err := os.CopyFS(dir, os.DirFS("testdata/oidc")); err != nil {
		t.Fatal(err)
	}
	run(t, "npm", "ci", "--prefix", dir, "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund")
	p := start(t, nil, append([]string{"node", dir + "/" + script}, args...)...)
	p.Says(t, time.Minute, " is ready")
	return &openIDProvider{p, regexp.MustCompile(`(https?://\S+) is ready`).FindStringSubmatch(p.Log.String())[1]}
}

// post sends a form, and returns the access token in the response if there is one.
func (p *openIDProvider) post(t *testing.T, path string, form url.Values) string {
	t.Helper()
	resp, body := sendWithHeaders(t, http.MethodPost, p.issuer+path, form.Encode(), "Content-Type", "application/x-www-form-urlencoded")
	var out struct {
		Token string `json:"access_token"`
	}
	if err := json.Unmarshal([]byte(body), &out); err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: got %s, %s", path, resp.Status, body)
	}
	return out.Token
}

func (p *openIDProvider) token(t *testing.T, client, audience, scope string) string {
	t.Helper()
	return p.post(t, "/token", url.Values{
		"grant_type": {"client_credentials"}, "client_id": {client}, "client_secret": {"test"}, "resource": {audience}, "scope": {scope},
	})
}

// sendWithHeaders sends a request. headers holds pairs of names and values.
func sendWithHeaders(t *testing.T, method, url, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	for i := 0; i < len(headers); i += 2 {
		req.Header.Add(headers[i], headers[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(data)
}

// tokenResult returns the status and the Meridian-Reason for a request with a bearer token.
func tokenResult(t *testing.T, url, token string) string {
	t.Helper()
	resp, _ := sendWithHeaders(t, http.MethodGet, url, "", "Authorization", "Bearer "+token)
	return strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", resp.Header.Get("Meridian-Reason")))
}

func signToken(t *testing.T, algorithm jose.SignatureAlgorithm, key any, claims string) string {
	t.Helper()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key}, nil)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := signer.Sign([]byte(claims))
	if err != nil {
		t.Fatal(err)
	}
	text, _ := signed.CompactSerialize()
	return text
}

// TestOpenIDProvider sends the tokens of a real provider to a gateway, through two key
// rotations and an outage.
func TestOpenIDProvider(t *testing.T) {
	t.Parallel()
	p, app := startOpenIDProvider(t, "provider.mjs"), newOrigin(t, "app", "127.0.0.1:0")
	discovery := p.issuer + "/.well-known/openid-configuration"
	n, gateway := serveGateway(t, gatewayNode("West US", "127.0.0.1:0", nobody), apiService("West US", fmt.Sprintf(`
backends: [{name: app, url: %q}]
apis:
  - {name: xml, path: /xml, backend: app, policies: {file: jwt.xml}}
  - {name: yaml, path: /yaml, backend: app, jwt: {issuer: "%[2]s", audience: "urn:orders", claims: [{name: scope, values: [read]}]}}
  - {name: other, path: /other, backend: app, jwt: {issuer: other, jwksUrl: "%[2]s/jwks", audience: "urn:orders"}}
  - {name: keyless, path: /keyless, backend: app, jwt: {issuer: "%[2]s", jwksUrl: "%[2]s/missing", audience: "urn:orders"}}
`, app.url, p.issuer)), "jwt.xml", `<validate-jwt header-name="Authorization">
  <openid-config url="`+discovery+`" />
  <audiences><audience>urn:orders</audience></audiences>
  <required-claims><claim name="scope" separator=" "><value>read</value></claim></required-claims>
</validate-jwt>`)
	var keys string
	// expect checks that the policy, the switch and "policy test" all give the same result.
	expect := func(name, token, want string) {
		t.Helper()
		for _, path := range []string{"/xml", "/yaml"} {
			if got := tokenResult(t, gateway+path, token); got != want {
				t.Errorf("%s at %s: got %q; want %q", name, path, got, want)
			}
		}
		if p.Alive() {
			_, document := get(t, http.DefaultClient, discovery)
			_, keys = get(t, http.DefaultClient, p.issuer+"/jwks")
			write(t, n.dir, "discovery.json", document, "keys.json", keys)
		}
		exitsWith(t, 0, "\nresponse\n"+want[:3], n.server(), "policy", "test", n.path("jwt.xml"), "--header", "Authorization: Bearer "+token,
			"--send-response", discovery+" 200 @"+n.path("discovery.json"), "--send-response", p.issuer+"/jwks 200 @"+n.path("keys.json"))
	}
	first, brief := p.token(t, "shop", "urn:orders", "write read"), p.token(t, "brief", "urn:orders", "read")
	expect("valid", first, "200")
	expect("no token", "", "401 jwt_missing")
	expect("not a token", "a.b.c", "401 jwt_invalid")
	expect("wrong audience", p.token(t, "shop", "urn:stock", "read"), "401 jwt_audience")
	expect("wrong scope", p.token(t, "shop", "urn:orders", "write"), "401 jwt_claim")
	if got := tokenResult(t, gateway+"/other", first); got != "401 jwt_issuer" {
		t.Errorf("wrong issuer: got %q; want 401 jwt_issuer", got)
	}
	eventually(t, converge, "the token expiring", func() (bool, string) {
		got := tokenResult(t, gateway+"/xml", brief)
		return got != "200", got
	})
	expect("expired", brief, "401 jwt_expired")

	p.post(t, "/rotate", nil)
	second := p.token(t, "shop", "urn:orders", "read")
	expect("new key", second, "200")
	expect("previous key", first, "200")
	p.post(t, "/rotate", nil)
	third, unseen := p.token(t, "shop", "urn:orders", "read"), p.token(t, "shop", "urn:orders", "read")
	expect("newest key", third, "200")
	expect("cached token with a removed key", first, "401 jwt_signature")

	payload := strings.Split(third, ".")[1]
	expect("alg none", base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))+"."+payload+".", "401 jwt_signature")
	expect("changed claims", strings.Replace(unseen, strings.Split(unseen, ".")[1], payload, 1), "401 jwt_signature")
	var set jose.JSONWebKeySet
	if err := json.Unmarshal([]byte(keys), &set); err != nil {
		t.Fatal(err)
	}
	der, _ := x509.MarshalPKIXPublicKey(set.Keys[0].Key)
	claims, _ := base64.RawURLEncoding.DecodeString(payload)
	for _, secret := range [][]byte{der, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})} {
		expect("public key as HMAC secret", signToken(t, jose.HS256, jose.JSONWebKey{KeyID: set.Keys[0].KeyID, Key: secret}, string(claims)), "401 jwt_signature")
	}

	p.Kill()
	expect("removed key during an outage", first, "401 jwt_signature")
	expect("uncached token during an outage", unseen, "200")
	if got := tokenResult(t, gateway+"/keyless", third); got != "503 jwt_keys_unavailable" {
		t.Errorf("no keys during an outage: got %q; want 503 jwt_keys_unavailable", got)
	}
	if problem, _ := n.problem(t, "jwt_keys_unavailable"); !strings.Contains(problem.Text, p.issuer) {
		t.Errorf("got problem %+v; want one that names the provider", problem)
	}
	if strings.Contains(n.Log.String(), payload) {
		t.Error("the log contains a token")
	}
}
