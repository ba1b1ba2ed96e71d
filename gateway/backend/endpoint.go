package backend

import (
	"net/http"
	"net/url"
	"strings"

	"meridian/gateway/wire/urlpath"
)

// endpoint represents a backend in one Set. It holds the backend's settings and points
// to the state that it shares with other Sets.
type endpoint struct {
	name        string // empty for a URL that matches no configured backend
	region      string
	version     string
	host        string // default value of the Host header
	keepsHost   bool   // Call.ClientHost replaces host
	scheme      string
	path        string // without a trailing slash
	escapedPath string // path in its escaped form
	query       string
	url         string // for display, without user info and query
	authHeader  http.Header
	authQuery   url.Values // query parameters from Credentials
	circuit     *circuit
	origin      *origin
	counts      *counters
	pins        *pinTable // shared by all endpoints
	probes      *probeState

	location *location

	owner *Backends // nil for a URL that matches no configured backend

	config                *Backend
	originKey, circuitKey string // in sharedState
}

// setURL sets the fields of e that derive from the backend's URL.
func (e *endpoint) setURL(u *url.URL) {
	u = new(*u) // the configuration is shared
	urlpath.Preserve(u)
	e.scheme, e.host = u.Scheme, u.Host
	e.path = strings.TrimSuffix(u.Path, "/")
	e.escapedPath = strings.TrimSuffix(u.EscapedPath(), "/")
	e.query = u.RawQuery
	e.url = u.Scheme + "://" + u.Host + u.EscapedPath()
}

// joinURL combines the backend's URL with the request URL u and writes the result to
// out.
func (e *endpoint) joinURL(out, u *url.URL) {
	out.Scheme, out.Host = e.scheme, e.host
	out.Path = joinPath(e.path, u.Path)
	if u.RawPath != "" || e.escapedPath != e.path {
		out.RawPath = joinPath(e.escapedPath, u.EscapedPath())
	}
	out.RawQuery, out.ForceQuery = e.mergeQuery(u.RawQuery), u.ForceQuery
	if out.Path == "" {
		out.Path = "/"
	}
}

// joinPath joins prefix and rest with exactly one slash between them.
func joinPath(prefix, rest string) string {
	switch {
	case prefix == "":
		return rest
	case rest == "", rest[0] == '/':
		return prefix + rest
	}
	return prefix + "/" + rest
}

// mergeQuery returns the query parameters of the backend's URL, the request and the
// credentials, in that order. Credentials replace request parameters of the same name.
func (e *endpoint) mergeQuery(raw string) string {
	if len(e.authQuery) > 0 {
		raw = removeParams(raw, e.authQuery)
	}
	out := e.query
	for _, part := range []string{raw, e.authQuery.Encode()} {
		if out != "" && part != "" {
			out += "&"
		}
		out += part
	}
	return out
}

// removeParams returns the query string raw without the parameters in drop. The other
// parameters keep their order and encoding.
func removeParams(raw string, drop url.Values) string {
	var kept []string
	for pair := range strings.SplitSeq(raw, "&") {
		key, _, _ := strings.Cut(pair, "=")
		name, err := url.QueryUnescape(key)
		if _, dropped := drop[name]; pair != "" && (err != nil || !dropped) {
			kept = append(kept, pair)
		}
	}
	return strings.Join(kept, "&")
}
