package pipeline

import (
	"iter"
	"maps"
	"slices"

	"meridian/gateway/policy"
	"meridian/gateway/policy/expr"
	"meridian/gateway/policy/jwt"
)

// maxCombinations limits how many pairs of an API's operations and products are analyzed,
// because a plan can have millions. Each operation and each product is analyzed at least once.
const maxCombinations = 256

// Route is an operation, or an API without operations.
type Route struct {
	API       *API
	Operation Operation
}

// Requirements returns what a route needs in this location: first without a product, and then
// with each product that has policies. The Config must have been checked.
func (c *Config) Requirements() iter.Seq2[Route, policy.Requirements] { return c.requirements(false) }

// RequirementsWithoutSecrets is like Requirements, but leaves out whatever is computed from a secret.
func (c *Config) RequirementsWithoutSecrets() iter.Seq2[Route, policy.Requirements] {
	return c.requirements(true)
}

func (c *Config) requirements(noSecrets bool) iter.Seq2[Route, policy.Requirements] {
	return func(yield func(Route, policy.Requirements) bool) {
		t, err := newTable(c.APIs)
		if err != nil {
			return
		}
		for _, a := range t.apis {
			operations := a.config.Operations
			if len(operations) == 0 {
				operations = []Operation{{Program: a.program}}
			}
			for i, op := range operations {
				s := expr.Static{API: a.about, Operation: op.about(), Deployment: c.Deployment}
				s.Consumers, s.NoSecrets = a.keys != nil, noSecrets
				if !yield(Route{a.config, op}, op.Program.Requirements(s)) {
					return
				}
				if i*len(a.config.Products) > maxCombinations {
					continue
				}
				for _, p := range a.config.Products {
					if p.Policies != nil && !yield(Route{a.config, op}, op.Program.WithProduct(p.Policies).Requirements(s)) {
						return
					}
				}
			}
		}
	}
}

// KeyURLs returns the URLs of signing keys that do not depend on the request, sorted.
func (c *Config) KeyURLs() []string {
	urls := map[string]bool{}
	for _, r := range c.Requirements() {
		for _, url := range slices.Concat(r.Providers...) {
			if _, err := jwt.ParseURL(url); err == nil {
				urls[url] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(urls))
}
