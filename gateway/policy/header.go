package policy

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// headerKind is <set-header>: it changes the request in inbound and backend,
// and the response in outbound, on-error and return-response.
func headerKind() kind {
	return kind{
		name: "set-header", in: everywhere, content: anything,
		attributes: []attr{{name: "name", required: true, code: true, want: wantName}, actionAttr()},
		compile:    compileHeader,
	}
}

// actionAttr is the attribute exists-action.
func actionAttr() attr {
	return attr{name: "exists-action", code: true, want: wantChoice, choices: []string{"override", "skip", "append", "delete"}}
}

type header struct {
	name, action *term
	fixed        string // canonical name, if it is a literal
	values       []*term
	response     bool
}

func compileHeader(c *compiler, e *element, t terms) runner {
	o := &header{name: t["name"], action: t["exists-action"], response: c.toResponse()}
	if name := o.name.constant(); name != "" {
		name = strings.TrimSpace(name)
		if !httpguts.ValidHeaderFieldName(name) {
			c.refuse(o.name.src, o.name.at, "name %q is not a valid header name", name)
			return nil
		}
		o.fixed = http.CanonicalHeaderKey(name)
		switch {
		case hopField(o.fixed):
			c.warn(o.name.src, o.name.at, "%s is a connection-level header that policies cannot change, so this element has no effect", o.fixed)
		case o.fixed == "Server" && o.action != nil && o.action.literal == "delete":
			c.warn(o.name.src, o.name.at, "the Server header cannot be removed, so this element has no effect")
		}
	}
	var ok bool
	if o.values, ok = c.values(e); !ok {
		return nil
	}
	if slices.ContainsFunc(o.values, c.unfitSecret) {
		return nil
	}
	if len(o.values) == 0 && (o.action == nil || o.action.program == nil && o.action.literal != "delete") {
		c.warn(e.src, e.at, "<set-header> without <value> has no effect; to remove the header, set exists-action=\"delete\"")
	}
	return o.run
}

// unfitSecret rejects a value with a secret that a header field cannot contain.
func (c *compiler) unfitSecret(v *term) bool {
	if v.program != nil || httpguts.ValidHeaderFieldValue(v.literal) || !v.hasSecret() {
		return false
	}
	c.refuse(v.src, v.at, "the secret contains line breaks or control characters; a header value must be a single line of printable characters")
	return true
}

// toResponse reports whether an element at this point changes the response.
func (c *compiler) toResponse() bool {
	return c.response || c.section == outbound || c.section == onError
}

// hopField reports whether a field belongs to the connection, not to the
// message.
func hopField(name string) bool {
	return name == "Connection" || name == "Content-Length" || name == "Keep-Alive" || name == "Transfer-Encoding"
}

// values compiles <value> children.
func (c *compiler) values(e *element) ([]*term, bool) {
	if !c.only(e, "value") {
		return nil, false
	}
	var out []*term
	ok := true
	for _, child := range e.children {
		c.known(child, nil)
		t := c.value(child, attr{name: "value", code: true})
		ok = ok && t != nil && c.room(child)
		out = append(out, t)
	}
	return out, ok
}

func (o *header) run(_ context.Context, r *run) error {
	name, action := o.resolve(r)
	h, host := r.header(o.response)
	if h == nil {
		return r.did("there is no response to set " + name + " on")
	}
	if hopField(name) || name == "Server" && action == "delete" {
		return r.did(name + " cannot be changed")
	}
	o.noteKey(r, name, action)
	_, exists := h[name]
	switch {
	case name == "Host" && host != nil:
		return o.setHost(r, host, action)
	case action == "delete":
		delete(h, name)
		return r.did(name + " removed")
	case action == "skip" && exists:
		return r.did(name + " is already set")
	case isRangeHeader(name) && len(o.values) > 0 && (action == "override" || !exists):
		r.notePolicyRange(o.response)
	}
	return o.set(r, h, name, action)
}

// noteKey records that a policy sets the request header that holds subscription keys.
func (o *header) noteKey(r *run, name, action string) {
	if !o.response && action != "delete" && strings.EqualFold(name, r.x.API.KeyNames.Header) {
		r.x.KeySet.Header = true
	}
}

// resolve evaluates the name and the action.
func (o *header) resolve(r *run) (name, action string) {
	name = o.fixed
	if name == "" {
		name = o.name.name(r)
		if !httpguts.ValidHeaderFieldName(name) {
			must(o.name.invalid(name))
		}
		name = http.CanonicalHeaderKey(name)
	}
	return name, o.action.choice(r, "override")
}

