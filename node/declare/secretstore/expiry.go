package secretstore

import (
	"cmp"
	"slices"
	"time"

	"meridian/internal/catalogue"
	"meridian/internal/storage/secret"
	"meridian/node/base/problems"
)

// TokenProblems warns before the last admin token expires, after which nobody could
// administer the node over TCP, and explains how to regain access.
func (st *Store) TokenProblems(now time.Time, add problems.Add) {
	c := &st.opts.Admin
	admins := slices.DeleteFunc(st.liveTokens(), func(t secret.Token) bool { return t.Role != secret.Admin })
	for _, role := range c.ClientRoles {
		if secret.Role(role) == secret.Admin { // client certificates give access too
			return
		}
	}
	if len(admins) == 0 || slices.ContainsFunc(admins, func(t secret.Token) bool { return t.Expires.IsZero() }) {
		return
	}
	last := slices.MaxFunc(admins, func(a, b secret.Token) int { return a.Expires.Compare(b.Expires) })
	left, at := last.Expires.Sub(now), last.Expires.UTC().Format(time.RFC3339)
	socket := "unix://" + cmp.Or(c.Socket, "SOCKET (set admin.socket in the node file first)")
	switch {
	case left <= 0:
		add(catalogue.AdminTokenExpired, "token/"+string(last.Name), "the last admin token expired at %s, so the plan, secrets and tokens can no longer be changed over TCP. "+
			"To create a new one, run as root on this machine: meridian --server %s token create NAME --role admin", at, socket)
	case left < min(problems.ExpiresSoon, last.Expires.Sub(last.Created)/5):
		add(catalogue.AdminTokenExpires, "token/"+string(last.Name), "the last admin token expires at %s. Create another before then: meridian token create NAME --role admin. "+
			"After that, only root on this machine can create one, using --server %s", at, socket)
	}
}
