package admin

import (
	"context"
	"net/http"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/internal/text/duration"
	"meridian/routing"
)

// maxSecret is the maximum size of a secret in bytes. The encrypted secret must fit in
// a record.
const maxSecret = 32 << 10

// NamePath names a secret, a token or a subscription.
type NamePath struct {
	Name string `path:"name" minLength:"1" maxLength:"64" pattern:"^[A-Za-z0-9][A-Za-z0-9._-]*$"`
}

// namedInput is the input of an operation that changes a secret or a subscription.
type namedInput[B any] struct {
	MutationParams
	NamePath
	Body B
}

type deleteInput struct {
	MutationParams
	ReasonInput
	NamePath
}

func (r *routes) addSecrets() {
	secrets := r.sources.Secrets
	add(r, spec{
		method: http.MethodGet, path: "/v1/secrets", id: "listSecrets", summary: "List secrets without their values", role: api.Admin,
		limited: filtered,
	}, func(ctx context.Context, _ *struct{}) (api.Secrets, error) {
		all, err := secrets.Secrets(ctx)
		return api.Secrets{Secrets: owned(ctx, r, all, func(v *api.Secret) string { return "secret/" + v.Name })}, err
	})
	order(r, spec{
		method: http.MethodPut, path: "/v1/secrets/{name}", id: "setSecret", summary: "Set a secret", role: api.Admin,
		limited: ownerOf("secret/{name}"),
	}, func(in *namedInput[api.SecretValue]) ordered[api.Change] {
		return ordered[api.Change]{"secret/" + in.Name, in.Body.Reason, nil, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			if n := len(in.Body.Value); n < 1 || n > maxSecret {
				return api.Change{}, api.Errorf(api.Invalid, "the value has %d bytes, but must have between 1 and %d", n, maxSecret)
			}
			return secrets.SetSecret(ctx, in.Name, in.Body.Value, t)
		}}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/secrets/{name}/rotate", id: "rotateSecret", summary: "Replace a secret with a random value", role: api.Admin,
		limited: ownerOf("secret/{name}"),
		detail:  "The value is returned only in this response.",
	}, func(in *namedInput[*api.Reason]) ordered[api.Change] {
		do := withArgs(secrets.SetSecret, in.Name, nil)
		return ordered[api.Change]{"secret/" + in.Name, orNone(in.Body).Reason, nil, do}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/secrets/{name}/rollback", id: "rollBackSecret", role: api.Admin,
		summary: "Restore the previous value of a secret", limited: ownerOf("secret/{name}"),
	}, func(in *namedInput[*api.Reason]) ordered[api.Change] {
		do := withArg(secrets.RollbackSecret, in.Name)
		return ordered[api.Change]{"secret/" + in.Name, orNone(in.Body).Reason, nil, do}
	})
	order(r, spec{
		method: http.MethodDelete, path: "/v1/secrets/{name}", id: "deleteSecret", summary: "Delete a secret", role: api.Admin,
		limited: ownerOf("secret/{name}"),
		detail:  "Fails with 409 if the plan refers to the secret.",
	}, func(in *deleteInput) ordered[api.Change] {
		return ordered[api.Change]{"secret/" + in.Name, in.Reason, in.Bypass, withArg(secrets.DeleteSecret, in.Name)}
	})
}

func (r *routes) addTokens() {
	tokens := r.sources.Tokens
	add(r, spec{
		method: http.MethodGet, path: "/v1/tokens", id: "listTokens", summary: "List bearer tokens", role: api.Admin,
	}, func(ctx context.Context, _ *struct{}) (api.Tokens, error) {
		all, err := tokens.Tokens(ctx)
		return api.Tokens{Tokens: all}, err
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/tokens", id: "addToken", summary: "Create a bearer token", role: api.Admin, unkept: true,
		detail: "The token is returned only in this response. A retry with the same Idempotency-Key does not return it again.",
	}, func(in *orderOf[api.TokenOrder]) ordered[api.NewToken] {
		return ordered[api.NewToken]{"token/" + in.Body.Name, in.Body.Reason, nil, withArg(r.addToken, in.Body)}
	})
	order(r, spec{
		method: http.MethodDelete, path: "/v1/tokens/{name}", id: "deleteToken", summary: "Delete a bearer token", role: api.Admin,
	}, func(in *deleteInput) ordered[api.Change] {
		return ordered[api.Change]{"token/" + in.Name, in.Reason, in.Bypass, withArg(tokens.DeleteToken, in.Name)}
	})
}

