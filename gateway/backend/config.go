package backend

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"meridian/gateway/breaker"
)

// Config is the backends and pools of one plan.
type Config struct {
	Backends []Backend
	Pools    []Pool

	// RetryBudget is the percentage of the requests of the last 10 s that may be
	// retries, including those by Target.Repeat; 0: 20, and Target.Repeat is not
	// limited. Three in 10 s are always allowed.
	RetryBudget int
}

// Backend is one server that requests go to, under one URL. Its host may have
// many addresses; the breaker is for the whole backend, ejection for a single
// address.
type Backend struct {
	Name          string
	URL           *url.URL      // http, https: its path is put before the request's, its query is added; tcp, tls, udp: host and port
	Region        string        // location id, for PreferRegion and Locations; "": unknown
	Breaker       *breaker.Rule // nil: none
	Credentials   Credentials
	TLS           TLS
	Proxy         *url.URL // http, with user and password if it requires them; nil: none
	Resolve       string   // "" or "dns"; interpreted by Names
	Timeouts      Timeouts
	HTTPVersion   string // "1", "2" or "2or1"; "": 1 on http, 2or1 on https
	ProxyProtocol uint8  // version of the PROXY protocol by which a backend of connections or datagrams gets the client's address; 0: none
	EmptyDrains   bool   // an empty answer for its name removes its addresses; otherwise the last ones stay
}

// Credentials are sent with every request to a backend. Header replaces the
// request's fields of the same names, Query its parameters of the same names.
type Credentials struct {
	Header http.Header // canonical names, including Authorization
	Query  url.Values
}

// String hides the values.
func (Credentials) String() string { return "[credentials]" }

// GoString hides the values.
func (Credentials) GoString() string { return "[credentials]" }

// TLS configures how a backend's certificate is checked.
type TLS struct {
	SkipChain  bool   // any chain is accepted
	SkipName   bool   // any name is accepted
	ServerName string // sent as SNI and checked; "": the URL's host
	Roots      []byte // PEM of additional trusted authorities; nil: only the system's
}

// Timeouts of one attempt; 0: the default.
type Timeouts struct {
	Connect time.Duration // to an address, TLS and proxy included; 5 s
	Header  time.Duration // from the end of the request to the header of the answer; 300 s
	Idle    time.Duration // of a kept connection; 90 s
	Age     time.Duration // of a kept connection in all, ± 20 %; afterwards new requests use new ones; 1 h
}

// Pool is several backends under one name.
type Pool struct {
	Name             string
	Members          []Member      // 1 to 30
	PreferRegion     bool          // nearer members first, inside a priority group
	PreferLatency    bool          // members with quick probes first, inside a priority group
	Sensitivity      time.Duration // PreferLatency: by how much others may be slower than the quickest and still share its requests
	HealthOfLocation bool          // the health of gateways that use it depends on its Share
	FailureStatus    int           // when no member admits; 0: 503
	SessionCookie    string        // name of the cookie that binds a client to a member; "": none
}

// Member is a backend's part in a pool.
type Member struct {
	Backend  string
	Priority int // lower first
	Weight   int // share inside its priority; 0: none while another member of it with a weight admits; all 0: equal shares
}

const (
	mostMembers = 30
	mostWeight  = 100
)

// Validate reports everything in c that is invalid; without Names, also hosts
// that would need a lookup.
func (c Config) Validate(names bool) error {
	seen := map[string]bool{}
	var all []error
	for _, b := range c.Backends {
		if err := b.validate(names); err != nil {
			all = append(all, fmt.Errorf("backend %q: %w", b.Name, err))
		}
		all = append(all, once(seen, b.Name))
	}
	singles := map[string]Kind{}
	for _, b := range c.Backends {
		singles[strings.ToLower(b.Name)] = b.Kind()
	}
	for _, p := range c.Pools {
		if err := p.validate(singles); err != nil {
			all = append(all, fmt.Errorf("pool %q: %w", p.Name, err))
		}
		all = append(all, once(seen, p.Name))
	}
	if c.RetryBudget < 0 || c.RetryBudget > 100 {
		all = append(all, fmt.Errorf("retry budget of %d %%, allowed are 0 to 100", c.RetryBudget))
	}
	return errors.Join(all...)
}

func once(seen map[string]bool, name string) error {
	key := strings.ToLower(name)
	if seen[key] || key == "" {
		return fmt.Errorf("backend %q: the name is empty or another's", name)
	}
	seen[key] = true
	return nil
}

func (b Backend) validate(names bool) error {
	if b.URL == nil {
		return errors.New("no URL")
	}
	host, _, err := authority(b.URL)
	if err != nil {
		return err
	}
	if b.Proxy != nil {
		host = b.Proxy.Hostname()
	}
	if _, ok := literal(host); !ok && !names {
		return fmt.Errorf("host %q is a name, and nobody knows names here", host)
	}
	if !slices.Contains([]string{"", "1", "2", "2or1"}, b.HTTPVersion) {
		return fmt.Errorf("HTTP version %q is not 1, 2 or 2or1", b.HTTPVersion)
	}
	if b.Proxy != nil && b.Proxy.Scheme != "http" {
		return fmt.Errorf("scheme %q of the proxy is not http", b.Proxy.Scheme)
	}
	if err := b.validateKind(); err != nil {
		return err
	}
	if b.Breaker != nil {
		if err := b.Breaker.Validate(); err != nil {
			return err
		}
	}
	_, _, err = newWay(b)
	return err
}

// validateKind reports settings that the backend's kind does not have.
func (b Backend) validateKind() error {
	kind := b.Kind()
	switch {
	case b.ProxyProtocol > 2:
		return fmt.Errorf("version %d of the PROXY protocol is not 1 or 2", b.ProxyProtocol)
	case kind == Requests && b.ProxyProtocol != 0:
		return errors.New("PROXY protocol for requests: a connection has those of many clients")
	case kind == Datagrams && b.ProxyProtocol == 1:
		return errors.New("version 1 of the PROXY protocol has no datagrams")
	case kind != Requests && (b.Proxy != nil || len(b.Credentials.Header)+len(b.Credentials.Query) > 0 || b.HTTPVersion != ""):
		return fmt.Errorf("a proxy, credentials or an HTTP version for %s", kind)
	}
	return nil
}

func (p Pool) validate(singles map[string]Kind) error {
	if n := len(p.Members); n < 1 || n > mostMembers {
		return fmt.Errorf("%d members, allowed are 1 to %d", n, mostMembers)
	}
	seen := map[string]bool{}
	for _, m := range p.Members {
		key := strings.ToLower(m.Backend)
		kind, known := singles[key]
		switch {
		case !known:
			return fmt.Errorf("member %q is no backend", m.Backend)
		case seen[key]:
			return fmt.Errorf("member %q is in it twice", m.Backend)
		case kind != singles[strings.ToLower(p.Members[0].Backend)]:
			return fmt.Errorf("member %q takes %s, %q does not", m.Backend, kind, p.Members[0].Backend)
		case m.Weight < 0 || m.Weight > mostWeight:
			return fmt.Errorf("weight %d of %q, allowed are 0 to %d", m.Weight, m.Backend, mostWeight)
		}
		seen[key] = true
	}
	return nil
}
