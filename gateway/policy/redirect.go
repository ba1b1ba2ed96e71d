package policy

import (
	"context"
	"strings"
)

// NewRedirectSwitch returns a switch that redirects every request to a URL, followed by the path below the API's
// and the query.
func NewRedirectSwitch(to string, status int) Switch {
	run := func(_ context.Context, r *run) error {
		u, location := r.x.Request.HTTP.URL, to
		if path := u.EscapedPath(); path != "" {
			location = strings.TrimSuffix(to, "/") + "/" + strings.TrimPrefix(path, "/")
		}
		if u.RawQuery != "" {
			location += "?" + u.RawQuery
		}
		r.x.Response = NewResponse(&r.x.Context, status)
		r.x.Response.HTTP.Header.Set("Location", location)
		_ = r.did("redirected to " + to)
		return errReturned
	}
	return Switch{step: step{name: "redirect", path: "redirect", scope: ScopeAPI, run: run, flow: endFlow}}
}
