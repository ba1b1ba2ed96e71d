package jwt

import (
	"cmp"
	"errors"
	"slices"
)

// Expectation is what a policy assumes about the issuer that a planned provider publishes.
type Expectation struct {
	URL string // of the provider
	// Issuer is the only issuer that the policy accepts. If it is empty, the policy names no issuer
	// and no tenants, and assumes that the provider has a single tenant.
	Issuer string
}

// Conflict is an Expectation that the provider contradicts.
type Conflict struct {
	Expectation
	Published string // the issuer in the provider's discovery document
}

// APIConflict is a Conflict in the policies of one API.
type APIConflict struct {
	Conflict
	API      string
	Rejected bool // a token has been rejected because of it
}

// tokenIssuers says which issuers were in the correctly signed tokens of a provider that publishes
// an unexpected one.
type tokenIssuers struct{ expected, published bool }

// Expect sets what the policies of the plan assume, each with the names of the APIs that assume it.
func (v *Verifier) Expect(apis map[Expectation][]string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.expected = apis
}

// Conflicts compares the expectations with what the providers have published, so it needs no
// requests. A different issuer is no conflict if all tokens so far have had the expected one. The
// result is sorted by API.
func (v *Verifier) Conflicts() (out []APIConflict) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for e, apis := range v.expected {
		p := v.providers.Peek(e.URL)
		if p == nil || p.set == nil {
			continue
		}
		c := Conflict{e, p.set.issuer}
		harmless := p.seen[c].expected && !p.seen[c].published
		if e.Issuer == "" && isMultiTenant(c.Published) || e.rejects(c.Published) && !harmless {
			for _, api := range apis {
				out = append(out, APIConflict{c, api, p.seen[c].published})
			}
		}
	}
	slices.SortFunc(out, func(a, b APIConflict) int { return cmp.Or(cmp.Compare(a.API, b.API), cmp.Compare(a.URL, b.URL)) })
	return out
}

// rejects reports whether tokens with a published issuer are rejected because of e.Issuer.
func (e Expectation) rejects(published string) bool {
	if e.Issuer == "" || published == "" || isMultiTenant(published) {
		return false
	}
	return canonicalIssuer(published) != canonicalIssuer(e.Issuer) && !(&Rules{Issuers: []string{e.Issuer}}).lists(published)
}

// noteIssuer records the result of authenticating a token if its provider publishes an issuer that
// the rules reject.
func (v *Verifier) noteIssuer(r *Rules, sets []*keySet, err error) {
	if !r.OnlyIssuers || len(r.Issuers) != 1 || len(sets) != 1 || sets[0] == nil {
		return
	}
	c := Conflict{Expectation{r.Providers[0], r.Issuers[0]}, sets[0].issuer}
	if !c.rejects(c.Published) {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if p := v.providers.Peek(c.URL); p != nil {
		if p.seen == nil {
			p.seen = map[Conflict]tokenIssuers{}
		}
		seen := p.seen[c]
		p.seen[c] = tokenIssuers{seen.expected || err == nil, seen.published || errors.Is(err, errIssuerMismatch)}
	}
}
