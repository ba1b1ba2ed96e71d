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

	"meridian/internal/certfile"
	"meridian/routing"
)

// DefaultDirectory is the default ACME directory, that of Let's Encrypt.
const DefaultDirectory = "https://acme-v02.api.letsencrypt.org/directory"

// maxCertificates is the maximum number of certificates of a service.
const maxCertificates = 1000

// maxSiblings is how many optional hosts below one name get their own certificates. More share a
// wildcard, because CAs limit the new certificates for each domain.
const maxSiblings = 10

// Certificates is the compiled ACME configuration of a service.
type Certificates struct {
	Directory   string // URL
	Email       string // empty if not set
	TermsAgreed bool
	KeyID       string // key ID of the external account; empty if there is none
	Secret      string // name of the secret that holds the external account's MAC key
	Roots       []byte // PEM; nil to use the system roots
	KeyType     string // P256, P384, RSA2048 or RSA4096
	Profile     string // empty for the CA's default profile

	// Hosts are the lowercase names and wildcards that each get a certificate. The first
	// one is served to clients that send no server name.
	Hosts []string
	// Optional marks the last entries of Hosts, which the document does not list for TLS: the
	// names of further services, and the direct names. Clients may not need them.
	Optional map[string]bool
}

// certificates compiles the ACME configuration.
func (c *compiler) certificates() {
	d, p := c.doc.Certificates, top("certificates")
	if d == nil {
		return
	}
	out := &Certificates{
		Directory: DefaultDirectory, Email: d.Email, TermsAgreed: d.TermsAgreed,
		Roots: c.caFile(d.Roots, p.key("roots")).data, KeyType: cmp.Or(d.KeyType, "P256"), Profile: d.Profile,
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
	out.Hosts = c.certificateHosts(c.hostPatterns(d.Hosts, p.key("hosts")), d.Roots == "", p)
	if len(out.Hosts) > maxCertificates {
		c.r.fail(p, "%d host names need a certificate, but the limit is %d; use a wildcard such as *.example.com to cover several", len(out.Hosts), maxCertificates)
	}
	out.addOptional(c.optionalHosts(out, d.Roots == ""))
	c.out.Certificates = out
}

// optionalHosts returns the names that lead to the gateways and have no certificate yet.
func (c *compiler) optionalHosts(listed *Certificates, public bool) (out []string) {
	if len(c.out.Regions) > 0 {
		out = append(out, c.out.HostOf("*.direct"))
	}
	for _, id := range c.out.Services {
		if c.reachesGateways(id) {
			out = append(out, c.out.HostOf(c.out.Plan.Profiles[id].Name))
		}
	}
	return slices.DeleteFunc(out, func(host string) bool {
		return host == "" || strings.Contains(host, "_") || public && !isPublic(host) || listed.covers(host)
	})
}

// reachesGateways reports whether a profile can answer with the gateways of a location.
func (c *compiler) reachesGateways(profile routing.ProfileID) bool {
	return slices.ContainsFunc(routing.WalkProfiles(profile, c.children, nil), func(id routing.ProfileID) bool {
		return c.isDerived(id) ||
			slices.ContainsFunc(c.out.Plan.Profiles[id].Endpoints, func(e routing.Endpoint) bool { return e.Target.Kind == routing.TargetLocation })
	})
}

// addOptional appends hosts as far as the limit allows. They never replace a listed host.
func (c *Certificates) addOptional(hosts []string) {
	siblings := map[string]int{}
	for _, host := range hosts {
		_, parent, _ := strings.Cut(host, ".")
		siblings[parent]++
	}
	c.Optional = map[string]bool{}
	for _, host := range hosts {
		if _, parent, _ := strings.Cut(host, "."); siblings[parent] > maxSiblings {
			host = "*." + parent
		}
		if !c.Optional[host] && len(c.Hosts) < maxCertificates {
			c.Hosts, c.Optional[host] = append(c.Hosts, host), true
		}
	}
}

func parseDirectory(text string) (string, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" || u.User != nil || u.Fragment != "" || !validHostPort(u.Hostname(), u.Port(), false) {
		return "", fmt.Errorf("%s must be the https URL of an ACME directory, such as %s", quoteURL(text), DefaultDirectory)
	}
	return text, nil
}

