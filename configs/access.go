package configs

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/routing"
)

// MaxSessionLifetime is the largest value of access.signIn.sessionLifetime.
const MaxSessionLifetime = 7 * 24 * time.Hour

// Access holds the identity providers of the admin API.
type Access struct {
	SignIn    *SignIn // nil without single sign-on
	Workloads []Workload
}

// IdentityProvider is an issuer of tokens, with the rules for its identities.
type IdentityProvider struct {
	Issuer    string
	KeysURL   string // of the discovery document or the key set
	Roots     string // CA certificates in PEM; empty for those of the system
	NameClaim string
	Rules     []AccessRuleDocument
}

// SignIn is the compiled SignInDocument.
type SignIn struct {
	IdentityProvider
	Client, DeviceClient OAuthClient
	Scopes               []string
	SessionLifetime      time.Duration
	Dashboards           []string // origins, as browsers write them
}

// OAuthClient holds the credentials of a client. A public one has no secret.
type OAuthClient struct{ ID, Secret string }

// Workload is the compiled WorkloadDocument.
type Workload struct {
	IdentityProvider
	Name, Audience string
}

// EachCAFile calls f with every caFile of the section.
func (d *AccessDocument) EachCAFile(f func(string, *yamldoc.Path)) {
	if d.SignIn != nil {
		f(d.SignIn.CAFile, yamldoc.Top("access").Key("signIn").Key("caFile"))
	}
	for i := range d.Workloads {
		f(d.Workloads[i].CAFile, yamldoc.Top("access").Key("workloads").Item(i).Key("caFile"))
	}
}

// accessCompiler compiles the identity providers of the admin API.
type accessCompiler struct {
	*compiler
	secrets *secretCompiler
}

func (c *accessCompiler) compile() {
	out, taken := &c.out.Access, map[string]int{}
	if d := c.doc.Access.SignIn; d != nil {
		out.SignIn = c.signIn(d, yamldoc.Top("access").Key("signIn"))
	}
	for i := range c.doc.Access.Workloads {
		d, p := &c.doc.Access.Workloads[i], yamldoc.Top("access").Key("workloads").Item(i)
		w := Workload{c.identityProvider(d.Issuer, d.CAFile, cmp.Or(d.NameClaim, "sub"), d.Rules, p), lower(d.Name), d.Audience}
		c.uniqueLabel(w.Name, taken, i, p.Key("name"))
		c.requireOwners(d, p)
		if d.JWKSURL != "" {
			yamldoc.Parsed(c.r, d.JWKSURL, p.Key("jwksUrl"), ParseSecureURL)
			w.KeysURL = d.JWKSURL
		}
		sameIssuer := out.SignIn != nil && SameIssuer(out.SignIn.Issuer, w.Issuer)
		if sameIssuer && (w.Audience == out.SignIn.Client.ID || w.Audience == out.SignIn.DeviceClient.ID) {
			c.r.Fail(p.Key("audience"), "%s is a client ID of signIn, so people's tokens would be accepted without a "+
				"session; use another audience", yamldoc.Quote(w.Audience))
		}
		out.Workloads = append(out.Workloads, w)
	}
}

func (c *accessCompiler) signIn(d *SignInDocument, p *yamldoc.Path) *SignIn {
	lifetime := c.r.DurationOr(d.SessionLifetime, 12*time.Hour, time.Minute, MaxSessionLifetime, p.Key("sessionLifetime"))
	out := &SignIn{
		IdentityProvider: c.identityProvider(d.Issuer, d.CAFile, cmp.Or(d.NameClaim, "email"), d.Rules, p),
		Client:           OAuthClient{d.ClientID, c.secrets.value(d.Secret, p.Key("secret"))},
		Scopes:           []string{"openid", "email", "profile"},
		SessionLifetime:  lifetime,
		Dashboards:       yamldoc.ParseEach(c.r, d.Dashboards, p.Key("dashboards"), parseOrigin),
	}
	if out.DeviceClient = out.Client; d.DeviceClient != nil {
		secret := c.secrets.value(d.DeviceClient.Secret, p.Key("deviceClient").Key("secret"))
		out.DeviceClient = OAuthClient{d.DeviceClient.ClientID, secret}
	}
	if len(d.Scopes) > 0 {
		others := slices.DeleteFunc(slices.Clone(d.Scopes), func(s string) bool { return s == "openid" })
		out.Scopes = append([]string{"openid"}, others...)
	}
	return out
}

