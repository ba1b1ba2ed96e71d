package admin

import (
	"net/http"
	"os"
	"os/user"
	"strconv"

	"meridian/admin/api"
)

// identifyOnSocket applies a session, an identity token or a token that is limited to profiles, so that a
// caller keeps its name and its limits on a node. It ignores other tokens and invalid sessions, because the
// socket must work without them.
// A team's token that has expired or was deleted is ignored too, so its caller is an administrator here.
func (g *gate) identifyOnSocket(r *http.Request, c *caller) (Principal, error) {
	local, err := socketPrincipal(r, c)
	bearer, _ := bearerOf(r)
	if err != nil || bearer == "" {
		return local, err
	}
	identity := api.IsIdentity(bearer) && g.identities.Settings().Enabled
	switch p, err := g.principalOf(r.Context(), bearer); {
	case err == nil && (identity || p.Profiles != ""):
		return p, nil
	case identity && !api.IsSession(bearer):
		return Principal{}, err
	}
	return local, nil
}

// socketPrincipal accepts root and the process's own user. The socket's mode
// keeps others out; this check does it too, in case the mode was changed.
func socketPrincipal(r *http.Request, c *caller) (Principal, error) {
	if c.uid != 0 && c.uid != os.Geteuid() {
		return Principal{}, api.Errorf(api.Unauthorized,
			"user ID %d may not use the socket; only root and user ID %d may", c.uid, os.Geteuid())
	}
	uid := strconv.Itoa(c.uid)
	return Principal{Name: "socket:" + userName(r, uid), Subject: "uid " + uid, Role: api.Admin}, nil
}

// userName returns the user who ran sudo, or else the name of a user ID, or else that ID. The header is
// trusted because whoever can use the socket can also rewrite the node's data.
func userName(r *http.Request, uid string) string {
	name := r.Header.Get(api.SudoUserHeader)
	if name == "" {
		if u, err := user.LookupId(uid); err == nil {
			name = u.Username
		}
	}
	const maxBytes = 64
	if name == "" || len(name) > maxBytes || name != plainReason(name) {
		return uid
	}
	return name
}
