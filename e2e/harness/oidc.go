//go:build linux

package harness

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// OpenIDProvider is the npm package oidc-provider, which shares no code with the gateway.
type OpenIDProvider struct {
	*hosttest.Process
	Issuer string
}

// StartOpenIDProvider runs a script in e2e/testdata/oidc.
func StartOpenIDProvider(t *testing.T, script string, args ...string) *OpenIDProvider {
	t.Helper()
	hosttest.Need(t, "npm", "node")
	dir := hosttest.Folder(t)
	if err := os.CopyFS(dir, os.DirFS(Root+"/e2e/testdata/oidc")); err != nil {
		t.Fatal(err)
	}
	hosttest.Run(t, "npm", "ci", "--prefix", dir, "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund")
	p := hosttest.Start(t, nil, append([]string{"node", dir + "/" + script}, args...)...)
	p.Says(t, time.Minute, " is ready")
	return &OpenIDProvider{p, regexp.MustCompile(`(https?://\S+) is ready`).FindStringSubmatch(p.Log.String())[1]}
}

// Post sends a form, and returns the access token in the response if there is one.
func (p *OpenIDProvider) Post(t *testing.T, path string, form url.Values) string {
	t.Helper()
	resp, body := SendWithHeaders(t, http.MethodPost, p.Issuer+path, form.Encode(), "Content-Type", "application/x-www-form-urlencoded")
	var out struct {
		Token string `json:"access_token"`
	}
	if err := json.Unmarshal([]byte(body), &out); err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: got %s, %s", path, resp.Status, body)
	}
	return out.Token
}

func (p *OpenIDProvider) Token(t *testing.T, client, audience, scope string) string {
	t.Helper()
	return p.Post(t, "/token", url.Values{
		"grant_type": {"client_credentials"}, "client_id": {client}, "client_secret": {"test"}, "resource": {audience}, "scope": {scope},
	})
}
