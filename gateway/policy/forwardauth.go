package policy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"meridian/gateway/policy/expr"
)

const forwardAuthName = "forward-auth"

// ForwardAuth asks another server whether a request is allowed.
type ForwardAuth struct {
	URL         *url.URL
	CopyHeaders []string // in canonical form; only the server can set them on the request
	Timeout     time.Duration
}

// NewForwardAuthSwitch returns a switch that passes a request if the server responds with 2xx. Any other response
// goes to the client, who may be sent to a sign-in page. global has the global policies, and may be nil.
func NewForwardAuthSwitch(o ForwardAuth, scope Scope, global *Program) Switch {
	facts := &accessFacts{guards: []Guard{{Test: forwardAuthName + " " + o.URL.String()}}}
	references := []Reference{{Kind: RefCallURL, Name: o.URL.String(), Scope: scope}}
	for _, name := range o.CopyHeaders {
		facts.guards = append(facts.guards, Guard{Test: forwardAuthName + " copies " + name}) // otherwise a client could set it
		if scope != ScopeGlobal && global != nil && global.reads.Includes(expr.RequestHeaders+"."+name) {
			check := "the check of the header " + name
			references = append(references, Reference{Kind: RefExposed, Name: check, Scope: scope})
		}
	}
	flow := func(a *analysis, s *flowState) *flowState {
		a.found.AuthURLs = append(a.found.AuthURLs, o.URL)
		return s
	}
	s := step{name: forwardAuthName, path: forwardAuthName, scope: scope, run: o.run, access: facts, flow: flow}
	return Switch{step: s, settings: fmt.Sprint(o), references: references}
}

func (o ForwardAuth) run(ctx context.Context, r *run) error {
	h := r.x.Request.HTTP.Header
	deleteHeaders(h, o.CopyHeaders)
	call := &externalCall{step: r.step, request: o.request(r), options: SendOptions{Timeout: o.Timeout}}
	if r.x.DryRun {
		return r.did(call.String() + ": not sent, assuming status 200")
	}
	var body []byte
	resp := r.x.Response
	err := r.waits(func() (err error) {
		resp, body, err = call.fetch(ctx, r.x.Services, r.x.Memory)
		return err
	})
	switch _, lacksMemory := errors.AsType[*expr.Error](err); {
	case err != nil && ctx.Err() == nil && !lacksMemory:
		return &Failure{Reason: ReasonConnection, Message: err.Error(), Status: http.StatusBadGateway, Refusal: "forward_auth"}
	case err != nil:
		return err
	case resp.HTTP.StatusCode/100 != 2:
		resp.SetReservedBody(r.x.Memory, body)
		r.x.Response = resp
		return errReturned
	}
	r.x.Memory.Release(len(body))
	for _, name := range o.CopyHeaders {
		if values := resp.HTTP.Header[name]; values != nil {
			h[name] = values
		}
	}
	return nil
}

// request describes the client's request as Caddy and Traefik do. It leaves out the headers that are about the
// body or the protocol, and those in which other proxies describe a request.
func (o ForwardAuth) request(r *run) *http.Request {
	from := r.x.Request
	h := from.HTTP.Header.Clone()
	for _, name := range []string{
		"Connection", "Upgrade", "Te", "Expect", "Content-Length", "Content-Encoding", "Accept-Encoding", "Range",
		"X-Original-Url", "X-Original-Uri", "X-Original-Method",
	} {
		delete(h, name)
	}
	h.Set("X-Forwarded-Method", from.HTTP.Method)
	// An API's path also matches other spellings, which the server's rules would miss.
	uri := "/" + strings.TrimPrefix(strings.Trim(r.x.API.Path, "/")+from.HTTP.URL.EscapedPath(), "/")
	if query := from.HTTP.URL.RawQuery; query != "" {
		uri += "?" + query
	}
	h.Set("X-Forwarded-Uri", uri)
	return &http.Request{Method: http.MethodGet, URL: new(*o.URL), Header: h, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1}
}
