package apiserver

import (
	"fmt"
	"time"

	"meridian/admin/api"
)

// maxProviderProblems limits the problems about identity providers, whose URLs a policy may
// compute from the request.
const maxProviderProblems = 10

// RefreshKeys applies the signing keys that other nodes have sent, and starts the fetches that
// are due.
func (s *Server) RefreshKeys() {
	if s.pipeline != nil {
		s.verifier.Refresh(s.keySender, time.Now())
	}
}

// providerProblems reports the identity providers whose signing keys cannot be fetched.
func (s *Server) providerProblems() (out []api.Problem) {
	outages := s.verifier.Outages(time.Now())
	for _, o := range outages[:min(len(outages), maxProviderProblems)] {
		if o.Unsaved {
			out = append(out, api.Problem{
				Severity: "warning", Code: "jwt_keys_not_saved", Subject: "provider/" + o.URL,
				Text: fmt.Sprintf("the signing keys from %s cannot be saved or shared: %v", o.URL, o.Err),
			})
			continue
		}
		severity, effect := "critical", "responds to that provider's tokens with 503"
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
