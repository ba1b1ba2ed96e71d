package policy

import (
	"context"
	"net/url"
	"slices"
	"strings"
)

// queryKind is <set-query-parameter>: it changes the request.
func queryKind() kind {
	return kind{
		name: "set-query-parameter", in: in(inbound, backend), content: anything,
		attributes: []attr{{name: "name", required: true, code: true, want: wantName}, actionAttr()},
		compile: func(c *compiler, e *element, t terms) runner {
			values, ok := c.values(e)
			if !ok {
				return nil
			}
			if len(values) == 0 && t["exists-action"].constant() != "delete" && (t["exists-action"] == nil || t["exists-action"].program == nil) {
				c.warn(e.src, e.at, "<set-query-parameter> without <value> has no effect; to remove the parameter, set exists-action=\"delete\"")
			}
			return func(_ context.Context, r *run) error {
				return r.setParameter(t["name"].name(r), t["exists-action"].choice(r, "override"), values)
			}
		},
	}
}

// setParameter changes a parameter of the query as exists-action demands. An overridden parameter
// keeps its position.
func (r *run) setParameter(name, action string, values []*term) error {
	q := parseQuery(r.x.Request.HTTP.URL.RawQuery)
	if action != "delete" && strings.EqualFold(name, r.x.API.KeyNames.Query) {
		r.x.KeySet.Query = true
	}
	at := len(q)
	switch {
	case action == "skip" && q.has(name):
		return r.did("query parameter " + name + " is already set")
	case action != "delete" && len(values) == 0:
		return r.did("query parameter " + name + " has no value")
	case action == "delete" || action == "override":
		isNamed := func(p pair) bool { return strings.EqualFold(p.name, name) }
		if first := slices.IndexFunc(q, isNamed); first >= 0 {
			q, at = slices.DeleteFunc(q, isNamed), first
		}
	}
	if action != "delete" {
		for i, v := range values {
			q = slices.Insert(q, at+i, pair{name: name, raw: url.QueryEscape(name) + "=" + url.QueryEscape(v.text(r))})
		}
	}
	now := *r.x.Request.HTTP.URL
	now.RawQuery = q.String()
	r.x.Request.HTTP.URL = &now
	return r.did(action + " query parameter " + name)
}

// query is a query string in its original order, each parameter in its original
// encoding.
type query []pair

type pair struct{ name, raw string }

func parseQuery(raw string) query {
	var q query
	for part := range strings.SplitSeq(raw, "&") {
		if part == "" {
			continue
		}
		name, _, _ := strings.Cut(part, "=")
		if plain, err := url.QueryUnescape(name); err == nil {
			name = plain
		}
		q = append(q, pair{name: name, raw: part})
	}
	return q
}

// has reports whether a parameter exists, ignoring case, as API Management
// does.
func (q query) has(name string) bool {
	return slices.ContainsFunc(q, func(p pair) bool { return strings.EqualFold(p.name, name) })
}

func (q query) String() string {
	parts := make([]string, len(q))
	for i, p := range q {
		parts[i] = p.raw
	}
	return strings.Join(parts, "&")
}

// setBaseQuery puts the query of a base URL before that of the request. It removes the query of the
// previous base URL, which may hold credentials for another server.
func (r *run) setBaseQuery(raw string) {
	if raw == "" && r.baseQuery == "" {
		return
	}
	now := *r.x.Request.HTTP.URL
	q := parseQuery(now.RawQuery)
	for _, p := range parseQuery(r.baseQuery) {
		if i := slices.Index(q, p); i >= 0 {
			q = slices.Delete(q, i, i+1)
		}
	}
	now.RawQuery = append(parseQuery(raw), q...).String()
	r.x.Request.HTTP.URL, r.baseQuery = &now, raw
}
