package kube

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v4"

	"meridian/internal/network/outgoing"
	"meridian/internal/text/textfile"
)

// Config says where to find the API server and the credentials for it.
type Config struct {
	Pod        Pod    // used if Kubeconfig is empty
	Kubeconfig string // path of a kubeconfig file
	Context    string // context in that file; the default is its current context
}

// Available reports whether there is a kubeconfig or the process runs in a pod.
func (c Config) Available() bool { return c.Kubeconfig != "" || c.Pod.Host != "" }

// Login reads the credentials. Call it for each request, because tokens and certificates
// are rotated.
func (c Config) Login() (*Login, error) {
	if c.Kubeconfig != "" {
		return readKubeconfig(c.Kubeconfig, c.Context)
	}
	return c.Pod.login()
}

// Login holds the address of an API server and the credentials for it.
type Login struct {
	Server    *url.URL
	Namespace string // namespace of the pod or the kubeconfig context
	token     string // empty if a client certificate is used
	Transport *http.Transport
}

// SetHeaders adds the token and the other headers that every request needs.
func (l *Login) SetHeaders(r *http.Request) {
	r.Header.Set("Accept", "application/json")
	r.Header.Set("User-Agent", "meridian")
	if l.token != "" {
		r.Header.Set("Authorization", "Bearer "+l.token)
	}
}

// maxCredential is the size limit of a certificate, key, token or kubeconfig file, in bytes.
const maxCredential = 1 << 20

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
		return nil, errors.New("not running in a pod (KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set); configure a kubeconfig")
	}
	token, err := credential("", filepath.Join(p.Account, "token"))
	if err != nil {
		return nil, fmt.Errorf("reading the pod's service account: %w", err)
	}
	namespace, err := credential("", filepath.Join(p.Account, "namespace"))
	if err != nil {
		return nil, fmt.Errorf("reading the pod's service account: %w", err)
	}
	via, err := (&kubeCluster{Authority: filepath.Join(p.Account, "ca.crt")}).transport(&kubeUser{})
	if err != nil {
		return nil, fmt.Errorf("reading the pod's service account: %w", err)
	}
	server := &url.URL{Scheme: "https", Host: net.JoinHostPort(p.Host, p.Port)}
	return &Login{server, namespace, token, via}, nil
}

// kubeconfig is the part of such a file that is used, or refused.
type kubeconfig struct {
	Current  string `yaml:"current-context"`
	Contexts []struct {
		Name    string
		Context struct{ Cluster, User, Namespace string }
	}
	Clusters []struct {
		Name    string
		Cluster kubeCluster
	}
	Users []struct {
		Name string
		User kubeUser
	}
}

type kubeCluster struct {
	Server        string
	Authority     string `yaml:"certificate-authority"`
	AuthorityData string `yaml:"certificate-authority-data"`
	ServerName    string `yaml:"tls-server-name"`
	Insecure      bool   `yaml:"insecure-skip-tls-verify"`
	Proxy         string `yaml:"proxy-url"`
}

type kubeUser struct {
	Token           string
	TokenFile       string `yaml:"tokenFile"`
	Certificate     string `yaml:"client-certificate"`
	CertificateData string `yaml:"client-certificate-data"`
	Key             string `yaml:"client-key"`
	KeyData         string `yaml:"client-key-data"`

	Exec     *struct{ Command string }
	Provider *struct{ Name string } `yaml:"auth-provider"`
	Username string
	As       string
}

// readKubeconfig returns the login of a context; without a name that of the
// current one.
func readKubeconfig(name, context string) (*Login, error) {
	text, err := textfile.Read(name, maxCredential)
	if err != nil {
		return nil, fmt.Errorf("reading kubeconfig: %w", err)
	}
	var file kubeconfig
	if err := yaml.Load(text, &file); err != nil {
		return nil, fmt.Errorf("reading kubeconfig %s: invalid file: %s", name, outgoing.Excerpt(err.Error()))
	}
	out, err := file.login(context, filepath.Dir(name))
	if err != nil {
		return nil, fmt.Errorf("reading kubeconfig %s: %w", name, err)
	}
	return out, nil
}

