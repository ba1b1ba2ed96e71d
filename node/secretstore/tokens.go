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
	"meridian/node/replica"
)

func (st *Store) ReadTokens() {
	st.tokensMu.Lock() // else an older list could replace a newer one
	defer st.tokensMu.Unlock()
	tokens := secret.NewTokens(st.liveTokens())
	st.tokens.Store(&tokens)
}

// liveTokens lists the tokens that are not deleted.
func (st *Store) liveTokens() []secret.Token {
	var list []secret.Token
	for _, e := range st.members.Replicas.Secrets.Entries() {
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
	return admin.Principal{Name: string(t.Name), Role: api.Role(t.Role), Names: strings.Join(t.Names, " ")}, nil
}

// AnyToken reports whether callers must present a token. They must also if the
// tokens on disk could not be read, because there may have been some.
func (st *Store) AnyToken() bool {
	return st.tokens.Load().Len() > 0 || slices.ContainsFunc(st.Problems.All(), func(p api.Problem) bool { return p.Subject == "state/"+replica.SecretBlob })
}

// Tokens lists the tokens by name.
func (st *Store) Tokens(context.Context) ([]api.Token, error) {
	var out []api.Token
	for _, t := range st.liveTokens() {
		out = append(out, api.Token{
			Name: string(t.Name), Role: string(t.Role), Names: t.Names, Created: t.Created.UTC(), By: t.By, Expires: api.Instant(t.Expires),
		})
	}
	slices.SortFunc(out, func(a, b api.Token) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// administered refuses a change of tokens that would leave no admin token, if
// the caller could not make one afterwards either: it came over loopback, which
// is closed as soon as there is any token, or with a token. gone is the token
// to be deleted; empty: one is added.
func (st *Store) administered(gone secret.Name, t api.Terms) error {
	if t.By != "loopback" && !strings.HasPrefix(t.By, "token:") {
		return nil
	}
	left := slices.DeleteFunc(st.liveTokens(), func(k secret.Token) bool { return k.Name == gone })
	switch {
	case slices.ContainsFunc(left, func(k secret.Token) bool { return k.Role == secret.Admin && k.Live(time.Now()) }):
		return nil
	case gone == "":
		return api.Errorf(api.Conflict, "no token is an admin's yet, and with this one nobody could change plan, secrets or tokens any more: "+
			"make one first: meridian token create admin --role admin > admin.token")
	case len(left) == 0 && st.openOnLoopback():
		return nil
	}
	return api.Errorf(api.Conflict, "token %q is the last one of an admin, and without it nobody could change plan, secrets or tokens any more: "+
		"make another first: meridian token create NAME --role admin, or delete it over the socket of the node", gone)
}

// openOnLoopback reports whether every caller on this machine is an admin while
// there is no token.
func (st *Store) openOnLoopback() bool {
	c := &st.Config.Admin
	return !c.AuthRequired && c.ClientCAs == "" && st.loopback()
}

// DeleteToken deletes a token at all nodes.
func (st *Store) DeleteToken(ctx context.Context, name string, t api.Terms) (api.Change, error) {
	for _, e := range st.members.Replicas.Secrets.Of(replica.TokenPrefix + name) {
		if old := e.Value.Token; old != nil && !old.Deleted {
			if err := st.administered(old.Name, t); err != nil {
				return api.Change{}, err
			}
			gone := *old
			o := st.origin(replica.TokenPrefix+name, t)
			gone.Version, gone.By, gone.Author, gone.Deleted = o.Version, o.By, o.Author, true
			return st.keepSecret(ctx, replica.TokenPrefix+name, replica.Sealed{Token: &gone}, t)
		}
	}
	return api.Change{}, api.Errorf(api.NotFound, "token %q: there is none of that name", name)
}

// AddToken makes a token.
func (st *Store) AddToken(ctx context.Context, described api.Token, t api.Terms) (clear string, out api.Change, err error) {
	name, err := secret.ParseName(described.Name)
	if err != nil {
		return "", out, api.Errorf(api.Invalid, "%v", err)
	}
	if _, err := dnswire.ParsePatterns(described.Names); err != nil {
		return "", out, api.Errorf(api.Invalid, "%v", err)
	}
	for _, e := range st.members.Replicas.Secrets.Of(replica.TokenPrefix + described.Name) {
		if old := e.Value.Token; old != nil && !old.Deleted {
			return "", out, api.Errorf(api.Conflict, "token %q: there is one of that name: delete it first, or take another", described.Name)
		}
	}
	if secret.Role(described.Role) != secret.Admin {
		if err := st.administered("", t); err != nil {
			return "", out, err
		}
	}
	o := st.origin(replica.TokenPrefix+described.Name, t)
	token := secret.Token{Name: name, Role: secret.Role(described.Role), Names: described.Names, Version: o.Version, Created: o.At, By: o.By, Author: o.Author}
	if described.Expires != nil {
		token.Expires = described.Expires.UTC()
	}
	clear, token.Hash = secret.NewToken()
	out, err = st.keepSecret(ctx, replica.TokenPrefix+described.Name, replica.Sealed{Token: &token}, t)
	if t.DryRun || err != nil {
		clear = ""
	}
	return clear, out, err
}
