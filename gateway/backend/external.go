package backend

import (
	"net/url"
)

// External returns a target for the server of u, for a request that a policy makes itself.
// If u lies below the URL of a configured backend, the target uses that backend's TLS and
// proxy settings, but neither its Credentials nor its circuit breaker. A proxy that is not
// nil replaces the backend's.
// The backend's timeouts and its client certificate apply too, and no API has to use that backend.
func (s *Set) External(u, proxy *url.URL) *Target {
	server := &url.URL{Scheme: u.Scheme, Host: u.Host}
	known := s.backendForURL(u)
	switch {
	case known == nil:
		return s.owner.targetFor(Backend{URL: server, Proxy: proxy})
	case proxy != nil:
		return s.owner.targetFor(Backend{URL: server, Proxy: proxy, TLS: known.origin.config.tlsSettings})
	}
	return s.owner.adhocTarget(server, known.origin)
}
