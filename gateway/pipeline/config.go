package pipeline

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/clientrules"
	"meridian/gateway/policy"
	"meridian/gateway/policy/expr"
)

// Config is the part of a plan that applies to requests served by this node. It must
// not be modified after it is passed to a Pipeline.
type Config struct {
	Deployment expr.Deployment // Region is the display name ("West US"), GatewayID the id of the location
	APIs       []API
	Backends   backend.Config
	Program    *policy.Program // optional policies of the scope above all APIs; its on-error runs for requests that match no API
	Default    string          // optional backend for requests that match no API; it receives the client's Host
	// OnlyAPIs refuses requests that match no API, because Default would lack the access checks that all APIs have.
	OnlyAPIs    bool
	ClientRules *clientrules.Rules // for requests that match no API; may be nil

	// LeadsToGateways reports whether a host name resolves to the service's own gateways. It may be nil.
	LeadsToGateways func(host string) bool
	// Publishes reports whether the plan names a host. Backends receive their own name in place of any other,
	// because they may also serve private sites. If it is nil, they can receive every host.
	Publishes func(host string) bool

	// These decide which pools the health of this gateway depends on.
	Listened []string  // backends and pools of the TCP and UDP listeners in this location
	Others   []Site    // all other locations of the service
	Services []Service // if not empty, each of them has its own health

	byName map[string]*backend.Backend // by name in lower case; filled by backend
	poolAt map[string]int              // see locationPools
}

// Service is a set of APIs whose pools determine the health of one or more profiles.
type Service struct {
	Key      string   // identifies it to probes
	APIs     []int    // positions in Config.APIs
	Listened []string // backends and pools of its listeners, in any location

	Exclusive *Exclusive // nil unless only one location serves it at a time
}

// Exclusive describes a service that never uses the backends of its other locations. It is unhealthy
// at a gateway once all its remaining backends have failed their probes for Delay.
type Exclusive struct {
	Profile   string
	Locations []string
	Delay     time.Duration
}

// Site is what distinguishes the gateways of one location from those of others.
type Site struct {
	Deployment expr.Deployment
	Listened   []string
}

// API is a set of operations under one path.
type API struct {
	Name        string   // context.Api.Id
	DisplayName string   // context.Api.Name; "": Name
	Path        string   // "" and "/" match all paths; compared by segment, ignoring ASCII case
	Hosts       []string // host names without a port; "*.example.com" matches all subdomains; empty matches every host
	Revision    string
	Version     string
	Backend     string   // name of a backend or pool; "": URL is used
	URL         *url.URL // if Backend is ""; nil: policies set the backend
	Protocols   []string // protocols it accepts: http, https, ws, wss; none: all

	HostHeader backend.HostHeader // for URL and for URLs that policies set; a backend has its own setting
	// ForwardsAnyHost lets backends receive a client's Host for which Config.Publishes is false.
	ForwardsAnyHost bool

	Access

	ClientRules *clientrules.Rules // may be nil
	Timeout     time.Duration      // for the response headers, unless a policy sets one; may be 0
	Redirect    *url.URL           // if set, Program redirects all requests there, and the API needs no backend

	SecondAttempt bool // a read that fails or stalls may be sent again, where steering may move it
	ResendWrites  bool // see backend.Call
	AsWritten     bool // accept a path even if a backend could interpret it as that of another operation

	// ForwardsPreflights handles a CORS preflight like a request for the operation that it announces.
	ForwardsPreflights bool

	Operations []Operation     // none: every method and path, with Program
	Program    *policy.Program // if nil, requests are only forwarded; if no operation matches, only on-error runs
}

// AnyHost is the pattern that matches every host.
const AnyHost = "*"

// HostPatterns returns Hosts, or AnyHost if the API has none.
func (a *API) HostPatterns() []string {
	if len(a.Hosts) == 0 {
		return []string{AnyHost}
	}
	return a.Hosts
}

// Operation is one of an API's operations.
type Operation struct {
	Name        string // context.Operation.Id
	DisplayName string // context.Operation.Name; "": Name
	Method      string // "*": all methods
	URLTemplate string // relative to the API's path, such as "/users/{id}?view={view}" or "/*"
	Program     *policy.Program
}

// Limits of a Config.
const (
	maxAPIs       = 10_000
	MaxOperations = 50_000 // of all APIs together
	MaxHosts      = 30_000 // of all APIs together
)

// anyMethod is the method of an operation that accepts all methods.
const anyMethod = "*"

// check returns why a Config cannot be served, apart from the errors that
// newTable finds.
func (c *Config) check() error {
	if len(c.APIs) > maxAPIs {
		return fmt.Errorf("there are %d APIs; the maximum is %d", len(c.APIs), maxAPIs)
	}
	operations, hosts := 0, 0
	for i := range c.APIs {
		operations += len(c.APIs[i].Operations)
		hosts += len(c.APIs[i].Hosts)
	}
	if operations > MaxOperations || hosts > MaxHosts {
		return fmt.Errorf("the APIs have %d operations and %d hosts; the limits are %d and %d", operations, hosts, MaxOperations, MaxHosts)
	}
	known := c.backends()
	if c.Default != "" && !known[strings.ToLower(c.Default)] {
		return fmt.Errorf("default backend %q is not a known backend or pool", c.Default)
	}
	for i := range c.APIs {
		if a := &c.APIs[i]; a.Backend != "" && !known[strings.ToLower(a.Backend)] {
			return fmt.Errorf("API %q: backend %q is not a known backend or pool", a.Name, a.Backend)
		}
	}
	return nil
}

// HostHeaderFor returns the setting that applies to u. By default, a URL that leads to the gateways keeps its
// own host, because the client's would select the same API again.
func (c *Config) HostHeaderFor(u *url.URL, h backend.HostHeader) backend.HostHeader {
	if h == backend.HostByScheme && c.LeadsToGateways != nil && c.LeadsToGateways(u.Hostname()) {
		return backend.HostOfURL
	}
	return h
}

// backends returns the names of backends and pools, in lower case.
func (c *Config) backends() map[string]bool {
	out := map[string]bool{}
	for i := range c.Backends.Backends {
		out[strings.ToLower(c.Backends.Backends[i].Name)] = true
	}
	for i := range c.Backends.Pools {
		out[strings.ToLower(c.Backends.Pools[i].Name)] = true
	}
	return out
}

// Check returns why a Config cannot be served, without side effects. Apply
// accepts a Config that passes. The backends are not validated again if they equal valid,
// which may be nil.
func Check(c Config, valid *backend.Config) error {
	if err := c.check(); err != nil {
		return err
	}
	if _, err := newTable(c.APIs); err != nil {
		return err
	}
	if valid != nil && valid.Equal(c.Backends) {
		return nil
	}
	return c.Backends.Validate(true)
}
