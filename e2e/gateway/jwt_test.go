//go:build linux

package gateway

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// tokenResult returns the status and the Meridian-Reason for a request with a bearer token.
func tokenResult(t *testing.T, url, token string) string {
	t.Helper()
	resp, _ := harness.SendWithHeaders(t, http.MethodGet, url, "", "Authorization", "Bearer "+token)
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
	harness.Parallel(t)
	p, app := harness.StartOpenIDProvider(t, "provider.mjs"), harness.NewOrigin(t, "app", "127.0.0.1:0")
	discovery := p.Issuer + "/.well-known/openid-configuration"
	n, gateway := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), harness.APIService("West US", fmt.Sprintf(`
backends: [{name: app, url: %q}]
apis:
  - {name: xml, path: /xml, backend: app, policies: {file: jwt.xml}}
  - {name: yaml, path: /yaml, backend: app, jwt: {issuer: "%[2]s", audience: "urn:orders", claims: [{name: scope, values: [read]}]}}
  - {name: other, path: /other, backend: app, jwt: {issuer: other, jwksUrl: "%[2]s/jwks", audience: "urn:orders"}}
  - {name: keyless, path: /keyless, backend: app, jwt: {issuer: "%[2]s", jwksUrl: "%[2]s/missing", audience: "urn:orders"}}
`, app.URL, p.Issuer)), "jwt.xml", `<validate-jwt header-name="Authorization">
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
			_, document := harness.Get(t, http.DefaultClient, discovery)
			_, keys = harness.Get(t, http.DefaultClient, p.Issuer+"/jwks")
			hosttest.Write(t, n.Dir, "discovery.json", document, "keys.json", keys)
		}
		harness.ExitsWith(t, 0, "\nresponse\n"+want[:3], n.Server(), "policy", "test", n.Path("jwt.xml"), "--header",
			"Authorization: Bearer "+token,
			"--send-response", discovery+" 200 @"+n.Path("discovery.json"), "--send-response", p.Issuer+"/jwks 200 @"+n.Path("keys.json"))
	}
	first, brief := p.Token(t, "shop", "urn:orders", "write read"), p.Token(t, "brief", "urn:orders", "read")
	expect("valid", first, "200")
	expect("no token", "", "401 jwt_missing")
	expect("not a token", "a.b.c", "401 jwt_invalid")
	expect("wrong audience", p.Token(t, "shop", "urn:stock", "read"), "401 jwt_audience")
	expect("wrong scope", p.Token(t, "shop", "urn:orders", "write"), "401 jwt_claim")
	if got := tokenResult(t, gateway+"/other", first); got != "401 jwt_issuer" {
		t.Errorf("wrong issuer: got %q; want 401 jwt_issuer", got)
	}
	hosttest.Eventually(t, harness.ConvergeTime, "the token expiring", func() (bool, string) {
		got := tokenResult(t, gateway+"/xml", brief)
		return got != "200", got
	})
	expect("expired", brief, "401 jwt_expired")

	p.Post(t, "/rotate", nil)
	second := p.Token(t, "shop", "urn:orders", "read")
	expect("new key", second, "200")
	expect("previous key", first, "200")
	p.Post(t, "/rotate", nil)
	third, unseen := p.Token(t, "shop", "urn:orders", "read"), p.Token(t, "shop", "urn:orders", "read")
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
	if problem, _ := n.Problem(t, "jwt_keys_unavailable"); !strings.Contains(problem.Text, p.Issuer) {
		t.Errorf("got problem %+v; want one that names the provider", problem)
	}
	if strings.Contains(n.Log.String(), payload) {
		t.Error("the log contains a token")
	}
}
