package backend

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/mtls"
)

// Config holds the backends and pools of one plan.
type Config struct {
	Backends []Backend
	Pools    []Pool

	// RetryBudget limits retries to this percentage of the requests in the last 10 s,
	// including retries requested with Target.TakeRetry. If it is 0, built-in retries are
	// limited to 20 % and Target.TakeRetry is unlimited. Three retries per 10 s are always
	// allowed.
	RetryBudget int
}

// Backend is an upstream server, identified by one URL. Its host may resolve to many
// addresses. The circuit breaker covers the whole backend, whereas ejection applies to
// a single address.
type Backend struct {
	Name          string
	URL           *url.URL      // for http and https, its path is prepended and its query added to each request; for tcp, tls and udp, only host and port are used
	Region        string        // location ID, used by PreferRegion and Locations; empty if unknown
	Breaker       *breaker.Rule // nil if the backend has no circuit breaker
	HostHeader    HostHeader
	Credentials   Credentials
	TLS           TLS
	Proxy         *url.URL // optional HTTP proxy, with user and password if it requires them
	Resolve       string   // "", "dns" or "kubernetes"; see Names and Service
	Service       Service  // if set, traffic goes to its pods and the URL's host is not resolved
	Timeouts      Timeouts
	HTTPVersion   string // "1", "2" or "2or1"; see chooseVersion for the default
	ProxyProtocol uint8  // PROXY protocol version that passes the client's address to a TCP or UDP backend; 0 disables it
	EmptyKeeps    bool   // keep the last known addresses when a lookup returns none

	// CloseAfter is how long connections, UDP sessions and tunnels stay open once the backend
	// is down, tripped, disabled or removed. If it is nil, UDP sessions end immediately and
	// the others stay open.
	CloseAfter *time.Duration
}

// Credentials are sent with every request to a backend. They replace request headers
// and query parameters of the same names.
type Credentials struct {
	Header http.Header // keyed by canonical header name; may include Authorization
	Query  url.Values
}

// String hides the values.
func (Credentials) String() string { return "[credentials]" }

// GoString hides the values.
func (Credentials) GoString() string { return "[credentials]" }

// TLS configures TLS connections to a backend.
type TLS struct {
	SkipChain  bool   // do not verify the certificate chain
	SkipName   bool   // do not verify the host name
	ServerName string // name to send as SNI and to verify; defaults to the URL's host
	Roots      []byte // PEM-encoded CA certificates to trust in addition to the system's

	AllowLegacy       bool              // accept old TLS versions and ciphers
	ClientCertificate *mtls.Certificate // presented if the backend asks for one; may be nil
}

// Timeouts holds the timeouts of one attempt. A zero value selects the default.
type Timeouts struct {
	Connect time.Duration // time to connect to one address, including the proxy and TLS; default 5 s
	Header  time.Duration // time from the end of the request to the response headers; default 300 s
	Idle    time.Duration // how long an idle connection stays open; default 90 s
	Age     time.Duration // how long a connection is reused for new requests, with 20 % jitter; default 1 h
}

// Pool balances requests over several backends under one name.
type Pool struct {
	Name             string
	Members          []Member      // between 1 and 30
	Balance          Balance       // how to choose among equally preferred members
	HashHeader       string        // with Hash, the canonical name of the header to hash; if empty, the client's address is hashed
	PreferRegion     bool          // within a priority, prefer members in nearer regions
	PreferLatency    bool          // within a priority, prefer members with lower probe latency
	Sensitivity      time.Duration // with PreferLatency, how much slower than the fastest member another may be and still receive requests
	HealthOfLocation bool          // the health of gateways that use the pool depends on Target.Share
	FailureStatus    int           // response status when no member is available; default 503
	SessionCookie    string        // name of the cookie that binds a client to a member; empty disables session affinity
}

// Member is a backend's entry in a pool.
type Member struct {
	Backend  string
	Priority int // lower values are preferred
	Weight   int // share of requests within the priority; a member with weight 0 is used only when no weighted one is available, and all-zero weights share equally
}

const (
	maxMembers = 30
	maxWeight  = 100
)

