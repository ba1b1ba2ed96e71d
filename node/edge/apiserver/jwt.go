package apiserver

import (
	"fmt"

	"meridian/admin/api"
)

// maxProviderProblems limits the problems about identity providers, whose URLs a policy may
// compute from the request.
const maxProviderProblems = 10

// providerProblems reports the identity providers whose signing keys cannot be fetched.
func (s *Server) providerProblems() (out []api.Problem) {
	outages := s.pipeline.ProviderOutages()
	for _, o := range outages[:min(len(outages), maxProviderProblems)] {
		severity, effect := "critical", "rejects that provider's tokens"
		if o.HasKeys {
			severity, effect = "warning", "continues to use the previous keys"
		}
		out = append(out, api.Problem{
			Severity: severity, Code: "jwt_keys_unavailable", Subject: "provider/" + o.URL,
			Text: fmt.Sprintf("the gateway cannot fetch signing keys from %s, so it %s: %v", o.URL, effect, o.Err),
		})
	}
	return out
}
