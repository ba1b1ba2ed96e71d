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