// Validate returns all errors in c. If names is false, host names cannot be resolved,
// so every host must be an IP address.
func (c Config) Validate(names bool) error {
	seen, pools := make(map[string]bool, len(c.Backends)+len(c.Pools)), rootPools{}
	var all []error
	for _, b := range c.Backends {
		if err := b.validate(names, pools); err != nil {
			all = append(all, fmt.Errorf("backend %q: %w", b.Name, err))
		}
		all = append(all, checkUniqueName(seen, b.Name))
	}
	kinds := make(map[string]Kind, len(c.Backends))
	for _, b := range c.Backends {
		kinds[strings.ToLower(b.Name)] = b.Kind()
	}
	for _, p := range c.Pools {
		if err := p.validate(kinds); err != nil {
			all = append(all, fmt.Errorf("pool %q: %w", p.Name, err))
		}
		all = append(all, checkUniqueName(seen, p.Name))
	}
	if c.RetryBudget < 0 || c.RetryBudget > 100 {
		all = append(all, fmt.Errorf("retry budget must be between 0 and 100 percent, got %d", c.RetryBudget))
	}
	return errors.Join(all...)
}

func checkUniqueName(seen map[string]bool, name string) error {
	key := strings.ToLower(name)
	if seen[key] || key == "" {
		return fmt.Errorf("backend %q: the name must not be empty and must be unique among backends and pools", name)
	}
	seen[key] = true
	return nil
}

func (b Backend) validate(names bool, pools rootPools) error {
	if b.URL == nil {
		return errors.New("a URL is required")
	}
	host, _, err := hostPort(b.URL)
	if err != nil {
		return err
	}
	if b.Proxy != nil {
		host = b.Proxy.Hostname()
	}
	if _, ok := parseIP(host); !ok && !names {
		return fmt.Errorf("host %q must be an IP address, because no name resolver is configured", host)
	}
	if !slices.Contains([]string{"", "1", "2", "2or1"}, b.HTTPVersion) {
		return fmt.Errorf("HTTP version must be 1, 2 or 2or1, got %q", b.HTTPVersion)
	}
	if b.Proxy != nil && b.Proxy.Scheme != "http" {
		return fmt.Errorf("proxy URL scheme must be http, got %q", b.Proxy.Scheme)
	}
	if err := b.validateKind(); err != nil {
		return err
	}
	if b.Breaker != nil {
		if err := b.Breaker.Validate(); err != nil {
			return err
		}
	}
	_, err = newDialConfig(b, pools)
	return err
}

// validateKind rejects settings that do not apply to the backend's kind.
func (b Backend) validateKind() error {
	kind := b.Kind()
	switch {
	case b.ProxyProtocol > 2:
		return fmt.Errorf("PROXY protocol version must be 1 or 2, got %d", b.ProxyProtocol)
	case kind == Requests && b.ProxyProtocol != 0:
		return errors.New("the PROXY protocol cannot be used with an HTTP backend, because one connection carries requests from many clients")
	case kind == Datagrams && b.ProxyProtocol == 1:
		return errors.New("PROXY protocol version 1 does not support UDP; use version 2")
	case kind != Requests && (b.Proxy != nil || len(b.Credentials.Header)+len(b.Credentials.Query) > 0 || b.HTTPVersion != ""):
		return fmt.Errorf("a proxy, credentials and an HTTP version apply only to HTTP backends, but this backend accepts %s", kind)
	}
	return nil
}

func (p Pool) validate(kinds map[string]Kind) error {
	if n := len(p.Members); n < 1 || n > maxMembers {
		return fmt.Errorf("has %d members, but must have between 1 and %d", n, maxMembers)
	}
	seen := map[string]bool{}
	for _, m := range p.Members {
		key := strings.ToLower(m.Backend)
		kind, known := kinds[key]
		switch {
		case !known:
			return fmt.Errorf("member %q is not a known backend", m.Backend)
		case seen[key]:
			return fmt.Errorf("member %q is listed twice", m.Backend)
		case kind != kinds[strings.ToLower(p.Members[0].Backend)]:
			return fmt.Errorf("member %q accepts %s, but member %q does not; all members must be of the same kind", m.Backend, kind, p.Members[0].Backend)
		case m.Weight < 0 || m.Weight > maxWeight:
			return fmt.Errorf("weight %d of member %q must be between 0 and %d", m.Weight, m.Backend, maxWeight)
		}
		seen[key] = true
	}
	return nil
}
