package policy

import (
	"net/url"

	"meridian/gateway/policy/expr"
	"meridian/gateway/policy/jwt"
)

// Requirements are the things that a Program needs to serve requests, as far as they are
// known without a request.
type Requirements struct {
	Destinations
	BaseURLs     []*url.URL
	AuthURLs     []*url.URL // of forward authentication
	Providers    [][]string // the key URLs of each identity provider
	Issuers      []jwt.Expectation
	Dependencies []Dependency
}

// Requirements follows every path through the policies, as described at Destinations.
func (p *Program) Requirements(s expr.Static) Requirements {
	if p.Plain() {
		return Requirements{Default: true}
	}
	a := &analysis{p: p, static: s}
	state := a.steps(p.switches, &flowState{to: Destinations{Default: true}, variables: map[string]*expr.Value{}})
	for a.section = inbound; a.section <= backend; a.section++ {
		state = a.part(len(p.levels)-1, state)
	}
	return a.found
}

func (a *analysis) addBaseURL(t *term, s *flowState) {
	if v := a.value(t, s); v != nil {
		if u, why := parseTarget(v.String()); why == "" {
			a.found.BaseURLs = append(a.found.BaseURLs, u)
		}
	}
}

func (o *tokenCheck) flow(a *analysis, s *flowState) *flowState {
	for _, t := range o.providers.terms {
		if v := a.value(t, s); v != nil {
			a.found.Providers = append(a.found.Providers, []string{v.String()})
			if e, ok := o.expectation(v.String()); ok {
				a.found.Issuers = append(a.found.Issuers, e)
			}
		}
	}
	if o.entra != nil {
		if v := a.value(o.entra.tenantID, s); v != nil {
			if tenant, err := o.entra.parseTenant(v.String()); err == nil {
				a.found.Providers = append(a.found.Providers, tenant.providers)
			}
		}
	}
	if name := o.t["output-token-variable-name"].constant(); name != "" {
		s.variables[name] = nil
	}
	return s
}
