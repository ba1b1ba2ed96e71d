package backend

import (
	"net/netip"
	"net/url"
)

// HostHeader selects the Host header that a server receives.
type HostHeader uint8

// The values of HostHeader.
const (
	HostOfURL    HostHeader = iota // the host in the server's URL
	HostOfClient                   // the Host header that the client sent
	HostByScheme                   // HostOfURL for an https URL with a host name, and otherwise HostOfClient
)

// KeepsClients reports whether requests to u keep the client's Host header.
func (h HostHeader) KeepsClients(u *url.URL) bool {
	if h == HostByScheme && u.Scheme == "https" {
		_, err := netip.ParseAddr(u.Hostname())
		return err == nil
	}
	return h != HostOfURL
}

// hostHeader returns the Host header for e, given that of the request and that of the client.
// Both may be empty. kept reports whether the result is the client's.
func (e *endpoint) hostHeader(requested, client string) (host string, kept bool) {
	switch credential := e.authHeader.Get("Host"); {
	case credential != "":
		return credential, false
	case e.origin.config.absoluteForm(): // the proxy connects to this host
	case requested != "":
		return requested, false
	case e.keepsHost && client != "":
		return client, true
	}
	return e.host, false
}

// WithClientHost returns a target for the same backend that keeps or replaces the client's Host header.
// A pool is returned unchanged.
func (t *Target) WithClientHost(keep bool) *Target {
	if t.single == nil || t.single.keepsHost == keep {
		return t
	}
	out, e := *t, *t.single
	out.single, e.keepsHost = &e, keep
	return &out
}

// AtWithHost is like At, but h selects the Host header. HostByScheme leaves the choice to the
// configured backend that matches u, if there is one.
func (s *Set) AtWithHost(u *url.URL, h HostHeader) *Target {
	t := s.At(u)
	if e := t.single; e != nil && (e.config == nil || h != HostByScheme) {
		e.keepsHost = h.KeepsClients(u) // At does not share the endpoint
	}
	return t
}
