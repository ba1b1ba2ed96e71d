package policy

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

const forwardAuthName = "forward-auth"

// ForwardAuth asks another server whether a request is allowed.
type ForwardAuth struct {
	URL         *url.URL
	CopyHeaders []string // in canonical form; only the server can set them on the request
	Timeout     time.Duration
}

// NewForwardAuthSwitch returns a switch that passes a request if the server responds with 2xx. Any other response
// goes to the client, who may be sent to a sign-in page.
func NewForwardAuthSwitch(o ForwardAuth, scope Scope) Switch {
	facts := &accessFacts{guards: []Guard{{Test: forwardAuthName + " " + o.URL.String()}}}
	for _, name := range o.CopyHeaders { // otherwise a client could set it
		facts.guards = append(facts.guards, Guard{Test: forwardAuthName + " copies " + name})
	}
	return Switch{
		step:       step{name: forwardAuthName, path: forwardAuthName, scope: scope, run: o.run, access: facts},
		settings:   fmt.Sprint(o),
		references: []Reference{{Kind: RefCallURL, Name: o.URL.String(), Scope: scope}},
	}
}

func (o ForwardAuth) run(ctx context.Context, r *run) error {
	h := r.x.Request.HTTP.Header
	maps.DeleteFunc(h, func(name string, _ []string) bool { // some backends read X_User as X-User
		return slices.Contains(o.CopyHeaders, http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-")))
	})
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
	switch {
	case err != nil && ctx.Err() == nil:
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
	h.Set("X-Forwarded-Uri", from.Original.RequestURI())
	if h["X-Forwarded-Host"] == nil {
		h.Set("X-Forwarded-Host", from.Original.Host)
	}
	return &http.Request{Method: http.MethodGet, URL: new(*o.URL), Header: h, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1}
}
