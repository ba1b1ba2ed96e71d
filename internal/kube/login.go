package kube

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"meridian/internal/network/outgoing"
	"meridian/internal/text/textfile"
)

// Config says where to find the API server and the credentials for it.
//
// A kubeconfig can name a program to run, so its path must come only from the node file, and never
// from a plan or the admin API.
type Config struct {
	Pod        Pod    // used if Kubeconfig is empty
	Kubeconfig string // path of a kubeconfig file
	Context    string // context in that file; the default is its current context
}

// Available reports whether there is a kubeconfig or the process runs in a pod.
func (c Config) Available() bool { return c.Kubeconfig != "" || c.Pod.Host != "" }

// Login reads the credentials. Call it for each request, because tokens and certificates are
// rotated. It does not run a credential plugin. A request does that, unless the plugin's last
// credential is still valid.
func (c Config) Login() (*Login, error) {
	if c.Kubeconfig == "" {
		return c.Pod.login()
	}
	l, err := readKubeconfig(c.Kubeconfig, c.Context)
	if err != nil {
		return nil, fmt.Errorf("reading kubeconfig %s: %w", c.Kubeconfig, err)
	}
	return l, nil
}

// Login is an http.RoundTripper that authenticates requests to an API server.
type Login struct {
	Server    *url.URL
	Namespace string // namespace of the pod or the kubeconfig context

	transport     http.RoundTripper
	pluginTimeout time.Duration
}

// keepAliveIdle is how long a connection may be silent before TCP checks it.
const keepAliveIdle = 15 * time.Second

func newLogin(config *rest.Config, namespace string) (*Login, error) {
	server, err := url.Parse(config.Host)
	if err != nil || server.Scheme != "https" && server.Scheme != "http" || server.Host == "" {
		return nil, fmt.Errorf("server %q: must be a URL such as https://198.51.100.7:6443", config.Host)
	}
	// Given only the paths, client-go would start goroutines that reload the files.
	if err := rest.LoadTLSFiles(config); err != nil {
		return nil, err
	}
	// A silent watch must fail if the server has vanished. client-go adds HTTP/2 pings, which also
	// work through a TCP load balancer.
	keepAlive := net.KeepAliveConfig{Enable: true, Idle: keepAliveIdle, Interval: keepAliveIdle / 3, Count: 3}
	config.Dial = (&net.Dialer{Timeout: listTimeout, KeepAliveConfig: keepAlive}).DialContext
	config.UserAgent = "meridian"
	// An http.Client would follow redirects, and send the token to their targets.
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, err
	}
	return &Login{server, namespace, transport, time.Minute}, nil
}

// RoundTrip sends a request on a new connection. It returns when the request's context ends, even
// if client-go is still waiting for a credential plugin.
func (l *Login) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx := r.Context()
	r = r.Clone(ctx)
	r.Close = true
	r.Header.Set("Accept", "application/json")
	var resp *http.Response
	result := make(chan error)
	go func() {
		defer time.AfterFunc(l.pluginTimeout, killPlugins).Stop()
		var err error
		resp, err = l.transport.RoundTrip(r) //nolint:bodyclose // the caller closes it, or else the code below
		select {
		case result <- err:
		case <-ctx.Done():
			if err == nil {
				_ = resp.Body.Close()
			}
		}
	}()
	select {
	case err := <-result:
		return resp, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// pluginMarker is in the environment of this process's credential plugins, and of the programs that they start.
func pluginMarker() clientcmdapi.ExecEnvVar {
	return clientcmdapi.ExecEnvVar{Name: "MERIDIAN_PLUGIN_PARENT", Value: strconv.Itoa(os.Getpid())}
}

// killPlugins ends the credential plugins. client-go has no timeout for them, and one that hangs blocks all requests.
func killPlugins() {
	marker := pluginMarker()
	files, _ := filepath.Glob("/proc/[0-9]*/environ") // the pattern is valid
	for _, file := range files {
		if env, _ := os.ReadFile(file); bytes.Contains(env, []byte(marker.Name+"="+marker.Value+"\x00")) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended meanwhile
		}
	}
}

// maxFileSize is the size limit of a kubeconfig or namespace file, in bytes.
const maxFileSize = 1 << 20

// Pod holds the API access that Kubernetes gives to every pod.
type Pod struct {
	Host, Port string // address of the API server; empty outside a pod
	Account    string // directory with the service account's files
}

// CurrentPod returns the Pod of this process, from its environment.
func CurrentPod() Pod {
	return Pod{
		Host: os.Getenv("KUBERNETES_SERVICE_HOST"), Port: os.Getenv("KUBERNETES_SERVICE_PORT"),
		Account: "/var/run/secrets/kubernetes.io/serviceaccount",
	}
}

// login returns the login of the pod's service account.
func (p Pod) login() (*Login, error) {
	if p.Host == "" || p.Port == "" {
		return nil, errors.New("not running in a pod (KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set); " +
			"configure a kubeconfig")
	}
	namespace, err := textfile.Read(filepath.Join(p.Account, "namespace"), maxFileSize)
	if err != nil {
		return nil, fmt.Errorf("reading the pod's service account: %w", err)
	}
	l, err := newLogin(&rest.Config{
		Host:            "https://" + net.JoinHostPort(p.Host, p.Port),
		BearerTokenFile: filepath.Join(p.Account, "token"),
		CAFile:          filepath.Join(p.Account, "ca.crt"),
	}, strings.TrimSpace(string(namespace)))
	if err != nil {
		return nil, fmt.Errorf("reading the pod's service account: %w", err)
	}
	return l, nil
}

// readKubeconfig returns the login of a context, or of the current context if the name is empty.
func readKubeconfig(path, context string) (*Login, error) {
	file, err := loadContext(path, context)
	if err != nil {
		return nil, err
	}
	config, err := clientcmd.NewDefaultClientConfig(*file, nil).ClientConfig()
	if err != nil {
		return nil, err
	}
	if plugin := config.ExecProvider; plugin != nil {
		plugin.StdinUnavailable = true // a node cannot answer prompts
		plugin.Env = append(plugin.Env, pluginMarker())
		if _, err := exec.LookPath(plugin.Command); err != nil {
			return nil, fmt.Errorf("credential plugin: %w", err)
		}
	}
	return newLogin(config, cmp.Or(file.Contexts[file.CurrentContext].Namespace, "default"))
}

// loadContext returns the part of a kubeconfig that one context uses, with absolute paths.
func loadContext(path, context string) (*clientcmdapi.Config, error) {
	text, err := textfile.Read(path, maxFileSize)
	if err != nil {
		return nil, err
	}
	file, err := clientcmd.Load(text)
	if err != nil {
		return nil, fmt.Errorf("invalid file: %s", outgoing.Excerpt(err.Error()))
	}
	file.CurrentContext = cmp.Or(context, file.CurrentContext)
	if file.Contexts[file.CurrentContext] == nil {
		known := slices.Sorted(maps.Keys(file.Contexts))
		return nil, fmt.Errorf("context %q does not exist; known contexts are %q", file.CurrentContext, known)
	}
	if err := clientcmdapi.MinifyConfig(file); err != nil {
		return nil, fmt.Errorf("context %q: %w", file.CurrentContext, err)
	}
	dir, err := filepath.Abs(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	return file, clientcmd.ResolvePaths(clientcmd.GetConfigFileReferences(file), dir)
}