func (r *routes) addToken(ctx context.Context, o api.TokenOrder, t api.ChangeOptions) (api.NewToken, error) {
	life, err := parseLease(o.For)
	if err != nil {
		return api.NewToken{}, err
	}
	if len(o.Names) > 0 && api.Role(o.Role) != api.RecordWriter {
		return api.NewToken{}, api.Errorf(api.Invalid, "names %q cannot be used with the role %s, only with the role %s", o.Names, o.Role, api.RecordWriter)
	}
	if len(o.Names) == 0 && api.Role(o.Role) == api.RecordWriter {
		o.Names = []string{"_acme-challenge.*"}
	}
	if len(o.AllowedAddresses) > 0 && len(o.Profiles) == 0 {
		return api.NewToken{}, api.Errorf(api.Invalid, "allowed addresses apply only to a token that is limited to profiles; add --profile")
	}
	role, err := api.ParseRole(o.Role)
	if err != nil {
		return api.NewToken{}, api.Errorf(api.Invalid, "%v", err)
	}
	out := api.NewToken{Token: api.Token{Name: o.Name, Role: string(role), Names: o.Names, AllowedAddresses: o.AllowedAddresses, Created: time.Now().UTC(), By: t.By}}
	if out.Token.Profiles, err = r.tokenProfiles(o); err != nil {
		return api.NewToken{}, err
	}
	if life > 0 {
		out.Token.Expires = new(out.Token.Created.Add(life))
	}
	if err := checkLifetime(ctx, out.Token.Expires); err != nil {
		return api.NewToken{}, err
	}
	out.Clear, out.Change, err = r.sources.Tokens.AddToken(ctx, out.Token, t)
	return out, err
}

// checkLifetime refuses to create a token that would outlive the caller's credential. expires is nil
// for a permanent token.
func checkLifetime(ctx context.Context, expires *time.Time) error {
	limit := PrincipalOf(ctx).Expires
	if limit.IsZero() || expires != nil && !expires.After(limit) {
		return nil
	}
	left := max(time.Until(limit), 0).Truncate(time.Second)
	if left > time.Minute {
		left = left.Truncate(time.Minute)
	}
	return refuseOutliving(ctx, "create a token that outlives it; use --for "+duration.Short(left)+
		" or less. To create a permanent token, "+api.UsePermanentCredential)
}

// refuseOutliving refuses an action because the caller's credential expires.
func refuseOutliving(ctx context.Context, action string) error {
	v := visitOf(ctx)
	v.refused = api.NotPermitted
	return api.Errorf(api.NotPermitted, "the credential of %s expires at %s, so it cannot %s",
		v.principal.Name, v.principal.Expires.Format(time.RFC3339), action)
}

// tokenProfiles returns the profiles of a new token in canonical form. They need not exist yet.
func (r *routes) tokenProfiles(o api.TokenOrder) (names []string, err error) {
	for _, name := range o.Profiles {
		switch {
		case api.Role(o.Role) == api.RecordWriter:
			return nil, api.Errorf(api.Invalid, "profiles cannot be used with the role %s; use names instead", o.Role)
		case !routing.IsProfileName(name):
			return nil, api.Errorf(api.Invalid, "profile %.80q: must be the name of a profile, such as shop", name)
		}
		names = append(names, r.sources.Owners.ProfileName(name))
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