// header returns the header to change and, for a request, its host.
func (r *run) header(response bool) (http.Header, *string) {
	switch {
	case !response:
		req := r.x.Request.HTTP
		if req.Header == nil {
			req.Header = http.Header{}
		}
		return req.Header, &req.Host
	case r.into != nil:
		return r.into.HTTP.Header, nil
	case r.x.Response == nil:
		return nil, nil
	}
	resp := r.x.Response.HTTP
	if resp.Header == nil {
		resp.Header = http.Header{}
	}
	return resp.Header, nil
}

// setHost sets the Host that is sent to the backend; "" stands for the
// backend's own.
func (o *header) setHost(r *run, host *string, action string) error {
	switch action {
	case "delete":
		*host = ""
		return r.did("Host removed; the backend's host is used")
	case "skip":
		return r.did("Host is already set")
	}
	for _, v := range o.values {
		value := o.value(r, v)
		if !httpguts.ValidHostHeader(value) {
			return v.invalid(value)
		}
		*host = value
	}
	return r.did("Host: " + *host)
}

// set evaluates the values and sets the field.
// Several values are joined with commas, unless they need a line each.
func (o *header) set(r *run, h http.Header, name, action string) error {
	if len(o.values) == 0 {
		return r.did(name + " has no value")
	}
	values := make([]string, 0, len(o.values))
	for _, v := range o.values {
		values = append(values, o.value(r, v))
	}
	if r.x.Trace != nil {
		secret := slices.ContainsFunc(o.values, func(t *term) bool { return t.program != nil && t.secret(r) })
		o.noteSet(r, name, action, values, secret)
		if secret || slices.ContainsFunc(o.values, func(t *term) bool { return t.secret(r) }) {
			r.hidden.name(name)
		}
	}
	if action == "append" {
		values = append(slices.Clone(h[name]), values...)
	}
	if len(values) > 1 && !separate(name) {
		values = []string{strings.Join(values, ",")}
	}
	h[name] = values
	return nil
}

// value evaluates one value. Characters that are not allowed in a header, such as line
// breaks, are an error.
func (o *header) value(r *run, v *term) string {
	value := v.text(r)
	if !httpguts.ValidHeaderFieldValue(value) {
		must(&valueError{"value contains characters that are not allowed in a header"})
	}
	return value
}

// noteSet records the new value; made reports that it was computed from a
// secret.
func (o *header) noteSet(r *run, name, action string, values []string, made bool) {
	shown := strings.Join(values, ",")
	if made {
		shown = mask
	}
	if credential(name) {
		shown = "***"
		r.values = nil
	}
	r.note(action + " " + name + ": " + clip(r.hidden.veil(shown)))
}

// separate reports whether several values need a line each, because they
// contain commas or dates (the list in API Management's manual).
func separate(name string) bool {
	switch name {
	case "User-Agent", "Www-Authenticate", "Proxy-Authenticate", "Cookie", "Set-Cookie", "Warning",
		"Date", "Expires", "If-Modified-Since", "If-Unmodified-Since", "Last-Modified", "Retry-After":
		return true
	}
	return false
}

// presenceKind is <check-header>, which requires a request header and optionally
// restricts its value.
func presenceKind() kind {
	return kind{
		name: "check-header", in: in(inbound), content: anything,
		attributes: []attr{
			{name: "name", required: true, code: true, want: wantName},
			{name: "failed-check-httpcode", required: true, code: true, want: wantNumber, min: 200, max: 599},
			{name: "failed-check-error-message", required: true, code: true},
			{name: "ignore-case", required: true, code: true, want: wantBool},
		},
		compile: compilePresence,
	}
}

func compilePresence(c *compiler, e *element, t terms) runner {
	values, ok := c.values(e)
	if !ok {
		return nil
	}
	return func(_ context.Context, r *run) error {
		name := t["name"].name(r)
		refused := func(reason, message string) error {
			status := t["failed-check-httpcode"].number(r, http.StatusForbidden)
			text := t["failed-check-error-message"].text(r)
			return &Failure{Reason: reason, Message: message, Status: status, Text: text}
		}
		fields := r.x.Request.HTTP.Header[http.CanonicalHeaderKey(strings.TrimSpace(name))]
		if strings.EqualFold(name, "Host") {
			fields = []string{r.x.Request.HTTP.Host}
		}
		if len(fields) == 0 {
			return refused("HeaderNotFound", fmt.Sprintf("Header %s was not found in the request. Access denied.", name))
		}
		fold := t["ignore-case"].isTrue(r, false)
		got := strings.Join(fields, ",") // a backend may use any of several fields
		fits := func(v *term) bool {
			want := v.text(r)
			return got == want || fold && strings.EqualFold(got, want)
		}
		if len(values) == 0 || slices.ContainsFunc(values, fits) {
			return nil
		}
		return refused("HeaderValueNotAllowed", fmt.Sprintf("Header %s value is not allowed. Access denied.", name))
	}
}