func (c *accessCompiler) identityProvider(issuer, caFile, nameClaim string, rules []AccessRuleDocument, p *yamldoc.Path) IdentityProvider {
	const discovery = "/.well-known/openid-configuration"
	u := yamldoc.Parsed(c.r, issuer, p.Key("issuer"), ParseSecureURL)
	if u != nil && (u.RawQuery != "" || strings.HasSuffix(u.Path, discovery)) {
		c.r.Fail(p.Key("issuer"), "must be the issuer itself, without a query or %s", discovery)
	}
	out := IdentityProvider{
		Issuer: issuer, KeysURL: strings.TrimSuffix(issuer, "/") + discovery,
		Roots: c.secrets.caFile(caFile, p.Key("caFile")).text, NameClaim: nameClaim, Rules: rules,
	}
	if len(rules) == 0 && !c.r.HasErrorWithin(p) {
		c.r.Fail(p.Key("rules"), "must have at least one rule")
	}
	for i := range out.Rules {
		c.accessRule(&out.Rules[i], p.Key("rules").Item(i))
	}
	return out
}

// accessRule checks a rule.
func (c *accessCompiler) accessRule(d *AccessRuleDocument, p *yamldoc.Path) {
	selective := false
	for name, values := range d.Claims {
		if len(values) == 0 {
			c.r.Fail(p.Key("claims").Key(name), "must list at least one value")
		}
		anything := slices.ContainsFunc(values, func(v string) bool { return strings.Trim(v, "*") == "" })
		selective = selective || !anything && !slices.Contains([]string{"iss", "aud", "azp", "email_verified"}, name)
	}
	if !selective && !c.r.HasErrorWithin(p) {
		c.r.Fail(p.Key("claims"), "would match everyone who can get a token from the issuer; "+
			"require a claim such as groups, email or sub")
	}
	if c.r.Has(p.Key("profiles")) && len(d.Profiles) == 0 {
		c.r.Fail(p.Key("profiles"), "must name at least one profile; leave it out to allow all")
	}
	if len(d.AllowedAddresses) > 0 && len(d.Profiles) == 0 {
		c.r.Fail(p.Key("allowedAddresses"), "applies only to a rule that is limited to profiles; add profiles")
	}
	yamldoc.ParseEach(c.r, d.AllowedAddresses, p.Key("allowedAddresses"), ParseAddressGrant)
	for i, name := range d.Profiles {
		if !routing.IsProfileName(name) {
			c.r.Fail(p.Key("profiles").Item(i), "%s must be the name of a profile, such as shop", yamldoc.Quote(name))
		}
	}
}

// SameIssuer compares two issuers. Both spellings of a trailing slash have the same discovery document.
func SameIssuer(a, b string) bool { return strings.TrimSuffix(a, "/") == strings.TrimSuffix(b, "/") }

// ParseSecureURL parses a URL that credentials may be sent to.
func ParseSecureURL(text string) (*url.URL, error) {
	if netparse.ValidWebURL(text) {
		u, _ := url.Parse(text)
		address, _ := netip.ParseAddr(u.Hostname())
		if u.Scheme == "https" || address.IsLoopback() || u.Hostname() == "localhost" {
			return u, nil
		}
	}
	return nil, fmt.Errorf("%s must be an https URL, or an http URL on loopback", netparse.QuoteURL(text))
}

