package policy

import (
	"context"
	"errors"
	"strings"

	"meridian/gateway/policy/expr"
)

// ReasonIdentity is the context.LastError.Reason if no access token could be obtained.
const ReasonIdentity = "ManagedIdentityTokenFailure"

// simulatedToken stands for an access token in traces and offline runs.
const simulatedToken = "simulated-token"

// AccessTokens provides the tokens with which the gateway authenticates itself. An empty
// client ID selects the default identity. Errors contain no secrets.
type AccessTokens interface {
	// Check returns an error if the configuration does not allow such a token. It sends nothing.
	Check(clientID, resource string) error
	// Token returns a token that has not expired.
	Token(ctx context.Context, clientID, resource string) (string, error)
}

// managedIdentityKind is <authentication-managed-identity>.
// With ignore-error, a failure sets the output variable to null. The attribute authentication-provider is
// accepted, but does not affect the choice of the identity.
func managedIdentityKind() kind {
	return kind{
		name: "authentication-managed-identity", in: everywhere,
		attributes: []attr{
			{name: "resource", required: true, code: true, want: wantName},
			{name: "client-id", code: true},
			{name: "output-token-variable-name", want: wantName},
			{name: "ignore-error", want: wantBool},
			{name: "authentication-provider", want: wantChoice, choices: []string{"BuiltIn", "WorkloadIdentity"}}, // the node file decides
		},
		compile: compileManagedIdentity,
	}
}

func compileManagedIdentity(c *compiler, _ *element, t terms) runner {
	resource, client, variable := t["resource"], t["client-id"], t["output-token-variable-name"].constant()
	c.dependOnIdentity(client, resource)
	c.referToIdentity(client, resource)
	c.flow = outputFlow(t["output-token-variable-name"])
	return func(ctx context.Context, r *run) error {
		audience, clientID := strings.TrimSpace(resource.name(r)), strings.TrimSpace(client.text(r))
		token, err := r.accessToken(ctx, clientID, audience)
		if err != nil {
			if ctx.Err() != nil || !t["ignore-error"].isTrue(r, false) {
				return &Failure{Reason: ReasonIdentity, Message: "No access token could be obtained: " + err.Error() + "."}
			}
			if variable != "" {
				r.store(variable, expr.Null())
			}
			return r.did("error ignored: " + err.Error())
		}
		if variable != "" {
			r.store(variable, expr.Text(token))
		}
		if variable == "" || r.call != nil {
			h, _ := r.header(r.call != nil)
			h.Set("Authorization", "Bearer "+token)
		}
		if r.x.Trace != nil {
			r.hidden.add(token)
			r.note("access token for " + audience)
		}
		return nil
	}
}

// dependOnIdentity records as much of an identity as is known and not secret.
func (c *compiler) dependOnIdentity(client, resource *term) {
	d := Dependency{Kind: NeedsIdentity}
	if client == nil || client.program == nil && !client.hasSecret() {
		d.Name = strings.TrimSpace(client.constant())
		if !resource.hasSecret() {
			d.Resource = strings.TrimSpace(resource.constant())
		}
	}
	c.depend(resource, d)
}

func (r *run) accessToken(ctx context.Context, clientID, resource string) (token string, err error) {
	tokens := r.x.Services.AccessTokens
	switch {
	case r.x.Services.simulated:
		return simulatedToken, nil
	case tokens == nil:
		return "", errors.New("the gateway has no identities")
	case r.x.DryRun:
		return simulatedToken, tokens.Check(clientID, resource)
	}
	r.await(ctx, func(ctx context.Context) { token, err = tokens.Token(ctx, clientID, resource) })
	return token, err
}
