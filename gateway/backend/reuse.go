package backend

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
)

// A new Set takes the endpoints and pools whose settings have not changed from the live one.

// clone returns a copy with its own lists, to which later configurations can be compared.
func (c Config) clone() Config {
	c.Backends, c.Pools = slices.Clone(c.Backends), slices.Clone(c.Pools)
	for i := range c.Pools {
		c.Pools[i].Members = slices.Clone(c.Pools[i].Members)
	}
	return c
}

// Equal is true only if two backends are interchangeable.
func (b *Backend) Equal(o *Backend) bool {
	plain := b.Name == o.Name && b.Region == o.Region && b.Resolve == o.Resolve && b.Service == o.Service &&
		b.Timeouts == o.Timeouts && b.HTTPVersion == o.HTTPVersion && b.ProxyProtocol == o.ProxyProtocol &&
		b.EmptyKeeps == o.EmptyKeeps && b.HostHeader == o.HostHeader
	return plain && b.TLS.equal(&o.TLS) && b.Credentials.equal(o.Credentials) &&
		sameValue(b.URL, o.URL) && sameValue(b.Proxy, o.Proxy) && sameValue(b.Breaker, o.Breaker) && sameValue(b.CloseAfter, o.CloseAfter)
}

func (t *TLS) equal(o *TLS) bool {
	return t.SkipChain == o.SkipChain && t.SkipName == o.SkipName && t.ServerName == o.ServerName &&
		t.AllowLegacy == o.AllowLegacy && t.ClientCertificate == o.ClientCertificate && bytes.Equal(t.Roots, o.Roots)
}

func (c Credentials) equal(o Credentials) bool {
	return maps.EqualFunc(c.Header, o.Header, slices.Equal) && maps.EqualFunc(c.Query, o.Query, slices.Equal)
}

func sameValue[T any](a, b *T) bool { return a == b || reflect.DeepEqual(a, b) }

// unchangedEndpoint returns the endpoint of a backend if s has it with the same settings. key is its name in lower case.
func (s *Set) unchangedEndpoint(key string, cfg *Backend) *endpoint {
	if t := s.targets[key]; t != nil && t.single != nil && t.single.config.Equal(cfg) {
		return t.single
	}
	return nil
}

// unchangedPool is like unchangedEndpoint. next has the endpoints of the new Set.
func (s *Set) unchangedPool(key string, cfg *Pool, next *Set) *pool {
	t := s.targets[key]
	if t == nil || t.pool == nil || !sameValue(&t.pool.config, cfg) {
		return nil
	}
	for _, m := range t.pool.members {
		if now, _ := next.Find(m.name); now.single != m.endpoint || next.near[m.region] != s.near[m.region] {
			return nil
		}
	}
	return t.pool
}

// isBuiltFrom reports whether building a Set from c would change nothing.
func (s *Set) isBuiltFrom(c Config, near map[string]int) bool {
	return s.targets != nil && maps.Equal(near, s.near) && c.Equal(s.config)
}

// Equal is true only if two configurations are interchangeable.
func (c Config) Equal(o Config) bool {
	if c.RetryBudget != o.RetryBudget || len(c.Backends) != len(o.Backends) {
		return false
	}
	for i := range c.Backends {
		if !c.Backends[i].Equal(&o.Backends[i]) {
			return false
		}
	}
	return reflect.DeepEqual(c.Pools, o.Pools)
}

func (s sharedState) keepEndpoint(key string, e *endpoint) {
	s.counts[key], s.probes[key], s.locations[e.region] = e.counts, e.probes, e.location
	s.origins[e.originKey], s.circuits[e.circuitKey] = e.origin, e.circuit
}

func (s sharedState) keepPool(p *pool) {
	for _, g := range p.groups {
		s.cursors[g.cursorKey] = g.cursor
		if g.comparison == nil {
			continue
		}
		s.comparisons[g.comparisonKey] = g.comparison
		for _, m := range g.members {
			s.stats[m.stats.key] = m.stats
		}
	}
}
