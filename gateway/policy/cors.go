package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// corsKind is <cors>: it determines from which other origins browsers may read
// responses.
func corsKind() kind {
	return kind{
		name: "cors", in: in(inbound), content: elements,
		attributes: []attr{
			{name: "allow-credentials", code: true, want: wantBool},
			{name: "terminate-unmatched-request", code: true, want: wantBool},
		},
		compile: compileCORS,
	}
}

// cors is a <cors> with its lists.
type cors struct {
	credentials, terminate, age       *term
	origins, methods, fields, exposed []*term
}

func compileCORS(c *compiler, e *element, t terms) runner {
	if !c.only(e, "allowed-origins", "allowed-methods", "allowed-headers", "expose-headers") {
		return nil
	}
	o, ok := &cors{credentials: t["allow-credentials"], terminate: t["terminate-unmatched-request"]}, true
	for _, child := range e.children {
		var table []attr
		list, item := &o.exposed, "header"
		switch child.name {
		case "allowed-origins":
			list, item = &o.origins, "origin"
		case "allowed-methods":
			list, item = &o.methods, "method"
			table = []attr{{name: "preflight-result-max-age", code: true, want: wantNumber, max: 1 << 30}}
		case "allowed-headers":
			list = &o.fields
		}
		attributes, fine := c.terms(child, table)
		o.age = cmp.Or(attributes["preflight-result-max-age"], o.age)
		ok = o.list(c, child, item, list) && fine && ok
	}
	if ok && len(o.origins) == 0 {
		c.refuse(e.src, e.at, "<cors> must have at least one <origin> in <allowed-origins>")
		return nil
	}
	if !ok {
		return nil
	}
	if slices.ContainsFunc(o.origins, func(t *term) bool { return t.constant() == anyOrigin }) && strings.EqualFold(o.credentials.constant(), "true") {
		c.warn(e.src, o.credentials.at, "allow-credentials has no effect with the origin *, because browsers reject that combination; list the origins explicitly")
	}
	return o.run
}

// list compiles the elements of a list.
func (o *cors) list(c *compiler, e *element, item string, into *[]*term) bool {
	if !c.only(e, item) || !c.room(e) {
		return false
	}
	for _, child := range e.children {
		t := c.value(child, attr{name: item, code: true, want: wantName})
		if !c.known(child, nil) || t == nil || !c.room(child) {
			return false
		}
		if _, err := ParseOrigin(t.literal); item == "origin" && t.program == nil && err != nil {
			c.refuse(t.src, t.at, "%v", err)
			return false
		}
		*into = append(*into, t)
	}
	return true
}

const anyOrigin = "*"

