package driver

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/certtest"
)

// clientPair returns a self-signed certificate and its key as PEM.
func clientPair(t *testing.T) (certificate, key string) {
	t.Helper()
	cert := certtest.SelfSigned(t, x509.Certificate{NotAfter: time.Now().Add(time.Hour)})
	return string(cert.PEM()), string(cert.KeyPEM())
}

// TestKubeconfig checks each authentication method, with inline credentials and with files next to
// the kubeconfig.
func TestKubeconfig(t *testing.T) {
	var got string // namespace, token, certificates
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got = fmt.Sprint(r.URL.Path, " ", r.Header.Get("Authorization"), " ", len(r.TLS.PeerCertificates))
		fmt.Fprint(w, `{"kind":"Scale","spec":{"replicas":2}}`)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	server.StartTLS()
	defer server.Close()
	certificate, key := clientPair(t)
	dir := t.TempDir()
	for name, text := range map[string]string{"ca.crt": certificatePEM(server), "token": "from-file\n", "client.crt": certificate, "client.key": key} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	data := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	text := fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: west
preferences: {}
contexts:
- {name: west, context: {cluster: files, user: token}}
- {name: east, context: {cluster: data, user: token-file, namespace: edge}}
- {name: north, context: {cluster: data, user: certificate}}
- {name: south, context: {cluster: files, user: certificate-files}}
- {name: lost, context: {cluster: files, user: nobody}}
- {name: cloud, context: {cluster: files, user: cloud}}
- {name: old, context: {cluster: files, user: old}}
- {name: plain, context: {cluster: files, user: password}}
- {name: disguise, context: {cluster: files, user: disguise}}
- {name: odd, context: {cluster: odd, user: token}}
- {name: half, context: {cluster: files, user: half}}
clusters:
- {name: files, cluster: {server: '%[1]s', certificate-authority: ca.crt}}
- {name: data, cluster: {server: '%[1]s/k8s/clusters/c-1', certificate-authority-data: %[2]s, tls-server-name: example.com}}
- {name: odd, cluster: {server: 'ssh://example.com'}}
users:
- {name: token, user: {token: abc}}
- {name: token-file, user: {tokenFile: token}}
- {name: certificate, user: {client-certificate-data: %[3]s, client-key-data: %[4]s}}
- {name: certificate-files, user: {client-certificate: client.crt, client-key: client.key}}
- {name: cloud, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: no-such-plugin, interactiveMode: Never}}}
- {name: old, user: {auth-provider: {name: gcp}}}
- {name: password, user: {username: admin, password: x}}
- {name: disguise, user: {token: abc, as: root}}
- {name: half, user: {client-certificate: client.crt}}
`, server.URL, data(certificatePEM(server)), data(certificate), data(key))
	file := filepath.Join(dir, "config")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	const path = "/apis/apps/v1/namespaces/%s/deployments/gateway/scale %s"
	for context, want := range map[string]string{
		"":         fmt.Sprintf(path, "default", "Bearer abc 0"),
		"west":     fmt.Sprintf(path, "default", "Bearer abc 0"),
		"east":     "/k8s/clusters/c-1" + fmt.Sprintf(path, "edge", "Bearer from-file 0"),
		"north":    "/k8s/clusters/c-1" + fmt.Sprintf(path, "default", " 1"),
		"south":    fmt.Sprintf(path, "default", " 1"),
		"up":       `context "up" does not exist; known contexts are ["cloud" "disguise" `,
		"lost":     `context "lost": cannot locate user nobody`,
		"cloud":    `credential plugin: exec: "no-such-plugin": executable file not found`,
		"old":      `no Auth Provider found for name "gcp"`,
		"plain":    fmt.Sprintf(path, "default", "Basic YWRtaW46eA== 0"),
		"disguise": fmt.Sprintf(path, "default", "Bearer abc 0"),
		"odd":      `server "ssh://example.com": must be a URL such as https://198.51.100.7:6443`,
		"half":     "client-key-data or client-key must be specified",
	} {
		got = ""
		o := &Kubernetes{Kind: "Deployment", Name: "gateway", Kubeconfig: file, Context: context, Timeout: 10 * time.Second}
		n, _, err := newKubernetes(o).Units(t.Context())
		if strings.HasPrefix(want, "/") {
			if n != 2 || err != nil || got != want {
				t.Errorf("context %q: got %d, %v from %q; want 2 from %q", context, n, err, got, want)
			}
			continue
		}
		if err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), "reading kubeconfig "+file) || got != "" {
			t.Errorf("context %q: got %v, want %q before anything is asked", context, err, want)
		}
		if check := (&Options{Kubernetes: o}).Check(); fmt.Sprint(check) != fmt.Sprint(err) {
			t.Errorf("context %q: check got %v, want %v", context, check, err)
		}
	}
}
