package backend

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"meridian/internal/network/tlsclient"
)

// dialConfig holds the settings for connecting to a backend.
type dialConfig struct {
	kind     Kind
	network  string // tcp or udp
	host     string // host to resolve, which is the proxy's if there is one
	port     uint16
	ip       netip.Addr // valid if host is an IP address
	target   string     // host and port of the backend's URL, used in CONNECT
	secure   bool
	proxy    *url.URL
	timeouts Timeouts
	tls      *tls.Config // nil if TLS is disabled; does not include ALPN

	tlsSettings   TLS    // the source of tls
	lookupName    string // host, with its final dot if the URL has one, which disables search domains
	proxyProtocol uint8  // PROXY protocol version; 0 if disabled
}

// newDialConfig returns the dialConfig of b.
func newDialConfig(b Backend, pools rootPools) (dialConfig, error) {
	s, err := schemeOf(b.URL)
	if err != nil {
		return dialConfig{}, err
	}
	cfg := dialConfig{kind: s.kind, network: s.network, proxyProtocol: b.ProxyProtocol, secure: s.secure, proxy: b.Proxy, tlsSettings: b.TLS, timeouts: Timeouts{
		Connect: cmp.Or(b.Timeouts.Connect, 5*time.Second),
		Header:  cmp.Or(b.Timeouts.Header, 300*time.Second),
		Idle:    cmp.Or(b.Timeouts.Idle, 90*time.Second),
		Age:     cmp.Or(b.Timeouts.Age, time.Hour),
	}}
	host, port, err := hostPort(b.URL)
	if err != nil {
		return dialConfig{}, err
	}
	cfg.target = net.JoinHostPort(host, strconv.Itoa(int(port)))
	cfg.host, cfg.port = host, port
	if b.Proxy != nil {
		cfg.host, cfg.port, err = hostPort(b.Proxy)
		if err != nil {
			return dialConfig{}, fmt.Errorf("invalid proxy URL: %w", err)
		}
	}
	cfg.lookupName = strings.ToLower(cmp.Or(b.Proxy, b.URL).Hostname())
	cfg.ip, _ = parseIP(cfg.host)
	if cfg.secure {
		cfg.tls, err = b.TLS.config(host, pools)
	}
	return cfg, err
}

// absoluteForm reports whether requests are sent to a proxy with an absolute URL as
// their target (RFC 9112 §3.2.2).
func (cfg dialConfig) absoluteForm() bool { return cfg.proxy != nil && !cfg.secure }

// Kind is the type of traffic that a backend accepts.
type Kind uint8

// The kinds of backend.
const (
	Requests    Kind = iota // http and https, used with Target.Do
	Connections             // tcp and tls, used with Target.Dial
	Datagrams               // udp, used with Target.Dial
)

// String returns the name of the kind as used in messages.
func (k Kind) String() string { return [...]string{"requests", "connections", "datagrams"}[k] }

// scheme describes a supported URL scheme.
type scheme struct {
	kind    Kind
	network string
	secure  bool
	port    uint16 // default port; 0 if the URL must specify one
}

func schemeOf(u *url.URL) (scheme, error) {
	switch u.Scheme {
	case "http":
		return scheme{kind: Requests, network: "tcp", port: 80}, nil
	case "https":
		return scheme{kind: Requests, network: "tcp", port: 443, secure: true}, nil
	case "tcp", "tls":
		return scheme{kind: Connections, network: "tcp", secure: u.Scheme == "tls"}, nil
	case "udp":
		return scheme{kind: Datagrams, network: "udp"}, nil
	}
	return scheme{}, fmt.Errorf("URL scheme must be http, https, tcp, tls or udp, got %q", u.Scheme)
}

// Kind returns the backend's kind, which follows from the scheme of its URL.
func (b Backend) Kind() Kind {
	if b.URL == nil {
		return Requests
	}
	s, _ := schemeOf(b.URL) // Validate reports unknown schemes
	return s.kind
}

// hostPort returns the lower-case host and the port of a URL.
func hostPort(u *url.URL) (string, uint16, error) {
	host := strings.ToLower(strings.TrimSuffix(u.Hostname(), "."))
	if host == "" {
		return "", 0, errors.New("the URL must include a host")
	}
	if u.Port() != "" {
		n, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil || n == 0 {
			return "", 0, fmt.Errorf("port must be between 1 and 65535, got %q", u.Port())
		}
		return host, uint16(n), nil
	}
	s, err := schemeOf(u)
	if err == nil && s.port == 0 {
		err = fmt.Errorf("a %s URL must include a port", u.Scheme)
	}
	return host, s.port, err
}

// originKey returns the key that identifies an origin. It is a hash of all settings
// that the origin's addresses, connections and ejection records depend on.
func originKey(b Backend, cfg dialConfig) string {
	h := sha256.New()
	fmt.Fprintf(h, "%q %q %d %s %d %t %v %q %t", strings.ToLower(b.Name), cfg.target, cfg.kind, cfg.network, cfg.proxyProtocol, cfg.secure, cfg.timeouts, b.Resolve, b.EmptyKeeps)
	fmt.Fprintf(h, " lookup %q service %+v legacy %t", cfg.lookupName, b.Service, b.TLS.AllowLegacy)
	if b.Proxy != nil {
		fmt.Fprintf(h, " proxy %q", b.Proxy.String())
	}
	fmt.Fprintf(h, " tls %t %t %q %x %q", b.TLS.SkipChain, b.TLS.SkipName, b.TLS.ServerName, b.TLS.Roots, b.TLS.ClientCertificate.ID())
	return hex.EncodeToString(h.Sum(nil))
}

// sessionCacheSize is the number of TLS sessions that an origin keeps for resumption.
const sessionCacheSize = 64

// rootPools holds parsed CA certificates by their PEM text, so that backends share them.
type rootPools map[string]*x509.CertPool

// get returns the system's roots together with the given ones, or nil if none of those is valid.
func (p rootPools) get(roots []byte) *x509.CertPool {
	if pool := p[string(roots)]; pool != nil {
		return pool
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if !pool.AppendCertsFromPEM(roots) {
		return nil
	}
	p[string(roots)] = pool
	return pool
}

// config returns the TLS client configuration for host.
func (t TLS) config(host string, pools rootPools) (*tls.Config, error) {
	name := cmp.Or(t.ServerName, host)
	c := tlsclient.Config(name, t.AllowLegacy)
	if t.ClientCertificate != nil {
		t.ClientCertificate.Present(c)
	}
	if t.Roots != nil {
		if c.RootCAs = pools.get(t.Roots); c.RootCAs == nil {
			return nil, errors.New("the CA certificates contain no valid PEM certificate")
		}
	}
	if t.SkipChain || t.SkipName {
		c.InsecureSkipVerify = true //nolint:gosec // configured by the operator; VerifyConnection does the remaining checks
		c.VerifyConnection = func(s tls.ConnectionState) error { return t.verify(s, c.RootCAs, name) }
	}
	return c, nil
}

// verify performs those checks of the server certificate that are not disabled.
func (t TLS) verify(s tls.ConnectionState, roots *x509.CertPool, name string) error {
	switch {
	case t.SkipChain && t.SkipName:
		return nil
	case t.SkipChain:
		return s.PeerCertificates[0].VerifyHostname(name)
	}
	intermediates := x509.NewCertPool()
	for _, c := range s.PeerCertificates[1:] {
		intermediates.AddCert(c)
	}
	_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates})
	return err
}

// parseIP returns host as an IP address without a zone, if it is one.
func parseIP(host string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(host)
	return a.WithZone(""), err == nil
}