// login returns the login of a context. Paths are relative to dir.
func (k *kubeconfig) login(context, dir string) (*Login, error) {
	context = cmp.Or(context, k.Current)
	var names []string
	for _, c := range k.Contexts {
		if c.Name == context {
			cluster, user, err := k.parts(c.Context.Cluster, c.Context.User)
			if err != nil {
				return nil, fmt.Errorf("context %q: %w", context, err)
			}
			return cluster.login(user, c.Context.Namespace, dir)
		}
		names = append(names, c.Name)
	}
	return nil, fmt.Errorf("context %q does not exist; known contexts are %q", context, names)
}

// parts returns the cluster and the user of a context.
func (k *kubeconfig) parts(cluster, user string) (*kubeCluster, *kubeUser, error) {
	var c *kubeCluster
	for i := range k.Clusters {
		if k.Clusters[i].Name == cluster {
			c = &k.Clusters[i].Cluster
		}
	}
	for i := range k.Users {
		if k.Users[i].Name == user && c != nil {
			u := &k.Users[i].User
			return c, u, u.supported(user)
		}
	}
	return nil, nil, fmt.Errorf("cluster %q and user %q must both be defined in the file", cluster, user)
}

// supported returns an error if the user's authentication method is not supported.
func (u *kubeUser) supported(name string) error {
	const instead = "use a token or a client certificate, such as the token of a service account"
	switch {
	case u.Exec != nil:
		return fmt.Errorf("user %q authenticates with the exec plugin %s, which is not supported; %s", name, u.Exec.Command, instead)
	case u.Provider != nil:
		return fmt.Errorf("user %q authenticates with the auth-provider %s, which is not supported; %s", name, u.Provider.Name, instead)
	case u.Username != "":
		return fmt.Errorf("user %q authenticates with a password, which is not supported; %s", name, instead)
	case u.As != "":
		return fmt.Errorf("user %q impersonates %q, which is not supported; grant the permissions to the user directly", name, u.As)
	}
	return nil
}

func (c *kubeCluster) login(u *kubeUser, namespace, dir string) (*Login, error) {
	for _, path := range []*string{&c.Authority, &u.TokenFile, &u.Certificate, &u.Key} {
		if *path != "" && !filepath.IsAbs(*path) {
			*path = filepath.Join(dir, *path)
		}
	}
	server, err := url.Parse(c.Server)
	if err != nil || server.Scheme != "https" && server.Scheme != "http" || server.Host == "" {
		return nil, fmt.Errorf("server %q: must be a URL such as https://198.51.100.7:6443", c.Server)
	}
	token := u.Token
	if u.TokenFile != "" {
		if token, err = credential("", u.TokenFile); err != nil {
			return nil, err
		}
	}
	via, err := c.transport(u)
	if err != nil {
		return nil, err
	}
	return &Login{server, cmp.Or(namespace, "default"), token, via}, nil
}

// transport returns the HTTP transport for the API server.
func (c *kubeCluster) transport(u *kubeUser) (*http.Transport, error) {
	out := outgoing.NewTransport()
	out.TLSClientConfig = &tls.Config{ServerName: c.ServerName, InsecureSkipVerify: c.Insecure}
	if c.Proxy != "" {
		proxy, err := url.Parse(c.Proxy)
		if err != nil {
			return nil, errors.New("proxy-url is not a valid URL")
		}
		out.Proxy = http.ProxyURL(proxy)
	}
	authority, err := credential(c.AuthorityData, c.Authority)
	if err != nil {
		return nil, err
	}
	if authority != "" {
		out.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !out.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(authority)) {
			return nil, errors.New("certificate-authority contains no PEM certificate")
		}
	}
	certificate, err := credential(u.CertificateData, u.Certificate)
	if err != nil {
		return nil, err
	}
	key, err := credential(u.KeyData, u.Key)
	if err != nil {
		return nil, err
	}
	if certificate != "" || key != "" {
		pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
		if err != nil {
			return nil, fmt.Errorf("loading client-certificate and client-key: %w", err)
		}
		out.TLSClientConfig.Certificates = []tls.Certificate{pair}
	}
	return out, nil
}

// credential returns a text that is given in base64, else in a file; empty if
// neither is.
func credential(data, file string) (string, error) {
	if data != "" {
		text, err := base64.StdEncoding.DecodeString(data)
		if err != nil {
			return "", errors.New("the value of a key that ends in -data is not valid base64")
		}
		return string(text), nil
	}
	if file == "" {
		return "", nil
	}
	text, err := textfile.Read(file, maxCredential)
	return strings.TrimSpace(string(text)), err
}
