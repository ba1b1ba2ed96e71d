package pipeline

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"meridian/gateway/backend"
	"meridian/gateway/policy"
	"meridian/gateway/record"
)

// exchange is one request and its response, on one generation.
type exchange struct {
	p   *Pipeline
	g   *generation
	in  *http.Request
	rec *record.Record
	match

	clientHost string // the Host header of the client if a backend may receive it
}

// serve returns the response to the request.
func (x *exchange) serve() (*http.Response, error) {
	x.rec = record.Of(x.in.Context())
	claimed, no := x.g.claim(&x.match, x.in)
	if claimed && len(x.api.config.Protocols) > 0 {
		claimed = x.answersOver(x.in, x.p.o.Arrival(x.in.Context()).Scheme)
	}
	if no != nil {
		return nil, x.p.refused(x.in, no)
	}
	x.checkHost()
	if policy.Asked(x.in) != "" {
		announced := x.announced(x.p.o.Arrival(x.in.Context()).Scheme)
		for _, meant := range announced.corsCandidates() {
			if resp, handled, err := meant.advise(); handled {
				return resp, err
			}
		}
		claimed = claimed || x.adopt(announced)
	}
	switch {
	case !claimed && (x.g.unclaimed == nil || x.api != nil):
		return x.unmatched()
	case !claimed: // forwarded to gateway.backend
		call := &backend.Call{}
		if x.clientHost == "" {
			call.Rewrite, call.Path, call.RawPath = true, x.in.URL.Path, x.in.URL.RawPath
		}
		return x.ask(x.g.unclaimed, call)
	}
	x.named()
	resp, err := x.runChecked()
	x.markUsed(resp, err)
	x.api.counts.note(resp, err)
	return resp, err
}

// run applies the policies to the request, or sends it directly to its backend
// if they do nothing but forward.
func (x *exchange) run() (*http.Response, error) {
	if program := x.program(); !program.Plain() {
		if x.unsafePath != nil && program.ReadsPath() {
			return nil, x.p.refused(x.in, x.unsafePath)
		}
		if x.relayLargeBody() {
			return nil, record.ErrRelayed
		}
		return x.follow(program)
	}
	if x.api.target == nil {
		return nil, x.p.refused(x.in, refuseTargetless())
	}
	x.in = x.withoutKeys(x.in, policy.KeySet{})
	call := x.p.calls.Get()
	call.Rewrite, call.ClientHost = true, x.clientHost
	call.Timeout, call.AfterUpload = x.api.config.Timeout, true
	call.Path, call.RawPath = x.restOfPath()
	resp, err := x.ask(x.api.target, call)
	*call = backend.Call{}
	x.p.calls.Put(call)
	return resp, err
}

// checkHost sets x.clientHost. It also removes an unpublished host from the forwarding headers, because some
// backends choose their site by those.
func (x *exchange) checkHost() {
	host, publishes := x.in.Host, x.g.config.Publishes
	isAccepted := x.api != nil && (x.api.config.ForwardsAnyHost || len(x.api.config.Hosts) > 0)
	if isAccepted || publishes == nil || publishes(hostOf(host)) {
		x.clientHost = host
	} else if x.in.Header.Get("X-Forwarded-Host") == host { // any other value is from a trusted proxy
		x.in = new(*x.in)
		x.in.Header = maps.Clone(x.in.Header)
		delete(x.in.Header, "X-Forwarded-Host")
		x.in.Header.Set("Forwarded", strings.ReplaceAll(x.in.Header.Get("Forwarded"), `;host="`+host+`"`, ""))
	}
}

// named records the API and operation of the request.
func (x *exchange) named() {
	x.rec.API = x.api.about.Name
	if x.op != nil {
		x.rec.Operation = x.op.name
	}
}

// ask sends a request without applying policies.
func (x *exchange) ask(t *backend.Target, call *backend.Call) (*http.Response, error) {
	call.Memory, call.Retry, call.Failover = x.p.o.Memory, true, plainFailover{x.rec}
	call.Repeatable, call.ResendWrites = x.repeatable(plainFailover{x.rec}), x.api != nil && x.api.config.ResendWrites
	resp, err := t.Do(x.in, call)
	x.note(call, err)
	if err != nil {
		return nil, x.p.refused(x.in, err)
	}
	return resp, nil
}

// outgoing returns a copy of the request with the path below the API's. It
// shares the request's header.
func (x *exchange) outgoing() *http.Request {
	out := &struct {
		request http.Request
		url     url.URL
	}{*x.in, *x.in.URL}
	out.request.URL = &out.url
	out.url.Path, out.url.RawPath = x.restOfPath()
	return &out.request
}

// restOfPath returns the path below the API's, like the fields of a url.URL.
func (x *exchange) restOfPath() (path, rawPath string) {
	if x.path.escaped {
		rawPath = x.path.text[x.rest:]
	}
	return x.path.plain(x.rest), rawPath
}

