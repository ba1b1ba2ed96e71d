package configs

import (
	"slices"
	"strings"
)

// ownerClaims returns the claims that tell customers apart, if an issuer gives anyone a token for any audience.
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
func (c *compiler) requireOwners(d *WorkloadDocument, p *path) {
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
			c.r.fail(p.key("rules").item(i).key("claims"), "would match the pipelines of strangers; require one of %s, "+
				"without * in the name of the owner", strings.Join(claims, ", "))
		}
	}
}
