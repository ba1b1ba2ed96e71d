package policy

import (
	"slices"
	"strings"

	"meridian/gateway/policy/jwt"
)

// TenantAdvice says how a <validate-jwt> states which tenants of Entra ID it accepts.
const TenantAdvice = `list the tenants in <issuers>, ` +
	`or add <claim name="tid" match="any" /> to <required-claims> to accept any tenant`

// acceptsAnyTenant reports whether a multi-tenant discovery document admits all its tenants.
// A policy with <issuers> has chosen its tenants, and one that ignores the audience would
// accept the tokens of every application.
// A policy with neither therefore accepts no tenant. Like <validate-azure-ad-token>, this is tested only
// against a simulation of Entra ID.
func (o *tokenCheck) acceptsAnyTenant() bool {
	return o.entra != nil || len(o.issuers.terms) == 0 && (len(o.audiences.terms) > 0 || o.restrictsClaim("aud"))
}

// leavesTenantsOpen reports whether the policy would accept every tenant without saying so. The way
// to say so is a required claim.
func (o *tokenCheck) leavesTenantsOpen() bool {
	saysAny := func(c requiredClaim) bool { return c.name.constant() == "tid" && c.match.constant() == "any" }
	return o.entra == nil && o.acceptsAnyTenant() &&
		!o.restrictsClaim("tid") && !o.restrictsClaim("iss") && !slices.ContainsFunc(o.claims, saysAny)
}

// checkTenants reports a provider whose URL shows that it has many tenants. A gateway reports
// the other cases once it has fetched the discovery document.
func (o *tokenCheck) checkTenants(c *compiler) {
	for _, t := range o.providers.terms {
		if isMultiTenant(t.literal+t.code) && o.leavesTenantsOpen() {
			c.unsafe(t.src, t.at, "with this multi-tenant discovery document, <validate-jwt> "+
				"accepts tokens from every tenant; %s", TenantAdvice)
		}
	}
}

func isMultiTenant(url string) bool {
	url = strings.ToLower(url)
	return strings.Contains(url, "/common/") || strings.Contains(url, "/organizations/.well-known/") ||
		strings.Contains(url, "/organizations/v2.0/")
}

// checkAudience reports a check that accepts the tokens of every application without saying so.
func (o *tokenCheck) checkAudience(c *compiler, e *element) {
	namesApplication := func(claim requiredClaim) bool {
		name := claim.name.constant()
		return name == "aud" || slices.Contains([]string{"azp", "appid", "client_id"}, name) && len(claim.values.terms) > 0
	}
	if len(o.audiences.terms) == 0 && !slices.ContainsFunc(o.claims, namesApplication) {
		c.unsafe(e.src, e.at, `<%s> accepts tokens that were issued for any application; add <audiences>, `+
			`or add <claim name="aud" match="any" /> to <required-claims> to accept any audience`, e.name)
	}
}

// expectation returns what the policy assumes about the issuer of the provider at a URL.
func (o *tokenCheck) expectation(url string) (e jwt.Expectation, ok bool) {
	if o.isSwitch && len(o.issuers.literals) == 1 {
		return jwt.Expectation{URL: url, Issuer: o.issuers.literals[0]}, true
	}
	return jwt.Expectation{URL: url}, o.leavesTenantsOpen()
}
