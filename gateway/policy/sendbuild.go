package policy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/gateway/policy/coding"
	"meridian/gateway/policy/expr"
	"meridian/gateway/wire/urlpath"
)

// externalCall is the request that the children of <send-request> or
// <send-one-way-request> build.
type externalCall struct {
	step    *step // the element that makes the call
	request *http.Request
	options SendOptions
	// message collects the headers and the body. It is run.into while the children run, as
	// in <return-response>, so that expressions still see the client's request.
	message *expr.Response
	// needsWholeBody is set if a policy may filter the response, and the client's headers were copied.
	needsWholeBody bool
}

// String describes the call for a trace, without the query.
func (c *externalCall) String() string {
	u := c.request.URL
	return c.request.Method + " " + u.Scheme + "://" + u.Host + u.EscapedPath()
}

// compileSend compiles the children that build a request.
func compileSend(c *compiler, e *element, t terms) *sendElement {
	for _, child := range e.children {
		if slices.Contains([]string{"url", "method", "header", "body"}, child.name) { // the names in older documents
			child.name = "set-" + child.name
		}
	}
	o := &sendElement{t: t}
	o.replacesBody = slices.ContainsFunc(e.children, func(child *element) bool {
		return child.name == "set-body" && child.attribute("template") == nil // a template reads the copied body
	})
	hasURL := slices.ContainsFunc(e.children, func(child *element) bool { return child.name == "set-url" })
	if !c.only(e, "set-url", "set-method", "set-header", "set-body", "authentication-basic", "authentication-certificate", "authentication-managed-identity", "proxy") {
		return o
	}
	if !hasURL && (t["mode"] == nil || t["mode"].constant() == "new") {
		c.refuse(e.src, e.at, "<%s> must contain <set-url> unless mode is copy", e.name)
	}
	kinds, response := c.kinds, c.response
	c.kinds, c.response = append([]kind{urlKind(), proxyKind()}, kinds...), true
	o.steps = c.steps(e.children)
	c.kinds, c.response = kinds, response
	return o
}

// prepare runs the children and returns a call that is ready to send. The caller must
// discard its message.
func (o *sendElement) prepare(ctx context.Context, r *run) (*externalCall, error) {
	call := &externalCall{
		step:    r.step,
		request: &http.Request{Method: http.MethodGet, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1},
		options: SendOptions{Timeout: time.Duration(cmp.Or(o.t["timeout"].number(r, 0), defaultSendSeconds)) * time.Second},
		message: NewResponse(&r.x.Context, http.StatusOK),
	}
	call.message.SetBody(nil)
	if o.t["mode"].choice(r, "new") == "copy" {
		if err := o.copyRequest(r, call); err != nil {
			return nil, err
		}
	}
	r.call, r.into = call, call.message
	err := r.steps(ctx, o.steps)
	r.call, r.into = nil, nil
	if err != nil {
		return nil, err
	}
	if r.p.bodies.ofCalls().text {
		coding.Restrict(call.message.HTTP.Header)
	}
	return call, call.complete()
}

// copyRequest initializes a call from the current request.
// The copy has no body if it is made in outbound, or after the body was streamed to the backend.
func (o *sendElement) copyRequest(r *run, call *externalCall) error {
	from := r.x.Request
	call.request.Method, call.request.URL = from.HTTP.Method, r.forwardURL()
	for name, values := range from.HTTP.Header {
		if name != "Accept-Encoding" { // the response is for the policies, not for the client
			call.message.HTTP.Header[name] = slices.Clone(values)
		}
	}
	call.needsWholeBody = r.requestReadableBody(r.p.bodies.ofCalls(), from.HTTP.Method, call.message.HTTP.Header)
	if o.replacesBody || r.section == outbound || r.sent && !from.Rewind() {
		expr.ReplaceContent(call.message, nil, nil)
		return nil
	}
	body, err := from.Body(r.x.Memory, MaxBuffered)
	if failed, ok := errors.AsType[*expr.Error](err); ok && failed.Kind == expr.Limit && !failed.Budget {
		return oversizeError{limitError(fmt.Sprintf("the request body is longer than %d bytes and cannot be copied", MaxBuffered))}
	}
	call.message.SetBody(body)
	return err
}

