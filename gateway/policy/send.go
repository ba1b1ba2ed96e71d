package policy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"meridian/gateway/membudget"
	"meridian/gateway/policy/expr"
)

const (
	// maxExternalBody is the largest response body that send-request accepts.
	maxExternalBody = 4 << 20
	// defaultSendSeconds is the default of the timeout attribute.
	defaultSendSeconds = 60
	// assumedBody is the body of a response that is only assumed. Most policies parse it as
	// JSON.
	assumedBody = "{}"
)

// oneWayKind is <send-one-way-request>, which sends a request in the background.
// A failed or dropped call does not affect the client.
func oneWayKind() kind {
	return kind{
		name: "send-one-way-request", in: everywhere, content: elements,
		attributes: []attr{
			{name: "mode", code: true, want: wantChoice, choices: []string{"new", "copy"}},
			{name: "timeout", code: true, want: wantNumber, min: 0, max: 86_400},
		},
		compile: func(c *compiler, e *element, t terms) runner { return compileSend(c, e, t).runOneWay },
	}
}

// sendKind is <send-request>, which sends a request and stores the response.
// ignore-error does not apply to errors in expressions or to an exhausted memory budget.
func sendKind() kind {
	return kind{
		name: "send-request", in: everywhere, content: elements,
		attributes: append(oneWayKind().attributes, attr{name: "response-variable-name", code: true}, attr{name: "ignore-error", want: wantBool}),
		compile: func(c *compiler, e *element, t terms) runner {
			o := compileSend(c, e, t)
			c.flow = outputFlow(t["response-variable-name"])
			return o.run
		},
	}
}

// outputFlow is the flow of an element that stores an external value in a variable.
func outputFlow(name *term) flow {
	if name == nil {
		return nil
	}
	return func(a *analysis, s *flowState) *flowState {
		if known := a.value(name, s); known != nil {
			s.variables[known.String()] = nil
		} else {
			s.to.Any = true // any later condition may depend on the variable
		}
		return s
	}
}

// sendElement is a compiled <send-request> or <send-one-way-request>.
type sendElement struct {
	t            terms
	steps        []step
	replacesBody bool
}

func (o *sendElement) runOneWay(ctx context.Context, r *run) error {
	call, err := o.prepare(ctx, r)
	if err != nil {
		return r.ignoreSendError(err)
	}
	defer call.message.Discard()
	if r.x.DryRun {
		return r.did(call.String() + ": not sent")
	}
	r.x.Services.SendOneWay(call.request, call.options)
	if r.x.Trace != nil {
		r.note(call.String() + ": sent in the background")
	}
	return nil
}

func (o *sendElement) run(ctx context.Context, r *run) error {
	variable := o.t["response-variable-name"].text(r)
	resp, err := o.exchange(ctx, r)
	if err != nil && (ctx.Err() != nil || !o.t["ignore-error"].isTrue(r, false) || r.ignoreSendError(err) != nil) {
		return err
	}
	switch {
	case variable != "":
		if old := r.x.Variables[variable].Response(); old != nil && old != r.x.Response {
			old.Discard() // so that polling in a retry does not accumulate bodies
		}
		r.store(variable, resp.Value())
	case resp != nil:
		r.drop()
		r.x.Response = resp
	}
	return nil
}

// oversizeError means that a body is too large for an external call. The client's request
// can still be forwarded.
type oversizeError struct{ limitError }

func (e oversizeError) Unwrap() error { return e.limitError }

// ignoreSendError returns nil if err concerns only the external call. It returns other
// errors, such as those of expressions, unchanged.
func (r *run) ignoreSendError(err error) error {
	if _, oversize := errors.AsType[oversizeError](err); oversize {
		r.failed = r.step
		err = r.noteLimit(err)
	} else if _, failed := errors.AsType[*Failure](err); !failed {
		return err
	}
	r.failed = nil
	return r.did("error ignored: " + err.Error())
}

// exchange builds and sends the request, and returns the buffered response.
func (o *sendElement) exchange(ctx context.Context, r *run) (*expr.Response, error) {
	call, err := o.prepare(ctx, r)
	if err != nil {
		return nil, err
	}
	defer call.message.Discard()
	if r.x.DryRun {
		resp := NewResponse(&r.x.Context, http.StatusOK)
		resp.SetBody([]byte(assumedBody))
		return resp, r.did(call.String() + ": not sent, assuming status 200 and the body " + assumedBody)
	}
	memory := r.x.Memory
	if r.suspend != nil { // other branches of <wait> use the request's account meanwhile
		memory = memory.Sibling()
		defer memory.Close()
	}
	var resp *expr.Response
	var body []byte
	r.await(ctx, func(ctx context.Context) { resp, body, err = call.fetch(ctx, r.x.Services, memory) })
	if err == nil && memory != r.x.Memory {
		err = r.x.Reserve(len(body))
	}
	if err != nil {
		return nil, err
	}
	if call.request.Method != http.MethodHead { // keep the Content-Length that HEAD asks for
		resp.SetReservedBody(r.x.Memory, body)
	}
	if r.x.Trace != nil {
		r.note(fmt.Sprintf("%s: status %d, %d bytes", call, resp.HTTP.StatusCode, len(body)))
	}
	return resp, nil
}

// fetch sends the request and reads the whole response within the timeout. The body is
// returned separately, reserved in memory.
func (c *externalCall) fetch(ctx context.Context, s *Services, memory *membudget.Account) (*expr.Response, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.Timeout)
	defer cancel()
	resp, err := s.Send(ctx, c.request, c.options)
	if err != nil {
		return nil, nil, c.failure(ctx, err)
	}
	out := &expr.Response{HTTP: &http.Response{
		Status: resp.Status, StatusCode: resp.StatusCode, Proto: resp.Proto, ProtoMajor: resp.ProtoMajor, ProtoMinor: resp.ProtoMinor,
		Header: resp.Header.Clone(), Body: http.NoBody,
	}}
	defer func() { _ = resp.Body.Close() }() // read only
	if resp.StatusCode == http.StatusSwitchingProtocols {
		return nil, nil, c.failure(ctx, errors.New("the server switched protocols"))
	}
	if c.needsWholeBody {
		if err := requireWholeBody(out.HTTP); err != nil {
			return nil, nil, err
		}
	}
	body, err := memory.ReadAll(resp.Body, maxExternalBody+1)
	switch {
	case membudget.Temporary(err) || errors.Is(err, membudget.ErrTooLarge):
		return nil, nil, expr.BudgetError(err)
	case err != nil:
		return nil, nil, c.failure(ctx, err)
	case len(body) > maxExternalBody:
		memory.Release(len(body))
		return nil, nil, oversizeError{limitError(fmt.Sprintf("the response body is longer than %d bytes", maxExternalBody))}
	}
	return out, body, nil
}

// failure converts an error of the call to the form that on-error sees.
// Its status is 500 even after a timeout, whereas a timeout of the backend gives 504.
func (c *externalCall) failure(ctx context.Context, err error) *Failure {
	host := c.request.URL.Host
	if deadline, _ := ctx.Deadline(); errors.Is(err, context.DeadlineExceeded) || !time.Now().Before(deadline) {
		return &Failure{Reason: ReasonTimeout, Message: "The request to " + host + " timed out.", Status: http.StatusInternalServerError}
	}
	return &Failure{Reason: ReasonConnection, Message: fmt.Sprintf("The request to %s failed: %v.", host, err)}
}
