package pipeline

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/membudget"
	"meridian/gateway/policy"
	"meridian/gateway/policy/expr"
	"meridian/gateway/policy/limit"
	"meridian/gateway/record"
	"meridian/internal/backoff"
)

// headerReason is the field with the reason why a response was created here.
const headerReason = "Meridian-Reason"

// follow runs the policies of the request.
func (x *exchange) follow(program *policy.Program) (*http.Response, error) {
	y := x.beginWithSharedHeaders(x.p.o.Arrival(x.in.Context()))
	if !program.KeepsRequestHeaders() {
		y.Request.HTTP.Header = x.in.Header.Clone()
	}
	h := x.newHost(y)
	defer h.finish(y)
	y.CountedElsewhere = x.rec.Counted
	ctx := x.in.Context()
	if err := program.Run(ctx, y, h); err != nil {
		y.Response = nil // so that finish keeps no memory for it
		h.drop(nil)
		return nil, x.p.refused(x.in, err)
	}
	if y.Response == nil || y.Response.HTTP == nil {
		h.drop(nil)
		return nil, x.p.refused(x.in, errors.New("the policies produced no response"))
	}
	if y.LastError != nil && y.LastError.Reason == policy.ReasonMissing {
		h.refused = &refusal{status: http.StatusServiceUnavailable, reason: ReasonSecret, message: y.LastError.Message, kind: policy.ReasonMissing}
	}
	if y.LastError != nil && y.LastError.Reason == policy.ReasonMemory {
		h.refused = refuseMemory()
	}
	if f := y.Failure; f != nil && f.Refusal != "" {
		h.refused = &refusal{status: f.Status, reason: f.Refusal}
	}
	resp := y.Response.HTTP
	h.drop(resp)
	x.complete(resp, h)
	return resp, nil
}

// complete fills in missing parts of a response made by policies. If it stands
// for a refusal, it adds and records the reason.
func (x *exchange) complete(resp *http.Response, h *host) {
	if resp.Header == nil {
		resp.Header = http.Header{}
	}
	if resp.Body == nil {
		resp.Body = http.NoBody
	}
	x.rec.Generated = resp != h.last
	if h.refused != nil && resp.StatusCode == h.refused.status {
		x.rec.Reason = h.refused.reason
		resp.Header.Set(headerReason, h.refused.reason)
		x.p.metrics.refusals.WithLabelValues(h.refused.reason).Inc()
	}
}

// begin returns the initial state for the policies.
func (x *exchange) begin(a Arrival) *policy.Exchange {
	y := x.beginWithSharedHeaders(a)
	y.Request.HTTP.Header = x.in.Header.Clone()
	return y
}

// beginWithSharedHeaders is like begin, but does not copy the request headers.
func (x *exchange) beginWithSharedHeaders(a Arrival) *policy.Exchange {
	out := x.outgoing()
	out.Host = ""      // chosen for each backend, unless a policy sets one
	state := &struct { // one allocation
		exchange policy.Exchange
		request  expr.Request
		original url.URL
	}{original: *x.in.URL}
	state.original.Scheme, state.original.Host = a.Scheme, x.in.Host
	state.request = expr.Request{HTTP: out, Original: &state.original, Client: a.Client, Matched: x.matched()}
	y := &state.exchange
	y.Request, y.Variables, y.Deployment = &state.request, map[string]expr.Value{}, x.g.config.Deployment
	y.RequestID, y.Timestamp, y.Now = a.ID, x.p.o.Now(), x.p.o.Now
	y.Locate, y.Services, y.ClientHeader = x.g.locate, &x.g.services, x.in.Header
	if x.api != nil {
		y.API, y.Request.Backend = x.api.about, x.api.serviceURL
		y.Origins, y.APIBackend = x.g.origins, x.api.config.Backend
	}
	x.consumer.expose(y)
	if x.op != nil {
		y.Operation = x.op.about
	}
	return y
}

// host implements policy.Host for one request.
type host struct {
	x       exchange // a copy, so that the original can stay on the stack
	state   *policy.Exchange
	memory  membudget.Account
	turn    cpuTurn
	last    *http.Response // response to the last Forward; nil: none
	body    io.ReadCloser  // original body of last
	refused *refusal       // refusal of the last Forward; nil: it had a response
	asked   []string       // backends tried by all Forwards
	first   [1]string      // initial storage of asked

	target  *backend.Target // target of the last Forward in the current retry attempt; nil if there was none
	relayer record.Relayer  // as it was before a backend received the request
	again   bool            // the next Forward is a repetition that the retry budget has already been charged for
}

// Forward implements policy.Host.
func (h *host) Forward(ctx context.Context, y *policy.Exchange, f policy.Forward) error {
	h.drop(nil)
	resp, err := h.forward(ctx, y, f) //nolint:bodyclose // it is y's, or drop's
	if err != nil {
		return h.fail(ctx, y, err)
	}
	h.last, h.body, h.refused = resp, resp.Body, nil
	y.Response = &expr.Response{HTTP: resp}
	return nil
}

