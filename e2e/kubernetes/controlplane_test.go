//go:build linux

package kubernetes

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"meridian/internal/kube"
	"meridian/internal/testing/certtest"
)

const (
	apiHost = "192.0.2.1"
	apiPort = "6443"
	apiURL  = "https://" + apiHost + ":" + apiPort
)

// controlPlane is a running API server. kubectl and helm use it as the administrator.
type controlPlane struct {
	dir    string
	url    string
	client *http.Client
}

func (c *controlPlane) path(name string) string { return filepath.Join(c.dir, name) }

// startAPIServer starts etcd and the API server. tokens has additional lines for its token file.
func startAPIServer(t *testing.T, tokens string) *controlPlane {
	return startAPIServerAt(t, apiHost, tokens)
}

func startAPIServerAt(t *testing.T, host, tokens string) *controlPlane {
	if os.Getenv(binaryEnv) == "" {
		t.Skip("run `make e2e-kubernetes`")
	}
	check(t, ip("link set lo up; address replace %s dev lo", host))
	ca := certtest.NewCA(t, "kubernetes")
	cert := ca.Issue("kube-apiserver", func(c *x509.Certificate) { c.IPAddresses = []net.IP{net.ParseIP(host)} })
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}, ForceAttemptHTTP2: true}
	c := &controlPlane{dir: t.TempDir(), client: &http.Client{Transport: transport, Timeout: waitTimeout}}
	c.url = "https://" + net.JoinHostPort(host, apiPort)
	check(t, syscall.Mount("tmpfs", c.dir, "tmpfs", 0, "")) // etcd times out on a busy disk
	t.Cleanup(func() { syscall.Unmount(c.dir, syscall.MNT_DETACH) })
	for name, data := range map[string][]byte{
		"ca.crt": ca.PEM(), "tls.crt": cert.PEM(), "tls.key": cert.KeyPEM(),
		"tokens.csv": []byte("admin,admin,1,system:masters\n" + tokens),
		"kubeconfig": []byte(`
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: "` + c.url + `", certificate-authority: ca.crt}}]
users: [{name: admin, user: {token: admin}}]`),
	} {
		check(t, os.WriteFile(c.path(name), data, 0o600))
	}
	t.Setenv("KUBECONFIG", c.path("kubeconfig"))
	t.Setenv("KUBECACHEDIR", c.path("cache"))
	etcd := "http://" + net.JoinHostPort(host, "2379")
	check(t, startDaemon(t, "etcd", "--data-dir", c.path("etcd"), "--listen-client-urls="+etcd,
		"--advertise-client-urls="+etcd, "--listen-peer-urls=http://"+net.JoinHostPort(host, "2380")))
	check(t, startDaemon(t, "kube-apiserver", "--etcd-servers="+etcd,
		"--bind-address="+host, "--advertise-address="+host, "--service-cluster-ip-range=10.96.0.0/16",
		"--tls-cert-file="+c.path("tls.crt"), "--tls-private-key-file="+c.path("tls.key"),
		"--service-account-issuer="+c.url, "--service-account-key-file="+c.path("tls.crt"),
		"--service-account-signing-key-file="+c.path("tls.key"),
		"--token-auth-file="+c.path("tokens.csv"), "--authorization-mode=RBAC",
		"--enable-admission-plugins=PodNodeSelector", "--disable-admission-plugins=TaintNodesByCondition"))
	eventually(t, func() error { return c.call(http.MethodGet, "/readyz", nil, nil) })
	return c
}

// startControllers starts the scheduler and the controllers that the chart depends on.
func (c *controlPlane) startControllers(t *testing.T) {
	common := []string{"--kubeconfig=" + c.path("kubeconfig"), "--leader-elect=false", "--secure-port=0"}
	// The scheduler can miss that a claim was bound (kubernetes issue 73216), and by default retries after five minutes.
	check(t, startDaemon(t, "kube-scheduler", append(common, "--pod-max-in-unschedulable-pods-duration=5s")...))
	check(t, startDaemon(t, "kube-controller-manager", append(common, "--root-ca-file="+c.path("ca.crt"),
		"--controllers=deployment,replicaset,statefulset,endpointslice,disruption,serviceaccount,root-ca-cert-publisher,persistentvolume-binder")...))
}

// call sends a request as the administrator, and decodes the response into result unless it is nil.
func (c *controlPlane) call(method, path string, body object, result any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	status, data, err := c.send("admin", method, path, bytes.NewReader(data))
	switch {
	case err != nil:
		return err
	case status >= 300:
		return fmt.Errorf("%s %s: status %d: %s", method, path, status, data)
	case result == nil:
		return nil
	}
	return json.Unmarshal(data, result)
}

func (c *controlPlane) send(token, method, path string, body io.Reader) (status int, data []byte, err error) {
	req, err := http.NewRequest(method, c.url+path, body)
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	data, err = io.ReadAll(resp.Body)
	return resp.StatusCode, data, err
}

func create(namespace, manifests string) error {
	return pipe(manifests, "kubectl", "create", "--validate=false", "-n", namespace, "-f", "-")
}

// watch returns a function that gives the latest list of the objects that match q.
func watch[T any](t *testing.T, c *controlPlane, q kube.Query) func() []T {
	var latest atomic.Value
	latest.Store([]T(nil))
	background(t, func() error {
		kube.Watch(t.Context(), kube.Config{Kubeconfig: c.path("kubeconfig")}, q, func(items []T, err error) {
			if err != nil {
				t.Log(err)
				return
			}
			latest.Store(items)
		})
		return nil
	})
	return func() []T { return latest.Load().([]T) }
}
