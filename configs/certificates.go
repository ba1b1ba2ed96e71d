package configs

import (
	"cmp"
	"fmt"
	"maps"
	"net/mail"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/routing"
)

// DefaultDirectory is the default ACME directory, that of Let's Encrypt.
const DefaultDirectory = "https://acme-v02.api.letsencrypt.org/directory"

// maxCertificates is the maximum number of certificates of a service.
const maxCertificates = 1000

// weeklyCertificates is how many new certificates Let's Encrypt issues in a week for one registered domain.
const weeklyCertificates = 50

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
func (c *hostCompiler) certificates() {
	d, p := c.doc.Certificates, yamldoc.Top("certificates")
	if d == nil {
		return
	}
	out := &Certificates{
		Directory: DefaultDirectory, Email: d.Email, TermsAgreed: d.TermsAgreed,
		Roots: c.secrets.caFile(d.Roots, p.Key("roots")).data, KeyType: cmp.Or(d.KeyType, "P256"), Profile: d.Profile,
	}
	if d.Directory != "" {
		out.Directory = yamldoc.Parsed(c.r, d.Directory, p.Key("directory"), parseDirectory)
	}
	if d.Email != "" {
		if a, err := mail.ParseAddress(d.Email); err != nil || a.Address != d.Email {
			c.r.Fail(p.Key("email"), "%s must be an email address such as ops@example.com", yamldoc.Quote(d.Email))
		}
	}
	if e := d.ExternalAccount; e != nil {
		out.KeyID, out.Secret = e.KeyID, e.Secret
		c.secrets.value(e.Secret, p.Key("externalAccount").Key("secret"))
	}
	out.Hosts = c.certificateHosts(c.hostPatterns(d.Hosts, p.Key("hosts")), d.Roots == "", p)
	if len(out.Hosts) > maxCertificates {
		c.r.Fail(p, "%d host names need a certificate, but the limit is %d; use a wildcard such as *.example.com to cover several", len(out.Hosts), maxCertificates)
	}
	out.addOptional(c.optionalHosts(out, d.Roots == ""))
	if out.Directory == DefaultDirectory {
		c.warnOfWeeklyLimit(out.Hosts, p)
	}
	c.out.Certificates = out
}

// warnOfWeeklyLimit reports the registered domains for which Let's Encrypt cannot issue all certificates in one
// week. A wildcard is not substituted, because its challenge needs a DNS record that the owner has to create.
func (c *hostCompiler) warnOfWeeklyLimit(hosts []string, p *yamldoc.Path) {
	counts := map[string]int{}
	for _, host := range hosts {
		if domain, err := publicsuffix.EffectiveTLDPlusOne(strings.TrimPrefix(host, "*.")); err == nil {
			counts[domain]++
		}
	}
	for _, domain := range slices.Sorted(maps.Keys(counts)) {
		if counts[domain] > weeklyCertificates {
			c.r.Warn(p, "%d names in %s each need a certificate, but Let's Encrypt has a limit of %d new certificates a week for a "+
				"domain; cover them with a wildcard in certificates.hosts, such as *.%[2]s", counts[domain], domain, weeklyCertificates)
		}
	}
}

// optionalHosts returns the names that lead to the gateways and have no certificate yet.
func (c *hostCompiler) optionalHosts(listed *Certificates, public bool) (out []string) {
	if len(c.out.Regions) > 0 {
		out = append(out, c.out.HostOf("*.direct"))
	}
	for _, id := range c.out.Services {
		if c.profiles.reachesGateways(id) {
			out = append(out, c.out.HostOf(c.out.Plan.Profiles[id].Name))
		}
	}
	return slices.DeleteFunc(out, func(host string) bool {
		return host == "" || strings.Contains(host, "_") || public && !isPublic(host) || listed.Covers(host)
	})
}

// reachesGateways reports whether a profile can answer with the gateways of a location.
func (c *profileCompiler) reachesGateways(profile routing.ProfileID) bool {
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
	if err != nil || u.Scheme != "https" || u.User != nil || u.Fragment != "" || !netparse.ValidHostPort(u.Hostname(), u.Port(), false) {
		return "", fmt.Errorf("%s must be the https URL of an ACME directory, such as %s", netparse.QuoteURL(text),
			DefaultDirectory)
	}
	return text, nil
}

// certificateHosts returns the names that need a certificate: those that the gateways
// serve, plus further. It omits names that a listed wildcard covers and, if the CA is
// public, names that a public CA would reject.
func (c *hostCompiler) certificateHosts(further []string, public bool, p *yamldoc.Path) []string {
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
		c.r.Warn(p, "no certificate is ordered for %s because public CAs do not issue certificates for such names; to use a private CA, set roots", few)
	}
	return out
}

// tlsHosts returns the names that the gateways serve over TLS. These are the service's
// name, its hostnames, the hosts of APIs, the server names of listeners that terminate
// TLS and, if the beacon is enabled, the regional names.
func (c *hostCompiler) tlsHosts() (all []string) {
	if c.zone != "" {
		if own, err := c.zone.Child(c.out.Name); err == nil {
			all = append(all, string(own))
		}
		if c.out.Learning.ServesBeacon() {
			all = append(all, "*.regional."+string(c.zone))
		}
	}
	for _, h := range c.zones.hostnames {
		at, ok := c.profiles.byName[h.profile]
		if ok && (h.profile == c.gatewayName() || c.profiles.reachesGateways(routing.ProfileID(at))) {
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
func (c *hostCompiler) clientNames() (out []string) {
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

// Covers reports whether a certificate is ordered for a host or its wildcard.
func (c *Certificates) Covers(host string) bool {
	_, parent, _ := strings.Cut(host, ".")
	return slices.Contains(c.Hosts, host) || slices.Contains(c.Hosts, "*."+parent)
}