// fail converts an error to the form that policies see.
func (h *host) fail(ctx context.Context, y *policy.Exchange, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if y.Relayed {
		return err
	}
	h.refused = refusalOf(ctx, err)
	if h.refused == nil {
		return &policy.Failure{Reason: policy.ReasonClient, Message: err.Error(), Status: http.StatusBadRequest}
	}
	h.refused.show(y)
	return h.refused.failure()
}

// drop closes the response to the last Forward, unless it is keep.
func (h *host) drop(keep *http.Response) {
	if h.last != nil && h.last != keep {
		_ = h.body.Close() // it is not read any more
		h.last, h.body = nil, nil
	}
}

func (h *host) forward(ctx context.Context, y *policy.Exchange, f policy.Forward) (*http.Response, error) {
	target, err := h.x.targetOf(y)
	if err != nil {
		return nil, err
	}
	r := h.x.withoutKeys(y.Request.HTTP, y.KeySet)
	if r.Context() != ctx {
		r = r.WithContext(ctx)
	}
	call := backend.Call{Timeout: f.Timeout, HTTPVersion: f.HTTPVersion, Retry: true, AlreadyTried: h.asked, IsRetry: h.again, ClientCertificate: y.BackendCertificate, Memory: h.x.p.o.Memory, Failover: h}
	call.ClientHost, call.Repeatable, call.ResendWrites = h.x.clientHost, h.x.repeatable(h), h.x.api.config.ResendWrites
	if call.Timeout == 0 {
		call.Timeout, call.AfterUpload = h.x.api.config.Timeout, true
	}
	if h.x.rec.Relayer != nil {
		h.relayer = h.x.rec.Relayer
	}
	resp, err := target.Do(r, &call)
	h.target, h.again, y.Relayed = target, false, errors.Is(err, record.ErrRelayed)
	h.x.note(&call, err)
	for i := range call.Attempts {
		h.asked = append(h.asked, call.Attempts[i].Backend)
	}
	y.Backend = expr.Backend{ID: call.Backend, Type: "Single", Region: call.Region}
	if err != nil || !f.FollowRedirects {
		return resp, err
	}
	return h.x.redirected(ctx, r, resp, &call)
}

// targetOf returns the target that the policies have set. They may have built
// its path from client input, so that it must not leave the backend's path, as
// with the client's own path.
func (x *exchange) targetOf(y *policy.Exchange) (*backend.Target, error) {
	t := y.Target
	switch {
	case x.unsafePath != nil && y.Request.HTTP.URL.Path != x.path.plain(x.rest): // only the original was checked
		return nil, x.unsafePath
	case x.unsafePath == nil && pathOf(y.Request.HTTP.URL).dotted(), t.URL != nil && pathOf(t.URL).dotted():
		return nil, refuseDots()
	case t.Backend != "":
		found, ok := x.g.set.Find(t.Backend)
		if !ok {
			return nil, &refusal{
				status: http.StatusInternalServerError, reason: ReasonNoTarget, kind: policy.ReasonInternal,
				message: "Backend with id '" + t.Backend + "' could not be found.",
			}
		}
		return found, nil
	case t.URL != nil:
		return x.g.targetAt(x.api, t.URL), nil
	case x.api.target == nil:
		return nil, refuseTargetless()
	}
	return x.api.target, nil
}

// Count implements policy.Host.
func (h *host) Count(_ context.Context, c policy.Count) (policy.Verdict, error) {
	return count(h.x.p.o.Limiter, c, h.x.p.o.Now()), nil
}

func count(l *limit.Limiter, c policy.Count, now time.Time) policy.Verdict {
	var v limit.Result
	switch {
	case c.Later:
		v = l.Add(c.Key, c.Calls, c.Period, c.N, now)
	case c.N == 0:
		v = l.Peek(c.Key, c.Calls, c.Period, now)
	default:
		v = l.Take(c.Key, c.Calls, c.Period, c.N, now)
	}
	if c.Protected {
		l.Protect(c.Key, c.Period)
	}
	return policy.Verdict{Allowed: v.Allowed, Remaining: v.Remaining, RetryAfter: v.RetryAfter}
}

// Wait implements policy.Host. If the last pass has sent something, the next
// one is charged to the retry budget of that target.
func (h *host) Wait(ctx context.Context, d time.Duration) error {
	if h.target != nil && !h.target.TakeRetry(time.Now()) {
		return policy.ErrNoBudget
	}
	h.again, h.target = h.target != nil, nil
	if d > 0 && backoff.Sleep(ctx.Done(), d) {
		return nil
	}
	return ctx.Err()
}
