package backend

import (
	"net"
	"net/url"
	"strconv"
)

// External returns a target for the server of u, for a request that a policy makes itself.
// If u lies below the URL of a configured backend, the target uses that backend's TLS and
// proxy settings, but neither its Credentials nor its circuit breaker. A proxy that is not
// nil replaces the backend's.
// The backend's timeouts and its client certificate apply too, and no API has to use that backend.
func (s *Set) External(u, proxy *url.URL) *Target {
	server := &url.URL{Scheme: u.Scheme, Host: u.Host}
	host, port, err := hostPort(server)
	if err != nil {
		return s.owner.invalidTarget(server, err)
	}
	known := s.backendForURL(u, net.JoinHostPort(host, strconv.Itoa(int(port))))
	switch {
	case known == nil:
		return s.owner.targetFor(Backend{URL: server, Proxy: proxy})
	case proxy != nil:
		return s.owner.targetFor(Backend{URL: server, Proxy: proxy, TLS: known.origin.config.tlsSettings})
	}
	return s.owner.adhocTarget(server, known.origin)
}
