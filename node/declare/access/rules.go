package access

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway/policy/jwt"
	"meridian/internal/text/printable"
	"meridian/node/declare/plans/scope"
)

// identity is a person or a workload.
type identity struct {
	Name    string `json:"name"` // as in admin.Principal
	Issuer  string `json:"issuer"`
	Subject string `json:"subject"`
	// Claims has only the values that a rule accepted, because a person can be in thousands of groups.
	Claims jwt.Claims `json:"claims"`

	warning string // see api.Login; not stored
}

// identify returns the identity that verified claims describe, if a rule matches it.
func identify(c *configs.IdentityProvider, prefix string, claims jwt.Claims) (identity, error) {
	who := identity{Issuer: c.Issuer, Subject: single(claims["sub"]), Claims: jwt.Claims{}}
	name := single(claims.Lookup(c.NameClaim))
	switch {
	case name == "":
		return who, refuse("the provider has sent no %s claim to name the caller; check scopes and nameClaim", c.NameClaim)
	case c.NameClaim == "email" && !hasVerifiedEmail(claims):
		return who, refuse("the provider has not verified the email address %.200q. If it never sends email_verified, "+
			"set nameClaim to another claim, such as preferred_username", name)
	}
	who.Name = callerName(prefix + name)
	for claim, patterns := range acceptedValues(c.Rules) {
		for _, value := range claims.Lookup(claim) {
			if accepts(claim, patterns, value) && (claim != "email" || hasVerifiedEmail(claims)) {
				who.Claims[claim] = append(who.Claims[claim], value)
			}
		}
	}
	if !slices.ContainsFunc(c.Rules, who.matches) {
		return who, refuse("no access rule matches %s: %s", who.Name, describeClaims(c.Rules, claims))
	}
	return who, nil
}

// acceptedValues returns the patterns of all rules, by claim.
func acceptedValues(rules []configs.AccessRuleDocument) map[string][]string {
	out := map[string][]string{}
	for _, rule := range rules {
		for claim, patterns := range rule.Claims {
			out[claim] = append(out[claim], patterns...)
		}
	}
	return out
}

// hasVerifiedEmail also accepts xms_edov, which Entra ID can send instead of email_verified.
func hasVerifiedEmail(claims jwt.Claims) bool {
	if verified := claims["email_verified"]; verified != nil {
		return single(verified) == "true"
	}
	return single(claims["xms_edov"]) == "true"
}

// describeClaims shows callers their own values of the claims that the rules use.
func describeClaims(rules []configs.AccessRuleDocument, claims jwt.Claims) string {
	var parts []string
	for _, claim := range slices.Sorted(maps.Keys(acceptedValues(rules))) {
		switch values := claims.Lookup(claim); {
		case claim == "groups" && values == nil && (claims.Lookup("_claim_names.groups") != nil || claims["hasgroups"] != nil):
			parts = append(parts, "the provider has left out the groups because there are too many "+
				"(use app roles, or send only the groups that are assigned to the application)")
		case values == nil:
			parts = append(parts, "the provider has sent no "+claim+" claim")
		case claim == "email" && !hasVerifiedEmail(claims):
			parts = append(parts, "the email address is not verified (by email_verified, or xms_edov in Entra ID)")
		default:
			parts = append(parts, fmt.Sprintf("%s is %.300q", claim, strings.Join(values, ", ")))
		}
	}
	return strings.Join(parts, "; ")
}

func (who identity) matches(rule configs.AccessRuleDocument) bool {
	for claim, patterns := range rule.Claims {
		if !slices.ContainsFunc(who.Claims[claim], func(value string) bool { return accepts(claim, patterns, value) }) {
			return false
		}
	}
	return len(rule.Claims) > 0
}

// skippedRules returns a warning if a rule before the first matching one uses a claim that is missing.
// Entra ID omits the groups of anyone who is in more than 200. App roles avoid that, and so does sending only
// the groups that are assigned to the application.
func (who identity) skippedRules(rules []configs.AccessRuleDocument, claims jwt.Claims) string {
	earlier := rules[:max(slices.IndexFunc(rules, who.matches), 0)]
	if !lacksClaims(claims, acceptedValues(earlier)) {
		return ""
	}
	return "some access rules could not be evaluated, so the role may be too low: " + describeClaims(earlier, claims)
}

// lacksClaims reports whether one of the needed claims is missing, or is an unverified email address.
func lacksClaims(claims jwt.Claims, needed map[string][]string) bool {
	for name := range needed {
		if claims.Lookup(name) == nil || name == "email" && !hasVerifiedEmail(claims) {
			return true
		}
	}
	return false
}

func accepts(claim string, patterns []string, value string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		if claim == "email" {
			return wildcardMatch(lowerASCII(pattern), lowerASCII(value))
		}
		return wildcardMatch(pattern, value)
	})
}

// lowerASCII leaves other letters alone, because Unicode maps some of them to ASCII ones.
func lowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return r
		}
		return unicode.ToLower(r)
	}, text)
}

// wildcardMatch reports whether all of value matches a pattern in which * stands for any text.
func wildcardMatch(pattern, value string) bool {
	if !strings.Contains(pattern, "*") {
		return pattern == value
	}
	parts := strings.Split(pattern, "*")
	rest, found := strings.CutPrefix(value, parts[0])
	for i := 1; found && i < len(parts)-1; i++ {
		_, rest, found = strings.Cut(rest, parts[i])
	}
	return found && strings.HasSuffix(rest, parts[len(parts)-1])
}

// principal applies the rules. The result has no role if none matches.
// The first matching rule sets the role. Later matching rules with that role add their profiles and allowed
// addresses. If any of these rules has no profiles, the caller gets the role without restrictions.
func (who identity) principal(c *configs.IdentityProvider, plan *configs.Service) admin.Principal {
	out := admin.Principal{Name: who.Name, Subject: who.Issuer + " " + who.Subject}
	var profiles, addresses []string
	for _, rule := range c.Rules {
		if out.Role != "" && out.Role != api.Role(rule.Role) || !who.matches(rule) {
			continue
		}
		if out.Role = api.Role(rule.Role); len(rule.Profiles) == 0 {
			return out
		}
		for _, name := range rule.Profiles {
			profiles = append(profiles, scope.ProfileName(plan, name))
		}
		addresses = append(addresses, rule.AllowedAddresses...)
	}
	if out.Profiles, out.AllowedAddresses = joinSet(profiles), joinSet(addresses); out.Profiles == "" {
		out.Role = "" // a caller without profiles would be unrestricted
	}
	return out
}

func joinSet(values []string) string {
	slices.Sort(values)
	return strings.Join(slices.Compact(values), " ")
}

// single returns the only value of a claim, or "".
func single(values []string) string {
	if len(values) != 1 {
		return ""
	}
	return values[0]
}

// callerName returns a name that nodes accept in an override. If it has to be changed, a hash keeps it unique.
func callerName(name string) string {
	const maxBytes, hashBytes = 100, 6
	plain := strings.Map(func(r rune) rune {
		if printable.Rune(r) {
			return r
		}
		return '_'
	}, name)
	if plain == name && len(name) <= maxBytes {
		return name
	}
	start := strings.ToValidUTF8(plain[:min(len(plain), maxBytes-2*hashBytes-1)], "")
	return fmt.Sprintf("%s~%.*x", start, hashBytes, sha256.Sum256([]byte(name)))
}
