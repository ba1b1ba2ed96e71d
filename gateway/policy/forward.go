package policy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"meridian/gateway/policy/expr"
)

// MaxBuffered is the largest request body that buffer-request-body buffers for a retry.
// A larger body is streamed and can be sent only once.
const MaxBuffered = 8 << 20

// forwardKind is <forward-request>.
func forwardKind() kind {
	return kind{
		name: "forward-request", in: in(backend),
		attributes: []attr{
			{name: "timeout", code: true, want: wantNumber, min: 0, max: 86_400},
			{name: "timeout-ms", code: true, want: wantNumber, min: 0, max: 86_400_000},
			{name: "http-version", want: wantChoice, choices: []string{"1", "2or1", "2"}},
			{name: "follow-redirects", code: true, want: wantBool},
			{name: "buffer-request-body", code: true, want: wantBool},
			{name: "buffer-response", code: true, want: wantBool}, // no effect: answers are streamed
			{name: "fail-on-error-status-code", code: true, want: wantBool},
		},
		compile: compileForward,
	}
}

// forward is a <forward-request>; without terms it is the default one.
type forward struct{ t terms }

func compileForward(c *compiler, e *element, t terms) runner {
	if t["timeout"] != nil && t["timeout-ms"] != nil {
		c.refuse(e.src, t["timeout-ms"].at, "timeout and timeout-ms cannot both be set")
		return nil
	}
	if follow := t["follow-redirects"]; follow != nil && !strings.EqualFold(follow.constant(), "false") {
		c.references = append(c.references, Reference{Kind: RefRedirect, Scope: c.scope})
	}
	c.flow = forwardFlow
	return (&forward{t: t}).run
}

func (o *forward) run(ctx context.Context, r *run) error {
	f := Forward{
		Timeout:           time.Duration(o.t["timeout"].number(r, 0))*time.Second + time.Duration(o.t["timeout-ms"].number(r, 0))*time.Millisecond,
		HTTPVersion:       o.t["http-version"].constant(),
		FollowRedirects:   o.t["follow-redirects"].isTrue(r, false),
		BufferRequest:     o.t["buffer-request-body"].isTrue(r, false),
		FailOnErrorStatus: o.t["fail-on-error-status-code"].isTrue(r, false),
	}
	r.drop()
	r.x.Unanswered = false
	if err := r.ready(&f); err != nil {
		return err
	}
	if err := r.send(ctx, f); err != nil || !f.FailOnErrorStatus || r.x.Response == nil {
		return err
	}
	if status := r.x.Response.HTTP.StatusCode; status >= 400 && status <= 599 {
		return &Failure{Reason: ReasonErrorStatus, Message: fmt.Sprintf("The backend answered with status %d.", status), Status: status}
	}
	return nil
}

// send calls the host. After a timeout it sets a response that conditions can
// read.
func (r *run) send(ctx context.Context, f Forward) error {
	start := r.now()
	whole := r.requestReadableBody(r.p.bodies.ofBackend(), r.x.Request.HTTP.Method, r.x.Request.HTTP.Header)
	err := r.tokens.forward(ctx, r, f)
	if resp := r.x.Response; err == nil && resp != nil {
		if whole {
			err = requireWholeBody(resp.HTTP)
		} else if !r.policyRange && isByteRange(resp.HTTP) {
			r.clientRange = resp
		}
	}
	if err == nil {
		if r.x.Trace != nil {
			r.note(r.outcome(r.now().Sub(start)))
		}
		return nil
	}
	if failure, ok := errors.AsType[*Failure](err); ok && failure.Reason == ReasonTimeout && ctx.Err() == nil {
		r.x.Response = NewResponse(&r.x.Context, failure.status())
	}
	return err
}

// outcome returns a text with the backend's response.
func (r *run) outcome(took time.Duration) string {
	to := "the API's backend"
	switch {
	case r.x.Target.Backend != "":
		to = "backend " + r.x.Target.Backend
	case r.x.Target.URL != nil:
		to = r.x.Target.URL.Redacted()
	}
	req := r.x.Request.HTTP
	message := fmt.Sprintf("%s %s to %s", req.Method, req.URL.RequestURI(), to)
	if r.x.Response == nil {
		return message + " (not sent)"
	}
	if r.x.DryRun {
		return fmt.Sprintf("%s: not sent, assuming status %d", message, r.x.Response.HTTP.StatusCode)
	}
	return fmt.Sprintf("%s: %d after %v", message, r.x.Response.HTTP.StatusCode, took)
}

// ready rewinds the request body. It fails if the body was already sent and was not
// buffered.
func (r *run) ready(f *Forward) error {
	req := r.x.Request
	if f.BufferRequest {
		_, err := req.Body(r.x.Memory, MaxBuffered)
		switch failed, _ := errors.AsType[*expr.Error](err); {
		case failed != nil && failed.Budget:
			return err
		case failed != nil && failed.Kind == expr.Limit:
			f.BufferRequest = false
		case err != nil:
			return &Failure{Reason: ReasonClient, Message: "reading the request body: " + err.Error(), Status: http.StatusBadRequest}
		}
	}
	body := req.HTTP.Body != nil && req.HTTP.Body != http.NoBody && req.HTTP.ContentLength != 0
	if !req.Rewind() && r.sent && body {
		return &Failure{
			Reason:  ReasonConnection,
			Message: "The request body was already sent and was not buffered; set buffer-request-body=\"true\".",
		}
	}
	r.sent = true
	return nil
}
