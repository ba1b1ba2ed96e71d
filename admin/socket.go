package admin

import (
	"errors"
	"net/http"
	"os"
	"os/user"
	"strconv"

	"meridian/admin/api"
)

// identifyOnSocket applies the caller's token, so that it keeps its name and its limits on a node. An invalid
// token is refused, because expiry must not make its holder an administrator. An invalid session is ignored,
// because the command line sends a saved one without being asked to.
func (g *gate) identifyOnSocket(r *http.Request, c *caller) (Principal, error) {
	local, err := socketPrincipal(r, c)
	if err != nil || r.Header.Get("Authorization") == "" {
		return local, err
	}
	bearer, err := bearerOf(r)
	if err != nil {
		return Principal{}, err
	}
	p, err := g.principalOf(r.Context(), bearer)
	if err != nil && api.IsSession(bearer) {
		return local, nil
	}
	if refused, ok := errors.AsType[*api.Error](err); ok {
		err = api.Errorf(refused.Kind, "%s; to use the socket as an administrator, send no token", refused.Detail)
	}
	return p, err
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
