package apiproxy

import (
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/gateway/policy"
	"meridian/gateway/policy/jwt"
	"meridian/internal/catalogue"
)

// maxProviderProblems limits the problems about identity providers whose URLs a policy has
// computed from the request.
const maxProviderProblems = 10

// RefreshKeys applies the signing keys that other nodes have sent, and starts the fetches that
// are due.
func (s *Server) RefreshKeys() {
	if s.pipeline != nil {
		s.verifier.Refresh(s.keySender, time.Now())
	}
}

// issuerProblems reports the APIs whose identity provider publishes an unexpected issuer, or one
// for every tenant. Both may be intended, so they are only notes until a token is rejected.
func issuerProblems(conflicts []jwt.APIConflict) (out []api.Problem) {
	for _, c := range conflicts {
		if c.Issuer == "" {
			out = append(out, api.NewProblem(catalogue.JWTAnyTenant, "api/"+c.API,
				"API %s accepts tokens from every tenant of the issuer %.200q; in its <validate-jwt>, %s",
				c.API, c.Published, policy.TenantAdvice))
			continue
		}
		severity := catalogue.Info
		if c.Rejected {
			severity = catalogue.Critical
		}
		out = append(out, api.NewProblem(catalogue.JWTIssuerMismatch, "api/"+c.API,
			"API %s rejects tokens from %.200q, the issuer in its provider's discovery document, "+
				"because jwt.issuer is %q; set jwt.issuer to the iss claim of the tokens, "+
				"and jwt.jwksUrl to the URL of the keys",
			c.API, c.Published, c.Issuer).As(severity))
	}
	return out
}

// providerProblems reports the identity providers that contradict the policies, or whose signing
// keys cannot be fetched.
func (s *Server) providerProblems() []api.Problem {
	outages, omitted := reportedOutages(s.verifier.Outages(time.Now()))
	out := outageProblems(outages)
	if omitted > 0 {
		out[len(out)-1].Text += fmt.Sprintf(" (and %s whose URL is computed)", api.Counted(omitted, "more provider"))
	}
	return append(issuerProblems(s.verifier.Conflicts()), out...)
}

// reportedOutages keeps all providers of the plan. Of the others, it prefers those without keys.
func reportedOutages(all []jwt.Outage) (out []jwt.Outage, omitted int) {
	var withoutKeys, withKeys []jwt.Outage
	for _, o := range all {
		switch {
		case o.Planned:
			out = append(out, o)
		case o.HasKeys:
			withKeys = append(withKeys, o)
		default:
			withoutKeys = append(withoutKeys, o)
		}
	}
	computed := slices.Concat(withoutKeys, withKeys)
	omitted = max(0, len(computed)-maxProviderProblems)
	return append(out, computed[:len(computed)-omitted]...), omitted
}

func outageProblems(outages []jwt.Outage) (out []api.Problem) {
	for _, o := range outages {
		if o.Unsaved {
			out = append(out, api.NewProblem(catalogue.JWTKeysNotSaved, "provider/"+o.URL,
				"the signing keys from %s cannot be saved or shared: %v", o.URL, o.Err))
			continue
		}
		severity, effect := catalogue.Critical, "responds to that provider's tokens with 503"
		if o.HasKeys {
			severity, effect = catalogue.Warning, "continues to use the previous keys"
		}
		out = append(out, api.NewProblem(catalogue.JWTKeysUnavailable, "provider/"+o.URL,
			"the gateway cannot fetch signing keys from %s, so it %s: %v", o.URL, effect, o.Err).As(severity))
	}
	return out
}
