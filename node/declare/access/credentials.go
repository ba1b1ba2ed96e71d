package access

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
)

// refusalMemory ends the problem if the client was repaired at the provider, and nobody signs in at this node.
const refusalMemory = time.Hour

type clientKey struct {
	issuer string
	client configs.OAuthClient
}

// checkCredentials records what a step of a sign-in has shown about the client's credentials.
func (s *Service) checkCredentials(ctx context.Context, key clientKey, c *oauthClient) {
	refused := c.credentialsRefused(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if refused {
		s.refused[key] = time.Now()
	} else if c.accepted {
		delete(s.refused, key)
	}
}

// credentialsRefused confirms a refusal with a request that contains nothing from the visitor, because some
// providers also blame the client for a bad code, redirect URI or grant type.
func (c *oauthClient) credentialsRefused(ctx context.Context) bool {
	blamed, description := blamesClient(c.refusal)
	// Entra ID may check the code first, but has its own errors for a wrong and an expired secret.
	if code, _, _ := strings.Cut(description, ":"); !blamed || code == "AADSTS7000215" || code == "AADSTS7000222" {
		return blamed
	}
	own := c.Config
	own.RedirectURL = "http://localhost:18053/callback" // the default of meridian login
	if len(c.signIn.Dashboards) > 0 {
		own.RedirectURL = c.signIn.Dashboards[0] + "/login/callback"
	}
	_, err := own.Exchange(ctx, rand.Text(), oauth2.VerifierOption(oauth2.GenerateVerifier()))
	blamed, _ = blamesClient(err)
	return blamed
}

// blamesClient reports whether client authentication has failed (RFC 6749 §5.2). Keycloak and Auth0 use
// other error codes with status 401.
func blamesClient(err error) (blamed bool, description string) {
	r, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return false, ""
	}
	unauthorized := r.Response.StatusCode == http.StatusUnauthorized &&
		(r.ErrorCode == "unauthorized_client" || r.ErrorCode == "access_denied")
	return unauthorized || r.ErrorCode == "invalid_client", r.ErrorDescription
}

func (s *Service) clientProblems(now time.Time) (out []api.Problem) {
	c := s.config().SignIn
	if c == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, client := range slices.Compact([]configs.OAuthClient{c.Client, c.DeviceClient}) {
		if now.Sub(s.refused[clientKey{c.Issuer, client}]) < refusalMemory {
			out = append(out, api.NewProblem(catalogue.SignInClientRefused, "access",
				"nobody can sign in with the client %q, because %s refuses its credentials; "+
					"check clientId and secret in access.signIn", client.ID, c.Issuer))
		}
	}
	return out
}