// certificateHosts returns the names that need a certificate: those that the gateways
// serve, plus further. It omits names that a listed wildcard covers and, if the CA is
// public, names that a public CA would reject.
func (c *compiler) certificateHosts(further []string, public bool, p *path) []string {
	all := append(c.tlsHosts(), further...)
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

// tlsHosts returns the names that the gateways serve over TLS. These are the service's
// name, its hostnames, the hosts of APIs, the server names of listeners that terminate
// TLS and, if the beacon is enabled, the regional names.
func (c *compiler) tlsHosts() (all []string) {
	if c.zone != "" {
		if own, err := c.zone.Child(c.out.Name); err == nil {
			all = append(all, string(own))
		}
		if c.out.Learning.ServesBeacon() {
			all = append(all, "*.regional."+string(c.zone))
		}
	}
	for _, h := range c.hostnames {
		if at, ok := c.byName[h.profile]; ok && (h.profile == c.gatewayName() || c.reachesGateways(routing.ProfileID(at))) {
			all = append(all, hostText(h.name))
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

// clientNames returns tlsHosts without the beacon's names. If there are other names, it also leaves out
// the service's own, which may only be the target of their CNAME records.
func (c *compiler) clientNames() (out []string) {
	own, _ := c.zone.Child(c.out.Name) // an invalid name is reported elsewhere
	for _, host := range c.tlsHosts() {
		if host != string(own) && host != "*.regional."+string(c.zone) {
			out = append(out, strings.TrimSuffix(host, "."))
		}
	}
	if len(out) == 0 && c.zone != "" && own != "" {
		return []string{hostText(own)}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// isPublic reports whether a name or wildcard can exist in the public DNS. It must have
// at least two labels and must not be under a reserved top-level domain (RFC 2606,
// 6761, 6762, 7686, 8375 and 9476, and ICANN's .internal).
func isPublic(host string) bool {
	labels := strings.Split(strings.TrimPrefix(host, "*."), ".")
	reserved := []string{"test", "example", "invalid", "localhost", "local", "internal", "onion", "alt", "arpa"}
	return len(labels) > 1 && !slices.Contains(reserved, labels[len(labels)-1])
}

// caFile returns the content of a PEM file in the bundle, which is empty if there is no
// such file. It reports an error if the file has no valid certificate, and a warning if some
// of its blocks are invalid.
func (c *compiler) caFile(name string, p *path) caBundle {
	if name != "" {
		c.references++
	}
	f := c.bundle.file(name)
	if f == nil {
		return caBundle{}
	}
	ca, known := c.caBundles[name]
	if !known {
		ca = parseCABundle(f.Data)
		c.caBundles[name] = ca
	}
	usable, all := ca.usable, ca.blocks
	switch {
	case usable == 0:
		c.r.fail(p, "%s contains no PEM certificate%s", quote(name), certfile.ConversionHint(f.Data))
	case usable < all:
		c.r.warn(p, "%s: %d of its %d PEM blocks are not valid certificates and are ignored", quote(name), all-usable, all)
	}
	return ca
}

// caBundle is a PEM file with CA certificates. The backends and probes that use it share one copy.
type caBundle struct {
	data           []byte
	text           string // the same as data
	blocks, usable int
}

func parseCABundle(data []byte) caBundle {
	ca := caBundle{data: bytes.Clone(data), text: string(data), blocks: bytes.Count(data, []byte("-----BEGIN "))}
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" && len(block.Headers) == 0 {
			ca.usable++
		}
	}
	return ca
}
