package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"meridian/gateway/policy/jwt"
)

const (
	entraAuthority = "https://login.microsoftonline.com"
	// anyOrganization stands for all tenants except jwt.PersonalTenant.
	anyOrganization = "organizations"
)

// entraKind is <validate-azure-ad-token>, which validates tokens of Microsoft Entra ID.
// It accepts tokens of versions 1.0 and 2.0. The default authentication-endpoint is
// https://login.microsoftonline.com.
func entraKind() kind {
	return kind{
		name: "validate-azure-ad-token", in: in(inbound), content: elements,
		attributes: append([]attr{
			{name: "tenant-id", required: true, code: true, want: wantName},
			{name: "authentication-endpoint", want: wantName},
		}, tokenAttrs()...),
		compile: compileEntra,
	}
}

// entraCheck is the part of a tokenCheck that is specific to Entra ID.
type entraCheck struct {
	tenantID          *term
	authority         string
	fixed             *entraTenant // nil if tenantID is evaluated for each request
	clients, backends textList
}

type entraTenant struct {
	name      string
	providers []string // the discovery documents for tokens of versions 2.0 and 1.0
}

func compileEntra(c *compiler, e *element, t terms) runner {
	entra := &entraCheck{tenantID: t["tenant-id"], authority: strings.TrimSpace(t["authentication-endpoint"].constant())}
	o := &tokenCheck{t: t, entra: entra}
	if !c.only(e, "client-application-ids", "backend-application-ids", "audiences", "required-claims", "decryption-keys") || !o.compile(c, e) {
		return nil
	}
	if len(entra.clients.terms)+len(entra.backends.terms) == 0 {
		o.checkAudience(c, e)
	}
	var err error
	entra.fixed, err = entra.parseTenant(entra.tenantID.constant())
	if err != nil && entra.tenantID.checkable() && t["authentication-endpoint"].checkable() {
		c.refuse(e.src, e.at, "%v", err)
		return nil
	}
	tenant := entra.fixed
	if tenant == nil {
		tenant, _ = entra.parseTenant(anyOrganization) // all tenants have the same authority
	}
	if tenant != nil && !strings.HasPrefix(tenant.providers[0], entraAuthority+"/") {
		c.references = append(c.references, Reference{Kind: RefProviderURL, Name: tenant.providers[0], Scope: c.scope})
	}
	return o.run
}

// parseTenant parses a tenant's ID or domain name, or a URL that contains one.
func (o *entraCheck) parseTenant(text string) (*entraTenant, error) {
	name, authority := strings.TrimSpace(text), o.authority
	if u, err := jwt.ParseURL(name); err == nil {
		segment, _, _ := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
		name = cmp.Or(segment, u.Hostname())
		// An expression may depend on the request, which must not choose the source of keys.
		if segment != "" && o.tenantID.program == nil && u.Host != "sts.windows.net" {
			authority = cmp.Or(authority, u.Scheme+"://"+u.Host)
		}
	}
	name = strings.ToLower(name)
	if len(name) > 253 || strings.Trim(name, ".") == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" {
		return nil, &valueError{fmt.Sprintf("tenant-id %q must be a tenant's ID, domain name or URL, or organizations or common", clip(text))}
	}
	authority = strings.TrimSuffix(cmp.Or(authority, entraAuthority), "/")
	if !strings.Contains(authority, "://") {
		authority = "https://" + authority
	}
	if _, err := jwt.ParseURL(authority); err != nil || strings.ContainsAny(authority, "?#") {
		return nil, &valueError{fmt.Sprintf("authentication-endpoint %q must be a URL such as https://login.microsoftonline.us", clip(o.authority))}
	}
	v1 := name
	if name == anyOrganization {
		v1 = "common"
	}
	return &entraTenant{name, []string{DiscoveryURL(authority + "/" + name + "/v2.0"), DiscoveryURL(authority + "/" + v1)}}, nil
}

// DiscoveryURL returns the URL of an issuer's OpenID discovery document.
func DiscoveryURL(issuer string) string {
	return strings.TrimSuffix(issuer, "/") + "/.well-known/openid-configuration"
}

func (o *entraCheck) tenant(r *run) *entraTenant {
	if o.fixed != nil {
		return o.fixed
	}
	tenant, err := o.parseTenant(o.tenantID.text(r))
	must(err)
	return tenant
}

// check checks the tenant and the applications of a verified token.
// A backend application ID matches the audience with or without the prefix api://.
func (o *entraCheck) check(r *run, token *jwt.Token) *Failure {
	if slices.Contains(token.Claim("tid"), jwt.PersonalTenant) && o.tenant(r).name == anyOrganization {
		return verifierFailure(jwt.ErrIssuer)
	}
	isApplication := func(id, audience string) bool {
		return strings.EqualFold(strings.TrimPrefix(id, "api://"), strings.TrimPrefix(audience, "api://"))
	}
	if !o.backends.allows(r, token.Claim("aud"), isApplication) {
		return audienceFailure()
	}
	client := "azp"
	if len(token.Claim(client)) == 0 { // version 1.0
		client = "appid"
	}
	if !o.clients.allows(r, token.Claim(client), strings.EqualFold) {
		return claimFailure(client, token.Claim(client))
	}
	return nil
}