// note records the result of a call.
func (x *exchange) note(c *backend.Call, err error) {
	if c.Sent {
		x.rec.Relayer = nil
	}
	x.rec.Attempts += len(c.Attempts)
	if len(c.Attempts) > 0 {
		x.rec.Backend, x.rec.Region, x.rec.Address = c.Backend, c.Region, c.Addr
		x.rec.BackendTime = c.Attempts[len(c.Attempts)-1].Took
	}
	for i := range c.Attempts {
		if c.Attempts[i].Tripped {
			x.rec.Breaker = "tripped: " + c.Attempts[i].Backend
		}
	}
	if open, ok := errors.AsType[*backend.OpenError](err); ok {
		parts := make([]string, 0, len(open.Skipped))
		for _, s := range open.Skipped {
			parts = append(parts, s.Member+" "+s.Why)
		}
		x.rec.Breaker = strings.Join(parts, ", ")
	}
}

// unmatched returns the response to a request that matches no API or operation:
// 404, or the result of on-error in the outer scopes.
func (x *exchange) unmatched() (*http.Response, error) {
	no := x.notFound()
	if !x.around().Handles() {
		return nil, x.p.refused(x.in, no)
	}
	return x.reject(no, x.handle)
}

// policyFunc runs policies for a request.
type policyFunc func(context.Context, *policy.Exchange, policy.Host) error

// reject returns the response that onError produces for a refused request.
func (x *exchange) reject(no *refusal, onError policyFunc) (*http.Response, error) {
	y := x.begin(x.p.o.Arrival(x.in.Context()))
	h := x.newHost(y)
	defer h.finish(y)
	if err := onError(x.in.Context(), y, h); err != nil {
		y.Response = nil // so that finish keeps no memory for it
		return nil, x.p.refused(x.in, err)
	}
	resp := y.Response.HTTP
	x.complete(resp, h)
	x.rec.Reason = no.reason
	x.p.metrics.refusals.WithLabelValues(no.reason).Inc()
	if resp.StatusCode == no.status {
		resp.Header.Set(headerReason, no.reason)
	}
	return resp, nil
}

// around returns the policies of the innermost scope that matches the request,
// without an operation; nil if there are none.
func (x *exchange) around() *policy.Program {
	if x.api != nil {
		return x.api.program
	}
	return x.g.config.Program
}

// handle runs on-error of the outer scopes.
func (x *exchange) handle(ctx context.Context, y *policy.Exchange, h policy.Host) error {
	y.NoAPI, y.NoOperation = x.api == nil, true
	y.Request.Backend = nil // it is not sent to a backend
	return x.around().Unmatched(ctx, y, h)
}

// announced returns a copy of x that is matched to the request that a CORS preflight announces. It returns
// nil if the request is not a preflight, if nothing matches, or if an operation handles OPTIONS itself.
func (x *exchange) announced(scheme string) *exchange {
	method := policy.Asked(x.in)
	if method == "" || x.api == nil || x.op != nil && x.op.method != anyMethod {
		return nil
	}
	meant := *x.in
	meant.Method = method
	y := &exchange{p: x.p, g: x.g, in: x.in, rec: x.rec, clientHost: x.clientHost}
	if claimed, no := x.g.claim(&y.match, &meant); !claimed || no != nil || !y.answersOver(x.in, scheme) {
		return nil
	}
	return y
}

// adopt matches a preflight to the operation that it announces, if the API forwards preflights. The preflight
// then has to pass that operation's checks. Policy documents rule this out, because they are written for the
// operation's method, and could skip a check or execute the operation. announced may be nil.
func (x *exchange) adopt(announced *exchange) bool {
	if announced == nil || !x.api.config.ForwardsPreflights || x.in.ContentLength != 0 {
		return false
	}
	m := announced.match
	m.consumer = consumer{}
	y := exchange{p: x.p, g: x.g, in: x.in, match: m}
	if y.authorize(); !y.program().OnlyHasSwitches() { // includes the policies of the caller's product
		return false
	}
	x.match = m
	return true
}

// advise responds to a CORS preflight, unless it reaches no <cors>.
func (x *exchange) advise() (resp *http.Response, handled bool, err error) {
	y := x.begin(x.p.o.Arrival(x.in.Context()))
	h := x.newHost(y)
	defer h.finish(y)
	if err = x.program().Preflight(x.in.Context(), y, h); err == nil && y.Response == nil {
		return nil, false, nil
	}
	x.named()
	if err != nil {
		return nil, true, x.p.refused(x.in, err)
	}
	resp = y.Response.HTTP
	x.complete(resp, h)
	x.api.counts.note(resp, nil)
	return resp, true, nil
}