// parseOrigin returns a URL as browsers write it in the Origin header.
// It accepts an IP address, although Google refuses those in redirect URIs and needs a host name.
func parseOrigin(text string) (string, error) {
	u, err := ParseSecureURL(text)
	if err != nil {
		return "", err
	}
	if strings.Trim(u.Path, "/") != "" || u.RawQuery != "" {
		return "", errors.New("must have no path or query, as in https://us-1.example.com:8053")
	}
	if address, err := netip.ParseAddr(u.Hostname()); err == nil {
		u.Host = strings.Replace(u.Host, u.Hostname(), address.String(), 1)
	}
	defaultPort := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	return u.Scheme + "://" + strings.TrimSuffix(lower(u.Host), defaultPort), nil
}

// ownerClaims returns the claims that tell customers apart, if an issuer gives anyone a token for any audience.
// Rules should prefer the IDs, because the name of a repository or project can pass to someone else.
func ownerClaims(issuer string) []string {
	switch strings.TrimSuffix(issuer, "/") {
	case "https://token.actions.githubusercontent.com":
		return []string{"repository_id", "repository", "repository_owner_id", "repository_owner", "enterprise_id", "sub"}
	case "https://gitlab.com":
		return []string{"project_id", "project_path", "namespace_id", "namespace_path", "sub"}
	}
	return nil
}

// requireOwners rejects the rules that a stranger's pipeline could match.
func (c *accessCompiler) requireOwners(d *WorkloadDocument, p *yamldoc.Path) {
	claims := ownerClaims(d.Issuer)
	anyOwner := func(value string) bool {
		owner, _, _ := strings.Cut(value, "/")
		return strings.Contains(owner, "*")
	}
	for i, rule := range d.Rules {
		namesOwner := func(claim string) bool {
			return rule.Claims[claim] != nil && !slices.ContainsFunc(rule.Claims[claim], anyOwner)
		}
		if claims != nil && !slices.ContainsFunc(claims, namesOwner) {
			c.r.Fail(p.Key("rules").Item(i).Key("claims"), "would match the pipelines of strangers; require one of %s, "+
				"without * in the name of the owner", strings.Join(claims, ", "))
		}
	}
}

// AddressGrant is a pattern for the destinations that a team may add to the plan.
type AddressGrant struct {
	Network netip.Prefix
	Name    string // NAME, *.SUFFIX, NAMESPACE/NAME or NAMESPACE/*; empty if Network is set
	Port    string // empty for all ports
}

// ParseAddressGrant parses a value of --allow-address or allowedAddresses.
// A network can have a port too, as in 10.1.0.0/16:443 or [fd00::/8]:443.
func ParseAddressGrant(text string) (g AddressGrant, _ error) {
	name := regexp.MustCompile(`^((\*\.)?([\w-]+\.)*[a-zA-Z][\w-]*|[a-zA-Z0-9-]+/(\*|[a-zA-Z][a-zA-Z0-9-]*))\.?$`)
	host := text
	if h, port, err := net.SplitHostPort(text); err == nil {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return g, fmt.Errorf("address %.80q: the port must be between 1 and 65535", text)
		}
		host, g.Port = h, strings.TrimLeft(port, "0")
	}
	ip, _ := netip.ParseAddr(host)
	g.Network, _ = netip.ParsePrefix(host) // invalid for all other forms
	switch {
	case len(text) > 260 || strings.ContainsAny(text, "% "):
		return g, fmt.Errorf("address %.80q: must have at most 260 characters, and no space or %%", text)
	case g.Network != g.Network.Masked():
		return g, fmt.Errorf("address %.80q is not the start of a network; did you mean %s?", text, g.Network.Masked())
	case g.Network.IsValid():
	case ip.IsValid():
		g.Network = netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen())
	case name.MatchString(host):
		g.Name = strings.TrimSuffix(lower(host), ".")
	default:
		return g, fmt.Errorf("address %.80q: must be an IP address, a CIDR, NAME, *.SUFFIX, NAMESPACE/NAME or "+
			"NAMESPACE/*, with an optional :PORT", text)
	}
	return g, nil
}
