package kube

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestBrokenKubeconfig(t *testing.T) {
	for text, want := range map[string]string{
		"":               `context "" does not exist`,
		"contexts: no":   "invalid file: ",
		"\tcontexts: []": "invalid file: ",
		"a: &a [*a]":     "invalid file: ",
	} {
		file := filepath.Join(t.TempDir(), "config")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readKubeconfig(file, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// TestNoPod: outside Kubernetes a kubeconfig is asked for, and a pod without a
// service account is told what is missing.
func TestNoPod(t *testing.T) {
	if _, err := (Pod{}).login(); err == nil || !strings.Contains(err.Error(), "configure a kubeconfig") {
		t.Errorf("got %v, want a kubeconfig asked for", err)
	}
	if _, err := (Pod{Host: "127.0.0.1", Port: "1", Account: t.TempDir()}).login(); err == nil || !strings.Contains(err.Error(), "namespace: no such file") {
		t.Errorf("got %v, want an error about the missing file", err)
	}
}

// pluginCluster starts an API server that accepts every token but "revoked", and echoes it. It returns a
// kubeconfig whose credential plugin runs the given shell commands in the kubeconfig's directory.
func pluginCluster(t *testing.T, script string) (c Config, dir string) {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if token == "revoked" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, token)
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	dir = t.TempDir()
	for name, text := range map[string]string{
		"ca.crt": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
		"plugin": "#!/bin/sh\ncd \"$DIR\"\n" + script,
		"config": fmt.Sprintf(`current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: ca.crt}}]
users:
- name: test
  user:
    exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: ./plugin, env: [{name: DIR, value: %q}]}
`, server.URL, dir),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return Config{Kubeconfig: filepath.Join(dir, "config")}, dir
}

// sentToken makes a request to a pluginCluster, and returns its token or the error.
func sentToken(ctx context.Context, c Config) string {
	body, err := c.get(ctx, Query{Resource: "services"}, url.Values{})
	if err != nil {
		return err.Error()
	}
	defer body.Close()
	token, _ := io.ReadAll(body)
	return string(token)
}

func TestCredentialPlugin(t *testing.T) {
	c, dir := pluginCluster(t, `echo >> runs
case $(($(wc -l < runs))) in
1) token=expiring year=2001;;
2) token=revoked year=2101;;
3) token=lasting year=2101;;
*) exit 1;;
esac
echo '{"apiVersion": "client.authentication.k8s.io/v1beta1", "kind": "ExecCredential",
  "status": {"token": "'$token'", "expirationTimestamp": "'$year'-01-01T00:00:00Z"}}'
`)
	if _, err := c.Login(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "runs")); err == nil {
		t.Error("the plugin ran before there was a request")
	}
	for i, want := range []string{"expiring", "the API server rejected the token or certificate: revoked", "lasting", "lasting"} {
		if got := sentToken(t.Context(), c); got != want {
			t.Errorf("request %d: got %q, want %q", i+1, got, want)
		}
	}
}

func TestFailingCredentialPlugin(t *testing.T) {
	c, _ := pluginCluster(t, "exit 3")
	if got, want := sentToken(t.Context(), c), "plugin failed with exit code 3"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestHungCredentialPlugin checks that a plugin cannot delay a timeout or a shutdown.
func TestHungCredentialPlugin(t *testing.T) {
	c, _ := pluginCluster(t, `exec 2>&-; while [ -e "$DIR/config" ]; do sleep 0.1; done`)
	ctx, cancel := context.WithTimeoutCause(t.Context(), 100*time.Millisecond, errTimeout)
	defer cancel()
	if got := sentToken(ctx, c); !strings.Contains(got, errTimeout.Error()) {
		t.Errorf("got %q, want %q", got, errTimeout)
	}
}

func TestHungCredentialPluginIsKilled(t *testing.T) {
	c, _ := pluginCluster(t, `[ -e hung ] || { touch hung; sleep 600; }
echo '{"apiVersion": "client.authentication.k8s.io/v1beta1", "kind": "ExecCredential", "status": {"token": "second"}}'
`)
	l, err := c.Login()
	if err != nil {
		t.Fatal(err)
	}
	l.pluginTimeout = 2 * time.Second
	resp, err := l.RoundTrip(httptest.NewRequestWithContext(t.Context(), http.MethodGet, l.Server.String(), nil))
	if err == nil {
		resp.Body.Close()
		t.Fatal("the request succeeded although its plugin hung")
	}
	if got := sentToken(t.Context(), c); got != "second" {
		t.Errorf("after %q, the next request got %q, want the token of a new run", err, got)
	}
}
