package configs

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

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

// eachCAFile calls f with every caFile of the section.
func (d *AccessDocument) eachCAFile(f func(string, *path)) {
	if d.SignIn != nil {
		f(d.SignIn.CAFile, top("access").key("signIn").key("caFile"))
	}
	for i := range d.Workloads {
		f(d.Workloads[i].CAFile, top("access").key("workloads").item(i).key("caFile"))
	}
}

func (c *compiler) access() {
	out, taken := &c.out.Access, map[string]int{}
	if d := c.doc.Access.SignIn; d != nil {
		out.SignIn = c.signIn(d, top("access").key("signIn"))
	}
	for i := range c.doc.Access.Workloads {
		d, p := &c.doc.Access.Workloads[i], top("access").key("workloads").item(i)
		w := Workload{c.identityProvider(d.Issuer, d.CAFile, cmp.Or(d.NameClaim, "sub"), d.Rules, p), lower(d.Name), d.Audience}
		c.uniqueLabel(w.Name, taken, i, p.key("name"))
		c.requireOwners(d, p)
		if d.JWKSURL != "" {
			parsed(c.r, d.JWKSURL, p.key("jwksUrl"), ParseSecureURL)
			w.KeysURL = d.JWKSURL
		}
		sameIssuer := out.SignIn != nil && SameIssuer(out.SignIn.Issuer, w.Issuer)
		if sameIssuer && (w.Audience == out.SignIn.Client.ID || w.Audience == out.SignIn.DeviceClient.ID) {
			c.r.fail(p.key("audience"), "%s is a client ID of signIn, so people's tokens would be accepted without a "+
				"session; use another audience", quote(w.Audience))
		}
		out.Workloads = append(out.Workloads, w)
	}
}

func (c *compiler) signIn(d *SignInDocument, p *path) *SignIn {
	lifetime := c.durationOr(d.SessionLifetime, 12*time.Hour, time.Minute, MaxSessionLifetime, p.key("sessionLifetime"))
	out := &SignIn{
		IdentityProvider: c.identityProvider(d.Issuer, d.CAFile, cmp.Or(d.NameClaim, "email"), d.Rules, p),
		Client:           OAuthClient{d.ClientID, c.secret(d.Secret, p.key("secret"))},
		Scopes:           []string{"openid", "email", "profile"},
		SessionLifetime:  lifetime,
		Dashboards:       parseEach(c.r, d.Dashboards, p.key("dashboards"), parseOrigin),
	}
	if out.DeviceClient = out.Client; d.DeviceClient != nil {
		secret := c.secret(d.DeviceClient.Secret, p.key("deviceClient").key("secret"))
		out.DeviceClient = OAuthClient{d.DeviceClient.ClientID, secret}
	}
	if len(d.Scopes) > 0 {
		others := slices.DeleteFunc(slices.Clone(d.Scopes), func(s string) bool { return s == "openid" })
		out.Scopes = append([]string{"openid"}, others...)
	}
	return out
}

func (c *compiler) identityProvider(issuer, caFile, nameClaim string, rules []AccessRuleDocument, p *path) IdentityProvider {
	const discovery = "/.well-known/openid-configuration"
	u := parsed(c.r, issuer, p.key("issuer"), ParseSecureURL)
	if u != nil && (u.RawQuery != "" || strings.HasSuffix(u.Path, discovery)) {
		c.r.fail(p.key("issuer"), "must be the issuer itself, without a query or %s", discovery)
	}
	out := IdentityProvider{
		Issuer: issuer, KeysURL: strings.TrimSuffix(issuer, "/") + discovery,
		Roots: c.caFile(caFile, p.key("caFile")).text, NameClaim: nameClaim, Rules: rules,
	}
	if len(rules) == 0 && !c.r.hasErrorWithin(p) {
		c.r.fail(p.key("rules"), "must have at least one rule")
	}
	for i := range out.Rules {
		c.accessRule(&out.Rules[i], p.key("rules").item(i))
	}
	return out
}

// accessRule checks a rule.
func (c *compiler) accessRule(d *AccessRuleDocument, p *path) {
	selective := false
	for name, values := range d.Claims {
		if len(values) == 0 {
			c.r.fail(p.key("claims").key(name), "must list at least one value")
		}
		anything := slices.ContainsFunc(values, func(v string) bool { return strings.Trim(v, "*") == "" })
		selective = selective || !anything && !slices.Contains([]string{"iss", "aud", "azp", "email_verified"}, name)
	}
	if !selective && !c.r.hasErrorWithin(p) {
		c.r.fail(p.key("claims"), "would match everyone who can get a token from the issuer; "+
			"require a claim such as groups, email or sub")
	}
	if _, given := c.r.root.find(p.key("profiles")); given && len(d.Profiles) == 0 {
		c.r.fail(p.key("profiles"), "must name at least one profile; leave it out to allow all")
	}
	if len(d.AllowedAddresses) > 0 && len(d.Profiles) == 0 {
		c.r.fail(p.key("allowedAddresses"), "applies only to a rule that is limited to profiles; add profiles")
	}
	parseEach(c.r, d.AllowedAddresses, p.key("allowedAddresses"), ParseAddressGrant)
	for i, name := range d.Profiles {
		if !routing.IsProfileName(name) {
			c.r.fail(p.key("profiles").item(i), "%s must be the name of a profile, such as shop", quote(name))
		}
	}
}

// SameIssuer compares two issuers. Both spellings of a trailing slash have the same discovery document.
func SameIssuer(a, b string) bool { return strings.TrimSuffix(a, "/") == strings.TrimSuffix(b, "/") }

// ParseSecureURL parses a URL that credentials may be sent to.
func ParseSecureURL(text string) (*url.URL, error) {
	if validWebURL(text) {
		u, _ := url.Parse(text)
		address, _ := netip.ParseAddr(u.Hostname())
		if u.Scheme == "https" || address.IsLoopback() || u.Hostname() == "localhost" {
			return u, nil
		}
	}
	return nil, fmt.Errorf("%s must be an https URL, or an http URL on loopback", quoteURL(text))
}

// parseOrigin returns a URL as browsers write it in the Origin header.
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
