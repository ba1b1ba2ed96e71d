package policy

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"meridian/gateway/wire/urlpath"
)

// rewriteKind is <rewrite-uri template="/v2/{a}?b={c}" />: it sets the path and
// query that are sent to the backend.
func rewriteKind() kind {
	return kind{
		name: "rewrite-uri", in: in(inbound),
		attributes: []attr{
			{name: "template", required: true, code: true},
			{name: "copy-unmatched-params", code: true, want: wantBool},
		},
		compile: compileRewrite,
	}
}

func compileRewrite(c *compiler, e *element, t terms) runner {
	pattern, copied := t["template"], t["copy-unmatched-params"]
	if text := pattern.constant(); text != "" {
		plain, _ := expand(text, func(string, bool) (string, bool) { return "x", true })
		if _, err := url.Parse(rooted(plain)); err != nil {
			c.refuse(pattern.src, pattern.at, "template %q must be a path with an optional query", text)
			return nil
		}
	}
	return func(_ context.Context, r *run) error {
		template := pattern.text(r)
		text, missing := expand(template, func(name string, query bool) (string, bool) {
			name = strings.TrimPrefix(name, "*")
			value, ok := r.x.Request.Matched[name]
			if query {
				return url.QueryEscape(value), ok
			}
			return r.escapeParameter(name, value), ok
		})
		if missing != "" && pattern.program == nil {
			return &valueError{fmt.Sprintf("template %q: the operation has no parameter %q", template, missing)}
		}
		u, err := urlpath.Parse(rooted(text))
		if err != nil {
			return &valueError{fmt.Sprintf("template evaluates to %q, which is not a valid path", text)}
		}
		q := parseQuery(u.RawQuery)
		r.x.KeySet.Query = r.x.KeySet.Query || q.has(r.x.API.KeyNames.Query)
		if copied.isTrue(r, true) {
			q = r.unmatched(q)
		}
		now := *r.x.Request.HTTP.URL
		now.Path, now.RawPath, now.RawQuery = u.Path, u.RawPath, q.String()
		r.x.Request.HTTP.URL = &now
		return r.did("path and query " + now.RequestURI())
	}
}

// escapeParameter encodes a template parameter for use in a path. A slash that the client
// escaped in its path stays escaped, and all others separate segments.
func (r *run) escapeParameter(name, value string) string {
	template, _, _ := strings.Cut(r.x.Operation.URLTemplate, "?")
	if strings.Contains(template, "{"+name+"}") { // it matches within one segment
		return url.PathEscape(value)
	}
	if u := r.x.Request.Original; u.RawPath != "" && strings.Contains(template, "{*"+name+"}") {
		segments, left := strings.Split(u.EscapedPath(), "/"), len(value)+1
		for i, segment := range slices.Backward(segments) {
			plain, _ := url.PathUnescape(segment) // EscapedPath is always valid
			if segments[i], left = url.PathEscape(plain), left-len(plain)-1; left == 0 {
				return strings.Join(segments[i:], "/")
			}
		}
	}
	return strings.ReplaceAll(url.PathEscape(value), "%2F", "/")
}

// rooted returns a path that begins with /.
func rooted(path string) string {
	if !strings.HasPrefix(path, "/") {
		return "/" + path
	}
	return path
}

// expand replaces each {name} by the result of value, whose second argument
// reports whether the name is in the query part. It returns the first name
// without a value.
func expand(template string, value func(name string, query bool) (string, bool)) (out, missing string) {
	var b strings.Builder
	query := false
	for {
		before, rest, _ := strings.Cut(template, "{")
		name, after, closed := strings.Cut(rest, "}")
		if !closed {
			return b.String() + template, missing
		}
		query = query || strings.Contains(before, "?")
		text, ok := value(name, query)
		if !ok {
			text = "{" + name + "}"
			missing = cmp.Or(missing, name)
		}
		b.WriteString(before)
		b.WriteString(text)
		template = after
	}
}

// unmatched adds those parameters of the request's query that are neither in q nor
// in the operation's template.
func (r *run) unmatched(q query) query {
	_, template, _ := strings.Cut(r.x.Operation.URLTemplate, "?")
	named := append(parseQuery(template), q...)
	for _, p := range parseQuery(r.x.Request.HTTP.URL.RawQuery) {
		if !named.has(p.name) {
			q = append(q, p)
		}
	}
	return q
}
