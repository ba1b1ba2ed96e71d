package backend

import (
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// maxAdhocOrigins is the number of ad hoc origins that keep their connections. Each URL that a policy sets needs
// one, as does each combination of a backend and a policy's client certificate. The least recently used origin
// is dropped first.
const maxAdhocOrigins = 256

// adhocOrigins is an LRU cache of the origins of URLs that match no configured backend,
// and of backends that are called with Call.ClientCertificate. It is guarded by Backends.mu.
type adhocOrigins struct {
	byKey   *simplelru.LRU[string, *origin]
	counts  *counters
	circuit *circuit // has no rule and no override, so it admits every request

	location location   // never avoided or lost
	probes   probeState // never failing
}

// At returns a target for the URL u. If a configured backend has the same scheme, host
// and port, and its path is a prefix of u's, the target uses that backend's circuit
// breaker, credentials and connections. If u is not an http or https URL with a host,
// the target's Do method returns an error.
func (s *Set) At(u *url.URL) *Target {
	if e := s.backendForURL(u); e != nil {
		matched := *e
		matched.setURL(u)
		return &Target{name: e.name, kind: e.origin.config.kind, single: &matched, counts: e.counts, budget: s.targets[strings.ToLower(e.name)].budget}
	}
	return s.AtUntrusted(u)
}

// AtUntrusted is like At, but never uses a configured backend or its credentials. Use it for
// URLs from untrusted sources.
func (s *Set) AtUntrusted(u *url.URL) *Target {
	return s.owner.targetFor(Backend{URL: u})
}

// targetFor returns a target for a backend that is not part of the configuration.
func (b *Backends) targetFor(config Backend) *Target {
	o, err := b.adhocOriginFor(config)
	if err != nil {
		return &Target{name: config.URL.Redacted(), invalid: err, counts: b.adhoc.counts}
	}
	return b.adhocTarget(config.URL, o)
}

// adhocTarget returns a target without credentials or a circuit breaker.
func (b *Backends) adhocTarget(u *url.URL, o *origin) *Target {
	e := &endpoint{circuit: b.adhoc.circuit, origin: o, pins: &b.pins, counts: b.adhoc.counts, location: &b.adhoc.location, probes: &b.adhoc.probes}
	e.setURL(u)
	return &Target{name: e.url, single: e, counts: e.counts}
}

// backendForURL returns the configured backend that matches u with the longest path, or
// nil if none matches.
func (s *Set) backendForURL(u *url.URL) *endpoint {
	host, port, err := hostPort(u)
	if err != nil {
		return nil
	}
	var best *endpoint
	target, path := net.JoinHostPort(host, strconv.Itoa(int(port))), strings.TrimSuffix(u.Path, "/")
	for _, e := range s.endpoints {
		same := e.scheme == u.Scheme && e.origin.config.target == target && !e.origin.service.Remote
		if same && hasPathPrefix(e.path, path) && (best == nil || len(e.path) > len(best.path)) {
			best = e
		}
	}
	return best
}

// hasPathPrefix reports whether path equals prefix or lies below it.
func hasPathPrefix(prefix, path string) bool {
	rest, ok := strings.CutPrefix(path, prefix)
	return ok && (rest == "" || rest[0] == '/')
}

// adhocOriginFor returns the cached origin for config, creating it if necessary.
func (b *Backends) adhocOriginFor(config Backend) (*origin, error) {
	pools := rootPools{}
	if err := config.validate(b.options.Names != nil, pools); err != nil {
		return nil, err
	}
	dial, err := newDialConfig(config, pools)
	if err != nil {
		return nil, err
	}
	key := originKey(config, dial)
	if dial.kind != Requests {
		return nil, fmt.Errorf("URL scheme must be http or https, got %q", config.URL.Scheme)
	}
	return b.cachedOrigin(key, func() *origin { return b.newOrigin(dial, config, b.adhoc.counts) }), nil
}

// cachedOrigin returns the ad hoc origin for key, and calls create if there is none.
func (b *Backends) cachedOrigin(key string, create func() *origin) *origin {
	b.mu.Lock()
	o, ok := b.adhoc.byKey.Get(key)
	var evicted *origin
	if !ok {
		if b.adhoc.byKey.Len() == maxAdhocOrigins {
			_, evicted, _ = b.adhoc.byKey.RemoveOldest()
		}
		o = create()
		b.adhoc.byKey.Add(key, o)
	}
	b.mu.Unlock()
	if evicted != nil {
		evicted.retire()
	}
	return o
}
