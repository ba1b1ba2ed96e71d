package access

import (
	"encoding/json"
	"slices"

	"meridian/admin/api"
	"meridian/configs"
)

// credential is the verified content of a session or an identity token. It contains no secret.
type credential struct {
	identity
	KeysURL string `json:"keysUrl,omitempty"` // set only for a workload, which has all its claims here
}

func (c credential) encode() string {
	text, _ := json.Marshal(c) // it has only strings
	return string(text)
}

// LocksOut reports whether a caller, given as in admin.Principal.Identity, is an unrestricted
// administrator under before, but not under next.
func LocksOut(caller string, before, next *configs.Service) (name string, locked bool) {
	var c credential
	locked = json.Unmarshal([]byte(caller), &c) == nil && c.administers(before) && !c.administers(next)
	return c.Name, locked
}

func (c credential) administers(plan *configs.Service) bool {
	isAdmin := func(provider *configs.IdentityProvider, who identity) bool {
		p := who.principal(provider, plan)
		return p.Role == api.Admin && p.Profiles == ""
	}
	if in := plan.Access.SignIn; c.KeysURL == "" {
		return in != nil && configs.SameIssuer(in.Issuer, c.Issuer) && isAdmin(&in.IdentityProvider, c.identity)
	}
	for _, w := range plan.Access.Workloads {
		trusted := configs.SameIssuer(w.Issuer, c.Issuer) && w.KeysURL == c.KeysURL
		who, err := identify(&w.IdentityProvider, "", c.Claims)
		if trusted && err == nil && slices.Contains(c.Claims["aud"], w.Audience) {
			return isAdmin(&w.IdentityProvider, who)
		}
	}
	return false
}
