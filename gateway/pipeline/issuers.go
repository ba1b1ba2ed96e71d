package pipeline

import "meridian/gateway/policy/jwt"

// IssuerExpectations returns what the policies assume about the issuers of identity providers, each
// with the names of the APIs that assume it.
func (c *Config) IssuerExpectations() map[jwt.Expectation][]string {
	out := map[jwt.Expectation][]string{}
	for route, r := range c.Requirements() {
		for _, e := range r.Issuers {
			if apis := out[e]; len(apis) == 0 || apis[len(apis)-1] != route.API.Name {
				out[e] = append(apis, route.API.Name)
			}
		}
	}
	return out
}
