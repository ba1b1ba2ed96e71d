package configs

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/mail"
	"net/url"
	"slices"
	"strings"

	"meridian/internal/network/dnswire"
)

// DefaultDirectory is the authority of documents that name none.
const DefaultDirectory = "https://acme-v02.api.letsencrypt.org/directory"

// maxCertificates is the most certificates of a service.
const maxCertificates = 1000

// Certificates is what the service orders certificates for, and where.
type Certificates struct {
	Directory   string // URL
	Email       string // empty: none
	TermsAgreed bool
	KeyID       string // of the external account; empty: none
	Secret      string // name of the secret with its MAC key
	Roots       []byte // PEM; nil: those of the system
	KeyType     string // P256, P384, RSA2048 or RSA4096
	Profile     string // empty: the authority's default

	// Hosts are names in lower case, and wildcards as *.example.com: one certificate
	// each. The first is for clients that send no name.
	Hosts []string
}

// certificates converts what certificates are ordered.
func (c *compiler) certificates() {
	d, p := c.doc.Certificates, top("certificates")
	if d == nil {
		return
	}
	out := &Certificates{
		Directory: DefaultDirectory, Email: d.Email, TermsAgreed: d.TermsAgreed,
		Roots: c.authorities(d.Roots, p.key("roots")), KeyType: cmp.Or(d.KeyType, "P256"), Profile: d.Profile,
	}
	if d.Directory != "" {
		out.Directory = parsed(c.r, d.Directory, p.key("directory"), parseDirectory)
	}
	if d.Email != "" {
		if a, err := mail.ParseAddress(d.Email); err != nil || a.Address != d.Email {
			c.r.fail(p.key("email"), "%s must be an email address such as ops@example.com", quote(d.Email))
		}
	}
	if e := d.ExternalAccount; e != nil {
		out.KeyID, out.Secret = e.KeyID, e.Secret
		c.secret(e.Secret, p.key("externalAccount").key("secret"))
	}
	out.Hosts = c.certified(c.hostPatterns(d.Hosts, p.key("hosts")), d.Roots == "", p)
	if len(out.Hosts) > maxCertificates {
		c.r.fail(p, "%d host names need a certificate, but the limit is %d; use a wildcard such as *.example.com to cover several", len(out.Hosts), maxCertificates)
	}
	c.out.Certificates = out
}

func parseDirectory(text string) (string, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" || u.User != nil || u.Fragment != "" || !validHostPort(u.Hostname(), u.Port(), false) {
		return "", fmt.Errorf("%s must be the https URL of an ACME directory, such as %s", quoteURL(text), DefaultDirectory)
	}
	return text, nil
}

// certified lists the names that get a certificate: those that gateways answer for and
// further ones, without those that a wildcard among them covers. What a public authority
// gives none for is left out.
func (c *compiler) certified(further []string, public bool, p *path) []string {
	all := append(c.answeredHosts(), further...)
	var out, private []string
	for _, host := range all {
		host = strings.TrimSuffix(host, ".")
		_, parent, _ := strings.Cut(host, ".")
		switch {
		case slices.Contains(out, host), slices.Contains(private, host):
		case !strings.HasPrefix(host, "*.") && slices.Contains(all, "*."+parent):
		case public && !isPublic(host):
			private = append(private, host)
		default:
			out = append(out, host)
		}
	}
	if len(private) > 0 {
		few := strings.Join(private[:min(len(private), 10)], ", ")
		c.r.warn(p, "no certificate is ordered for %s because public CAs do not issue certificates for such names; to use a private CA, set roots", few)
	}
	return out
}

// answeredHosts lists the names that gateways answer for over TLS: the service's own,
// hostnames, hosts of APIs, server names of listeners that end TLS, and the regional
// names if the beacon sends browsers to them.
func (c *compiler) answeredHosts() (all []string) {
	if c.zone != "" {
		if own, err := c.zone.Child(c.out.Name); err == nil {
			all = append(all, string(own))
		}
		if c.out.Learning.ServesBeacon() {
			all = append(all, "*.regional."+string(c.zone))
		}
	}
	for _, h := range c.doc.Hostnames {
		if name, err := dnswire.ParseHostName(h.Name); err == nil {
			all = append(all, string(name))
		}
	}
	for i := range c.out.APIs {
		all = append(all, c.out.APIs[i].Hosts...)
	}
	for i := range c.out.Listeners {
		for _, r := range c.out.Listeners[i].Routes {
			if c.out.Listeners[i].TLS == "terminate" {
				all = append(all, r.ServerNames...)
			}
		}
	}
	return all
}

// isPublic reports whether a name, or what a wildcard stands for, can be registered
// in the public DNS: it has two labels or more, and no top-level domain that is set
// aside (RFC 2606, 6761, 6762, 7686, 8375, 9476, and internal by ICANN).
func isPublic(host string) bool {
	labels := strings.Split(strings.TrimPrefix(host, "*."), ".")
	reserved := []string{"test", "example", "invalid", "localhost", "local", "internal", "onion", "alt", "arpa"}
	return len(labels) > 1 && !slices.Contains(reserved, labels[len(labels)-1])
}

// authorities returns the certificates of a file in PEM form; nil if there is
// none. It counts the usable ones, and all blocks that begin in the text.
func (c *compiler) authorities(name string, p *path) []byte {
	f := c.bundle.file(name)
	if f == nil {
		return nil
	}
	usable, all := 0, bytes.Count(f.Data, []byte("-----BEGIN "))
	for block, rest := pem.Decode(f.Data); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" && len(block.Headers) == 0 {
			usable++
		}
	}
	switch {
	case usable == 0:
		c.r.fail(p, "%s contains no PEM certificate", quote(name))
	case usable < all:
		c.r.warn(p, "%s: %d of its %d PEM blocks are not valid certificates and are ignored", quote(name), all-usable, all)
	}
	return bytes.Clone(f.Data)
}
