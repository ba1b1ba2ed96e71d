package policy

import (
	"context"
	"net/url"
	"strconv"

	"meridian/gateway/policy/expr"
	"meridian/gateway/wire/urlpath"
)

// backendKind is <set-backend-service>: it sets a base-url instead of the API's
// scheme, host and path, or a backend or pool by its id.
func backendKind() kind {
	return kind{
		name: "set-backend-service", in: in(inbound, backend),
		attributes: []attr{
			{name: "base-url", code: true, want: wantName, refers: RefBaseURL},
			{name: "backend-id", code: true, want: wantName, refers: RefBackend},
		},
		compile: compileTarget,
	}
}

// target is a <set-backend-service>, with a constant value or an expression.
type target struct {
	address *term
	id      *term
	fixed   *url.URL
}

func compileTarget(c *compiler, e *element, t terms) runner {
	o := &target{address: t["base-url"], id: t["backend-id"]}
	if (o.address == nil) == (o.id == nil) {
		c.refuse(e.src, e.at, "<set-backend-service> must have exactly one of base-url and backend-id")
		return nil
	}
	c.flow = o.flow
	if o.id != nil {
		id := o.id.constant()
		if id != "" && !c.o.hasBackend(id) {
			c.refuse(o.id.src, o.id.at, "backend-id %q is not a backend or pool that can receive requests", id)
		}
		return func(_ context.Context, r *run) error {
			id := o.id.name(r)
			r.setBaseQuery("")
			r.x.Target = Target{Backend: id}
			if r.x.Request.Backend = nil; r.x.Locate != nil {
				r.x.Request.Backend = r.x.Locate(id)
			}
			r.x.Backend = expr.Backend{ID: id}
			return r.did("backend " + id)
		}
	}
	if address := o.address.constant(); address != "" {
		var why string
		if o.fixed, why = parseTarget(address); why != "" {
			c.refuse(o.address.src, o.address.at, "base-url %s", why)
			return nil
		}
		at := o.address.src.position(o.address.at)
		c.bases = append(c.bases, BaseURL{o.fixed, Problem{File: o.address.src.name, Line: at.Line, Column: at.Column, Path: c.where()}})
	}
	return o.byURL
}

// parseTarget parses the URL of a backend. ws and wss become http and https,
// because a WebSocket begins as an HTTP request.
func parseTarget(address string) (*url.URL, string) {
	u, err := urlpath.Parse(address)
	if err == nil && (u.Scheme == "ws" || u.Scheme == "wss") {
		u.Scheme = "http" + u.Scheme[len("ws"):]
	}
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Fragment != "" {
		return nil, "is " + strconv.Quote(address) + "; it must be an http:// or https:// URL with a host, and an optional path and query"
	}
	return u, ""
}

// byURL sets the URL, unless a backend-id was set before: only another
// backend-id can replace that.
func (o *target) byURL(_ context.Context, r *run) error {
	u := o.fixed
	if u == nil {
		address := o.address.name(r)
		var why string
		if u, why = parseTarget(address); why != "" {
			return &valueError{"base-url " + why}
		}
	}
	if r.x.Target.Backend != "" {
		return r.did("base-url has no effect after backend-id " + r.x.Target.Backend)
	}
	if r.setBaseQuery(u.RawQuery); u.RawQuery != "" {
		u = new(*u)
		u.RawQuery = ""
	}
	r.x.Target, r.x.Request.Backend = Target{URL: u}, u
	if r.x.Trace != nil {
		r.note("base URL " + u.Redacted())
	}
	return nil
}
