package policy

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

const headerSwitchName = "request-headers"

// NewHeaderSwitch returns a switch that replaces request headers, and removes those without values. It runs after
// inbound, so that it can neither satisfy nor break an access check. The names must be in canonical form.
func NewHeaderSwitch(headers http.Header) Switch {
	names := slices.Collect(maps.Keys(headers))
	run := func(_ context.Context, r *run) error {
		req := r.x.Request.HTTP
		deleteHeaders(req.Header, names)
		for name, values := range headers {
			if name == "Host" {
				req.Host = headers.Get(name) // if it is empty, the backend's own setting applies
			} else if values != nil {
				req.Header[name] = slices.Clip(values)
				r.x.KeySet.Header = r.x.KeySet.Header || strings.EqualFold(name, r.x.API.KeyNames.Header)
			}
		}
		return nil
	}
	return Switch{step: step{name: headerSwitchName, path: headerSwitchName, scope: ScopeAPI, run: run}, settings: fmt.Sprint(headers)}
}

// deleteHeaders deletes all spellings of some headers, because many backends read X_User as X-User.
func deleteHeaders(h http.Header, names []string) {
	hyphenated := func(name string) string { return strings.ReplaceAll(name, "_", "-") }
	maps.DeleteFunc(h, func(name string, _ []string) bool {
		return slices.ContainsFunc(names, func(listed string) bool { return strings.EqualFold(hyphenated(listed), hyphenated(name)) })
	})
}
