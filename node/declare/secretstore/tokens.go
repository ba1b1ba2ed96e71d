package secretstore

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/node/declare/plans/scope"
)

// ReloadTokens rebuilds the index that Authenticate uses from the replicated records.
func (st *Store) ReloadTokens() {
	st.tokensMu.Lock() // so that an older list cannot replace a newer one
	defer st.tokensMu.Unlock()
	tokens := secret.NewTokens(st.liveTokens())
	st.tokens.Store(&tokens)
}

// liveTokens lists the tokens that are not deleted.
func (st *Store) liveTokens() []secret.Token {
	var list []secret.Token
	for _, e := range st.table.Entries() {
		if t := e.Value.Token; t != nil && !t.Deleted {
			list = append(list, *t)
		}
	}
	return list
}

// Authenticate returns the principal that a token belongs to.
func (st *Store) Authenticate(_ context.Context, bearer string) (admin.Principal, error) {
	t, err := st.tokens.Load().Lookup(bearer, time.Now())
	if err != nil {
		return admin.Principal{}, api.Errorf(api.Unauthorized, "%v", err)
	}
	role, profiles := t.Permissions()
	return admin.Principal{
		Name: string(t.Name), Role: api.Role(role), Names: strings.Join(t.Names, " "), Profiles: strings.Join(profiles, " "),
		AllowedAddresses: strings.Join(t.AllowedAddresses(), " "), Expires: t.Expires.UTC(),
	}, nil
}

// AnyToken reports whether callers must present a token. They must also if the
// tokens on disk could not be read, because there may have been some, or if a token was
// discarded with its node.
func (st *Store) AnyToken() bool {
	return st.tokens.Load().Len() > 0 || st.table.Any.Discarded(tokenType) ||
		slices.ContainsFunc(st.opts.Problems.All(), func(p api.Problem) bool { return p.Subject == "state/"+SecretFile })
}

// Tokens lists the tokens by name.
func (st *Store) Tokens(context.Context) ([]api.Token, error) {
	var out []api.Token
	for _, t := range st.liveTokens() {
		role, profiles := t.Permissions()
		out = append(out, api.Token{
			Name: string(t.Name), Role: string(role), Profiles: profiles, Names: t.Names, Created: t.Created.UTC(), By: t.By, Expires: api.Instant(t.Expires),
			AllowedAddresses: t.AllowedAddresses(),
		})
	}
	slices.SortFunc(out, func(a, b api.Token) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// checkAdminRemains rejects a token change that would lock the caller out because no
// admin token remains. That applies to callers that use a token, and to those on
// loopback, which stops being trusted as soon as any token exists. gone is the token to
// delete, or empty if a non-admin token is being added.
func (st *Store) checkAdminRemains(gone secret.Name, t api.ChangeOptions) error {
	if t.By != "loopback" && !strings.HasPrefix(t.By, "token:") {
		return nil
	}
	left := slices.DeleteFunc(st.liveTokens(), func(k secret.Token) bool { return k.Name == gone })
	switch {
	case slices.ContainsFunc(left, func(k secret.Token) bool { return k.Role == secret.Admin && k.Live(time.Now()) }):
		return nil
	case gone == "":
		return api.Errorf(api.Conflict, "there is no admin token yet. Creating this token would turn on authentication, and nobody could change the plan, secrets or tokens. "+
			"Create an admin token first: meridian token create admin --role admin > admin.token")
	case len(left) == 0 && st.openOnLoopback():
		return nil
	}
	return api.Errorf(api.Conflict, "token %q is the last admin token; without it, nobody could change the plan, secrets or tokens. "+
		"Create another first (meridian token create NAME --role admin), or delete it through the node's Unix socket", gone)
}

// openOnLoopback reports whether every caller on this machine is an admin while
// there is no token.
func (st *Store) openOnLoopback() bool {
	c := &st.opts.Admin
	return !c.AuthRequired && c.ClientCAs == "" && st.adminOnLoopback.Load() && !st.table.Any.Discarded(tokenType)
}

// DeleteToken deletes a token on all nodes.
func (st *Store) DeleteToken(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error) {
	for _, e := range st.table.Of(TokenPrefix + name) {
		if old := e.Value.Token; old != nil && !old.Deleted {
			if err := st.checkAdminRemains(old.Name, t); err != nil {
				return api.Change{}, err
			}
			gone := *old
			o := st.origin(TokenPrefix+name, t)
			gone.Version, gone.By, gone.Author, gone.Deleted = o.Version, o.By, o.Author, true
			return st.commit(ctx, TokenPrefix+name, Sealed{Token: &gone}, t)
		}
	}
	return api.Change{}, api.Errorf(api.NotFound, "token %q does not exist; run meridian token list to see the names", name)
}

// AddToken creates a token and returns its value, which is not stored.
func (st *Store) AddToken(ctx context.Context, described api.Token, t api.ChangeOptions) (clear string, out api.Change, err error) {
	name, err := secret.ParseName(described.Name)
	if err != nil {
		return "", out, api.Errorf(api.Invalid, "%v", err)
	}
	if _, err := scope.ParseGrants(described.AllowedAddresses); err != nil {
		return "", out, api.Errorf(api.Invalid, "%v", err)
	}
	if _, err := dnswire.ParsePatterns(described.Names); err != nil {
		return "", out, api.Errorf(api.Invalid, "%v", err)
	}
	if slices.ContainsFunc(st.liveTokens(), func(old secret.Token) bool { return old.Name == name }) {
		return "", out, api.Errorf(api.Conflict, "token %q already exists; delete it first, or choose another name", described.Name)
	}
	if secret.Role(described.Role) != secret.Admin || len(described.Profiles) > 0 {
		if err := st.checkAdminRemains("", t); err != nil {
			return "", out, err
		}
	}
	o := st.origin(TokenPrefix+described.Name, t)
	token := secret.Token{Name: name, Role: secret.Role(described.Role), Names: described.Names, Version: o.Version, Created: o.At, By: o.By, Author: o.Author}
	if described.Expires != nil {
		token.Expires = described.Expires.UTC()
	}
	clear, token.Hash = secret.NewToken()
	if len(described.Profiles) > 0 {
		token.LimitTo(described.Profiles, described.AllowedAddresses)
	}
	out, err = st.commit(ctx, TokenPrefix+described.Name, Sealed{Token: &token}, t)
	if t.DryRun || err != nil {
		clear = ""
	}
	return clear, out, err
}
