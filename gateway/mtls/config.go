package mtls

import "strings"

// Config is the mutual TLS configuration of one plan. A nil *Config is valid and empty.
type Config struct {
	Certificates []*Certificate // in the order of the service document
	Trust        *Trust         // nil if no CA is configured
	Hosts        Hosts          // modes that the service document sets
	PolicyHosts  Hosts          // hosts of the APIs whose policies read the client's certificate; Hosts takes precedence
}

// All returns the named certificates.
func (c *Config) All() []*Certificate {
	if c == nil {
		return nil
	}
	return c.Certificates
}

// ClientTrust returns the CAs that sign the certificates of clients, or nil.
func (c *Config) ClientTrust() *Trust {
	if c == nil {
		return nil
	}
	return c.Trust
}

// Find returns the certificate that reference stands for, or nil. The reference is a
// name, an Azure resource ID that ends in /certificates/NAME, or a thumbprint.
func (c *Config) Find(reference string) *Certificate {
	const marker = "/certificates/"
	name := reference
	if i := strings.LastIndex(lowerASCII(name), marker); i >= 0 {
		name = name[i+len(marker):]
	}
	for _, cert := range c.All() {
		if strings.EqualFold(cert.Name, name) {
			return cert
		}
	}
	var found *Certificate
	for _, cert := range c.All() { // the same certificate may be listed with and without its key
		if cert.Leaf != nil && HasThumbprint(cert.Leaf, reference) && (found == nil || found.TLS == nil) {
			found = cert
		}
	}
	return found
}

// MayHave reports whether reference could be the thumbprint of a certificate that this
// node cannot read.
func (c *Config) MayHave(reference string) bool {
	for _, cert := range c.All() {
		if cert.Leaf == nil {
			return IsThumbprint(reference)
		}
	}
	return false
}

// Mode says whether the clients of a host name must present a certificate.
type Mode uint8

// The modes.
const (
	None    Mode = iota // clients are not asked for a certificate
	Request             // clients are asked, and policies decide what to accept
	Require             // requests are refused without a certificate that Trust accepts
)

// Hosts maps host names to modes. A key is a lower-case name, a wildcard such as
// *.example.com for all subdomains, or * for all hosts.
type Hosts map[string]Mode

// find returns the mode of the most specific key that matches host.
func (h Hosts) find(host string) (Mode, bool) {
	if len(h) == 0 {
		return None, false
	}
	if mode, ok := h[host]; ok {
		return mode, true
	}
	for i := range len(host) {
		if host[i] != '.' {
			continue
		}
		if mode, ok := h["*"+host[i:]]; ok {
			return mode, true
		}
	}
	mode, ok := h["*"]
	return mode, ok
}

// ModeOf returns the mode of a host, which is given in lower case and without a port or
// a trailing dot.
func (c *Config) ModeOf(host string) Mode {
	if c == nil {
		return None
	}
	mode, ok := c.Hosts.find(host)
	if !ok {
		mode, _ = c.PolicyHosts.find(host)
	}
	return mode
}
