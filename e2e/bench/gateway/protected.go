//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"meridian/e2e/bench/rig"
)

// protectedAPI has the same backends as the plain API, and a limit that is never reached.
const protectedAPI = `  - name: secure
    path: /secure
    backend: nearest
    subscriptionRequired: true
    jwt: {issuer: %q, audience: orders}
    rateLimit: {calls: 1000000000, period: 1m}
`

// measureProtected compares a plain and a protected API of one Meridian process.
func (o *options) measureProtected(ctx context.Context, s *rig.Stage, c *certificate) error {
	issuer, token, err := startIssuer()
	if err != nil {
		return err
	}
	defer issuer.Close()
	proxy := c.installedFor(o.meridian("meridian", "", fmt.Sprintf(protectedAPI, issuer.URL)))
	if err := s.Launch([]rig.Proxy{proxy}, o.ready(ctx)); err != nil {
		return err
	}
	server := s.Servers[0]
	key, err := createSubscription(ctx, server)
	if err != nil {
		return err
	}
	keyHeader, tokenHeader := "Ocp-Apim-Subscription-Key: "+key+"\r\n", "Authorization: Bearer "+token+"\r\n"
	protected := exchangeWith("/secure", keyHeader+tokenHeader)
	for _, x := range []rig.Exchange{protected, unauthorized(keyHeader), unauthorized(tokenHeader)} {
		if err := server.Answers(startTime, x); err != nil {
			return fmt.Errorf("checking that the API requires both the key and the token: %w", err)
		}
	}
	trial := func(name, title string, x rig.Exchange) rig.Trial {
		return rig.Trial{Name: name, Title: title, Unit: "request", Connections: o.connections, Exchange: x}
	}
	r := &rig.Report{Settings: o.Settings, Stage: s, Counted: o.counts, Trials: []rig.Trial{
		trial("plain", "No policies", exchange()),
		trial("unchecked", "No policies, with the key and the token forwarded unchecked", exchangeWith("/orders", keyHeader+tokenHeader)),
		trial("protected", fmt.Sprintf("Subscription key, cached RS256 token of %d bytes and rate limit", len(token)), protected),
	}}
	if err := r.Measure(ctx); err != nil {
		return err
	}
	r.Print(os.Stdout)
	fmt.Println()
	for _, base := range r.Trials[:2] {
		fmt.Printf("protected ÷ %s: %s\n", base.Name, rig.PairedRatio(r.Samples(r.Trials[2], server), r.Samples(base, server)))
	}
	return r.Verdict()
}

// exchangeWith is the plain exchange with another base path and additional header lines.
func exchangeWith(api, headers string) rig.Exchange {
	x := exchange()
	x.Request = bytes.Replace(x.Request, []byte("/orders"), []byte(api), 1)
	x.Request = append(bytes.TrimSuffix(x.Request, []byte("\r\n")), headers+"\r\n"...)
	return x
}

// unauthorized is an exchange with the protected API that must end in a 401.
func unauthorized(headers string) rig.Exchange {
	x := exchangeWith("/secure", headers)
	x.Judge = func(received []byte) (complete, right bool) {
		complete, _ = judge(received, nil)
		return complete, bytes.HasPrefix(received, []byte("HTTP/1.1 401 "))
	}
	return x
}

// startIssuer serves a discovery document and a 2048-bit key, and returns a token signed with it.
func startIssuer() (*httptest.Server, string, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, "", err
	}
	encode := base64.RawURLEncoding.EncodeToString
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/keys" {
			fmt.Fprintf(w, `{"keys":[{"kty":"RSA","kid":"1","n":%q,"e":"AQAB"}]}`, encode(key.N.Bytes()))
		} else {
			fmt.Fprintf(w, `{"issuer":"http://%s","jwks_uri":"http://%[1]s/keys"}`, r.Host)
		}
	}))
	now := time.Now().Unix()
	claims := fmt.Appendf(nil, `{"iss":%q,"aud":"orders","sub":%q,"jti":%q,"client_id":"shop","scope":"orders.read orders.write","iat":%d,"exp":%d}`,
		server.URL, rand.Text(), rand.Text(), now, now+86_400)
	content := encode([]byte(`{"alg":"RS256","typ":"at+jwt","kid":"1"}`)) + "." + encode(claims)
	digest := sha256.Sum256([]byte(content))
	signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, digest[:])
	if err != nil {
		server.Close()
		return nil, "", err
	}
	return server, content + "." + encode(signature), nil
}

// createSubscription returns the key of a new subscription to the protected API.
func createSubscription(ctx context.Context, s *rig.Server) (string, error) {
	out, err := command(ctx, s, "subscription", "create", "bench", "--api", "secure", "-o", "json")
	if err != nil {
		return "", fmt.Errorf("creating a subscription: %w", err)
	}
	var created struct{ PrimaryKey string }
	err = json.Unmarshal(out, &created)
	return created.PrimaryKey, err
}