// forwardURL returns the URL that the current request would be forwarded to, or nil if
// there is no single one. A gateway never falls back to the host that the client has named.
func (r *run) forwardURL() *url.URL {
	from := r.x.Request
	base := from.Backend
	if base == nil && r.x.Services.simulated {
		base = &url.URL{Scheme: from.Original.Scheme, Host: from.Original.Host}
	}
	if base == nil {
		return nil
	}
	u, _ := parseExternalURL(base.Scheme + "://" + base.Host + strings.TrimSuffix(base.EscapedPath(), "/") + "/" + strings.TrimPrefix(from.HTTP.URL.RequestURI(), "/"))
	return u
}

// complete moves the headers and the body into the request.
func (c *externalCall) complete() error {
	req := c.request
	if req.URL == nil {
		return &valueError{"the request has no URL; add <set-url>"}
	}
	req.Header = c.message.HTTP.Header
	if req.Host = req.Header.Get("Host"); !httpguts.ValidHostHeader(req.Host) {
		return &valueError{"the Host header is not valid"}
	}
	for _, name := range []string{"Host", "Connection", "Content-Length", "Expect", "Upgrade"} {
		delete(req.Header, name)
	}
	body, err := c.message.Body(nil, MaxBuffered)
	if len(body) > 0 {
		req.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
		req.Body, req.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	}
	return err
}

// urlKind is <set-url>.
func urlKind() kind {
	return kind{name: "set-url", content: anything, compile: func(c *compiler, e *element, _ terms) runner {
		value := c.value(e, attr{name: "url", code: true, want: wantName, refers: RefCallURL})
		if value == nil {
			return nil
		}
		c.checkExternalURL(value)
		return func(_ context.Context, r *run) (err error) {
			if r.call.request.URL, err = parseExternalURL(value.text(r)); err != nil {
				return err
			}
			return r.did("host " + r.call.request.URL.Host)
		}
	}}
}

// proxyKind is <proxy> as a child of an external call.
func proxyKind() kind {
	return kind{
		name:       "proxy",
		attributes: []attr{{name: "url", required: true, code: true, want: wantName, refers: RefCallURL}, {name: "username", code: true}, {name: "password", code: true}},
		compile: func(c *compiler, _ *element, t terms) runner {
			c.checkExternalURL(t["url"])
			user, password := t["username"], t["password"]
			return func(_ context.Context, r *run) error {
				u, err := parseExternalURL(t["url"].text(r))
				if err != nil {
					return err
				}
				r.call.options.Proxy = &url.URL{Scheme: u.Scheme, Host: u.Host}
				if user != nil {
					r.call.options.Proxy.User = url.UserPassword(user.text(r), password.unseen(r))
				}
				return r.did("proxy " + u.Host)
			}
		},
	}
}

// checkExternalURL validates a literal URL, and records it so that nodes can compare it
// with their address guard. A secret may be only a placeholder, so it is not checked.
func (c *compiler) checkExternalURL(t *term) {
	if t.program != nil || t.hasSecret() {
		return
	}
	u, err := parseExternalURL(t.literal)
	if err != nil {
		c.refuse(t.src, t.at, "%v, but is %q", err, clip(t.literal))
		return
	}
	c.depend(t, Dependency{Kind: NeedsHost, Name: u.Hostname()})
}

// hasSecret reports whether a literal contains a secret named value.
func (t *term) hasSecret() bool {
	return t != nil && slices.ContainsFunc(t.src.secrets, func(s string) bool { return strings.Contains(t.literal, s) })
}

// parseExternalURL parses the URL of an external call. The error does not quote it,
// because it may contain a secret.
func parseExternalURL(text string) (*url.URL, error) {
	u, err := urlpath.Parse(strings.TrimSpace(text))
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil:
		return nil, &valueError{"url must be an absolute http or https URL without a user name"}
	case slices.Contains(strings.FieldsFunc(u.Path, func(r rune) bool { return r == '/' || r == '\\' || r == ';' }), ".."):
		return nil, &valueError{"url must not contain a .. segment"} // the path may have been built from client input
	}
	u.RawQuery, u.Fragment = urlpath.EscapeInvalid(u.RawQuery), "" // like System.Uri, accept queries such as $filter=a eq 1
	return u, nil
}
