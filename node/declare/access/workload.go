package access

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"meridian/admin"
	"meridian/configs"
	"meridian/gateway/policy/jwt"
)

// maxTokenLifetime limits how long an identity token may still be valid, because it cannot be revoked.
const maxTokenLifetime = 24 * time.Hour

// authenticateWorkload tries each entry with the token's issuer. Kubernetes clusters often share one.
func (s *Service) authenticateWorkload(ctx context.Context, text string) (admin.Principal, error) {
	issuer, workloads := jwt.ClaimedIssuer(text), s.config().Workloads
	if issuer == "" {
		return admin.Principal{}, refuse("the identity token is malformed, or has no issuer")
	}
	refusal := refuse("the issuer %.200q of the identity token is not in access.workloads", issuer)
	var unmatched error // says more than the refusal of an entry with another audience
	for i := range workloads {
		w := &workloads[i]
		if !configs.SameIssuer(issuer, w.Issuer) {
			continue
		}
		t, err := s.verify(ctx, &w.IdentityProvider, w.Audience, text)
		if refusal = err; err != nil {
			continue
		}
		p, err := s.workloadPrincipal(w, t)
		if unmatched = err; err == nil {
			return p, nil
		}
	}
	return admin.Principal{}, cmp.Or(unmatched, refusal)
}

func (s *Service) workloadPrincipal(w *configs.Workload, t *jwt.Token) (admin.Principal, error) {
	if time.Until(t.Expires()) > maxTokenLifetime+clockSkew {
		return admin.Principal{}, refuse("the identity token is valid until %s, but must expire within 24 hours",
			t.Expires().UTC().Format(time.RFC3339))
	}
	who, err := identify(&w.IdentityProvider, "workload:"+w.Name+"/", t.Claims())
	if err != nil {
		return admin.Principal{}, err
	}
	p := who.principal(&w.IdentityProvider, s.opts.Service())
	who.Claims = t.Claims() // another plan's rules may use other claims
	p.Identity, p.Expires = credential{who, w.KeysURL}.encode(), t.Expires().UTC()
	for _, claim := range []string{"actor", "run_id", "user_login", "pipeline_id", "kubernetes.io.pod.name"} {
		if value := single(who.Claims.Lookup(claim)); value != "" {
			p.Run += fmt.Sprintf(" %s=%.100q", claim, value)
		}
	}
	return p, nil
}