// ParseOrigin returns an origin in the form that browsers send: without a
// default port and a trailing slash.
func ParseOrigin(text string) (string, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	if text == anyOrigin {
		return text, nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme == "" || u.Hostname() == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil {
		return "", fmt.Errorf("origin %q must be *, or a scheme and a host such as https://app.example.com", text)
	}
	if u.Port() == "" || u.Scheme == "http" && u.Port() == "80" || u.Scheme == "https" && u.Port() == "443" {
		return u.Scheme + "://" + strings.TrimSuffix(u.Host, ":"+u.Port()), nil
	}
	return u.Scheme + "://" + u.Host, nil
}

// Asked returns the method that a CORS preflight asks for; "" if the request is
// not a preflight (Fetch, CORS-preflight request).
func Asked(r *http.Request) string {
	if r.Method != http.MethodOptions || r.Header.Get("Origin") == "" {
		return ""
	}
	return r.Header.Get("Access-Control-Request-Method")
}

// allowOrigin is the response field with the origin that may read the response.
const allowOrigin = "Access-Control-Allow-Origin"

func (o *cors) run(_ context.Context, r *run) error {
	req := r.x.Request.HTTP
	origin := req.Header.Get("Origin")
	switch {
	case origin == "":
		return r.did("not a cross-origin request")
	case slices.ContainsFunc(r.fields, func(f field) bool { return f.name == allowOrigin }):
		return r.did("an earlier <cors> has allowed the origin")
	case !r.asking && Asked(req) != "":
		return r.did("the API has its own OPTIONS operation")
	}
	allowed := o.allows(r, origin)
	terminate := o.terminate.isTrue(r, true)
	if allowed == "" {
		if terminate && (r.asking || req.Method == http.MethodGet || req.Method == http.MethodHead) {
			r.drop()
			r.x.Response = NewResponse(&r.x.Context, http.StatusOK)
			_ = r.did("origin not allowed; returned an empty 200 response")
			return errReturned
		}
		return r.did("origin not allowed")
	}
	o.answer(r, allowed)
	_ = r.did("origin allowed")
	if !r.asking {
		return nil
	}
	r.x.Response = NewResponse(&r.x.Context, http.StatusOK)
	return errReturned
}

// allows returns the value of Access-Control-Allow-Origin: the origin itself,
// or *; "" if the origin is not allowed.
func (o *cors) allows(r *run, origin string) string {
	asks, bad := ParseOrigin(origin)
	for _, t := range o.origins {
		one, err := ParseOrigin(t.text(r))
		switch {
		case err != nil && t.program == nil:
			must(err)
		case one == anyOrigin && err == nil:
			return anyOrigin
		case one == asks && err == nil && bad == nil && asks != anyOrigin:
			return origin
		}
	}
	return ""
}

// answer adds the CORS fields to the response, wherever that comes from.
// That includes rejections, so that a web page can read a 401 or a 429.
func (o *cors) answer(r *run, allowed string) {
	say := func(name, value string) {
		if value != "" {
			r.fields = append(r.fields, field{name, value})
		}
	}
	say(allowOrigin, allowed)
	if allowed != anyOrigin {
		say("Vary", "Origin")
		if o.credentials.isTrue(r, false) {
			say("Access-Control-Allow-Credentials", "true")
		}
	}
	if !r.asking {
		say("Access-Control-Expose-Headers", joinedTerms(r, o.exposed, ""))
		return
	}
	asks := r.x.Request.HTTP.Header
	methods := joinedTerms(r, o.methods, asks.Get("Access-Control-Request-Method"))
	if len(o.methods) == 0 {
		methods = "GET,POST"
	}
	fields := joinedTerms(r, o.fields, strings.Join(asks["Access-Control-Request-Headers"], ","))
	say("Access-Control-Allow-Methods", methods)
	say("Access-Control-Allow-Headers", fields)
	if o.age != nil {
		say("Access-Control-Max-Age", strings.TrimSpace(o.age.text(r)))
	}
}

// joinedTerms joins the texts of a list. If it contains a *, the result is what
// the preflight asked for.
func joinedTerms(r *run, list []*term, asked string) string {
	var out []string
	for _, t := range list {
		text := strings.TrimSpace(t.name(r))
		if text == "*" && asked != "" {
			return asked
		}
		if strings.ContainsAny(text, "\r\n\x00") {
			must(t.invalid(text))
		}
		out = append(out, text)
	}
	return strings.Join(out, ",")
}

// Shares reports whether inbound has a <cors>.
func (p *Program) Shares() bool { return p != nil && p.shares }

// findCORS records whether inbound has a <cors>, and whether it depends on variables.
func (p *Program) findCORS() {
	for _, s := range appendSteps(p.reachable(inbound, len(p.levels)-1), p.switches) {
		p.shares = p.shares || s.name == "cors"
		if s.reads.Includes("context.Variables") && (s.leadsTo("cors") || s.leadsTo("base")) {
			p.corsUsesVariables = true
		}
	}
}

// leadsTo reports whether s is the named element, or a <choose> or a fragment that contains it.
func (s *step) leadsTo(name string) bool {
	if s.name != "choose" && s.name != "include-fragment" {
		return s.name == name
	}
	return slices.ContainsFunc(s.inner, func(inner step) bool { return inner.leadsTo(name) })
}

// preflightSteps runs only the <cors> elements, and the conditions and variables that they depend
// on. If one of the latter fails, it is skipped, because a preflight has no credentials to read.
func (r *run) preflightSteps(ctx context.Context, list []step) error {
	for i := range list {
		s := &list[i]
		needed := s.leadsTo("cors") || s.leadsTo("base") || r.p.corsUsesVariables && s.leadsTo("set-variable")
		if !needed {
			continue
		}
		r.sawCORS = r.sawCORS || s.name == "cors"
		if err := r.one(ctx, s); err != nil && (r.failed != s || s.name == "cors") {
			return err
		}
		r.failed = nil
	}
	return nil
}

// Preflight responds to a CORS preflight with the <cors> elements of inbound. If it reaches none,
// x.Response stays nil, and the caller handles the request like any other. The only error is ctx's.
func (p *Program) Preflight(ctx context.Context, x *Exchange, h Host) error {
	r := p.begin(x, h)
	defer r.end()
	r.section, r.asking = inbound, true
	err := r.wholeSection(ctx)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil && !r.sawCORS:
		return nil
	case err == nil:
		x.Response = NewResponse(&x.Context, http.StatusOK)
	case !errors.Is(err, errReturned):
		r.blame(err)
	}
	r.settle(ctx)
	return nil
}
