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
)

// way is how connections to a backend are made.
type way struct {
	kind     Kind
	network  string // tcp or udp
	host     string // host to look up: the proxy's if there is one
	port     uint16
	literal  netip.Addr // the host, if it is an address
	target   string     // host and port of the URL, for CONNECT
	secure   bool
	proxy    *url.URL
	timeouts Timeouts
	tls      *tls.Config // without ALPN; nil without TLS

	proxyProtocol uint8 // version; 0: none
}

// newWay returns how to connect to b, with an identity for that.
func newWay(b Backend) (way, string, error) {
	s, err := schemeOf(b.URL)
	if err != nil {
		return way{}, "", err
	}
	w := way{kind: s.kind, network: s.network, proxyProtocol: b.ProxyProtocol, secure: s.secure, proxy: b.Proxy, timeouts: Timeouts{
		Connect: cmp.Or(b.Timeouts.Connect, 5*time.Second),
		Header:  cmp.Or(b.Timeouts.Header, 300*time.Second),
		Idle:    cmp.Or(b.Timeouts.Idle, 90*time.Second),
		Age:     cmp.Or(b.Timeouts.Age, time.Hour),
	}}
	host, port, err := authority(b.URL)
	if err != nil {
		return way{}, "", err
	}
	w.target = net.JoinHostPort(host, strconv.Itoa(int(port)))
	w.host, w.port = host, port
	if b.Proxy != nil {
		w.host, w.port, err = authority(b.Proxy)
		if err != nil {
			return way{}, "", fmt.Errorf("reading the proxy's URL: %w", err)
		}
	}
	w.literal, _ = literal(w.host)
	if w.secure {
		w.tls, err = b.TLS.config(host)
	}
	return w, wayKey(b, w), err
}

// absolute reports whether requests are sent in absolute form, with the host
// that the proxy connects to (RFC 9112 §3.2.2).
func (w way) absolute() bool { return w.proxy != nil && !w.secure }

// Kind is what a backend takes.
type Kind uint8

// The kinds.
const (
	Requests    Kind = iota // http, https: Target.Do
	Connections             // tcp, tls: Target.Dial
	Datagrams               // udp: Target.Dial
)

// String returns what it is called in messages.
func (k Kind) String() string { return [...]string{"requests", "connections", "datagrams"}[k] }

// scheme is what the scheme of a URL means.
type scheme struct {
	name    string
	kind    Kind
	network string
	secure  bool
	port    uint16 // default; 0: the URL has one
}

func schemes() []scheme {
	return []scheme{
		{"http", Requests, "tcp", false, 80},
		{"https", Requests, "tcp", true, 443},
		{"tcp", Connections, "tcp", false, 0},
		{"tls", Connections, "tcp", true, 0},
		{"udp", Datagrams, "udp", false, 0},
	}
}

func schemeOf(u *url.URL) (scheme, error) {
	for _, s := range schemes() {
		if s.name == u.Scheme {
			return s, nil
		}
	}
	return scheme{}, fmt.Errorf("scheme %q is not http or https, nor tcp, tls or udp", u.Scheme)
}

// Kind returns what the backend takes, by the scheme of its URL.
func (b Backend) Kind() Kind {
	if b.URL == nil {
		return Requests
	}
	s, _ := schemeOf(b.URL) // Validate reports others
	return s.kind
}

// authority returns the host in lower case and the port of a URL.
func authority(u *url.URL) (string, uint16, error) {
	host := strings.ToLower(strings.TrimSuffix(u.Hostname(), "."))
	if host == "" {
		return "", 0, errors.New("URL without a host")
	}
	if u.Port() != "" {
		n, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil || n == 0 {
			return "", 0, fmt.Errorf("port %q is not 1 to 65535", u.Port())
		}
		return host, uint16(n), nil
	}
	s, err := schemeOf(u)
	if err == nil && s.port == 0 {
		err = fmt.Errorf("URL of %s without a port", s.name)
	}
	return host, s.port, err
}

// wayKey is the identity of an origin: everything that its addresses,
// connections and records depend on.
func wayKey(b Backend, w way) string {
	h := sha256.New()
	fmt.Fprintf(h, "%q %q %d %s %d %t %v %q %t", strings.ToLower(b.Name), w.target, w.kind, w.network, w.proxyProtocol, w.secure, w.timeouts, b.Resolve, b.EmptyDrains)
	if b.Proxy != nil {
		fmt.Fprintf(h, " proxy %q", b.Proxy.String())
	}
	fmt.Fprintf(h, " tls %t %t %q %x", b.TLS.SkipChain, b.TLS.SkipName, b.TLS.ServerName, b.TLS.Roots)
	return hex.EncodeToString(h.Sum(nil))
}

// config makes the client's side of TLS for host.
func (t TLS) config(host string) (*tls.Config, error) {
	name := cmp.Or(t.ServerName, host)
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: name, ClientSessionCache: tls.NewLRUClientSessionCache(64)}
	if t.Roots != nil {
		pool, err := x509.SystemCertPool()
		if err != nil {
			pool = x509.NewCertPool()
		}
		if !pool.AppendCertsFromPEM(t.Roots) {
			return nil, errors.New("reading authorities: no PEM certificate among them")
		}
		c.RootCAs = pool
	}
	if t.SkipChain || t.SkipName {
		c.InsecureSkipVerify = true //nolint:gosec // the operator's choice; what is left to check, VerifyConnection checks
		c.VerifyConnection = func(s tls.ConnectionState) error { return t.verify(s, c.RootCAs, name) }
	}
	return c, nil
}

// verify makes the certificate check with the parts that are not disabled.
func (t TLS) verify(s tls.ConnectionState, roots *x509.CertPool, name string) error {
	switch {
	case t.SkipChain && t.SkipName:
		return nil
	case t.SkipChain:
		return s.PeerCertificates[0].VerifyHostname(name)
	}
	between := x509.NewCertPool()
	for _, c := range s.PeerCertificates[1:] {
		between.AddCert(c)
	}
	_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between})
	return err
}

// literal returns the address in host, if it is one.
func literal(host string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(host)
	if err != nil {
		return netip.Addr{}, false
	}
	return a.WithZone(""), true
}
