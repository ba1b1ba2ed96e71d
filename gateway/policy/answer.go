package policy

import (
	"context"
	"net/http"
	"strconv"

	"golang.org/x/net/http/httpguts"
)

// returnKind is <return-response>: it ends the run with a 200 without a body,
// or with the response that its children and a variable define.
func returnKind() kind {
	return kind{
		name: "return-response", in: everywhere, content: elements,
		attributes: []attr{{name: "response-variable-name", want: wantName}},
		compile:    compileReturn,
	}
}

type answer struct {
	variable string
	steps    []step
}

func compileReturn(c *compiler, e *element, t terms) runner {
	if !c.only(e, "set-status", "set-header", "set-body") {
		return nil
	}
	outer := c.response
	c.response = true
	o := &answer{variable: t["response-variable-name"].constant(), steps: c.steps(e.children)}
	c.response, c.flow = outer, endFlow
	return o.run
}

// run creates the new response separately, so that expressions can still read
// the existing one.
func (o *answer) run(ctx context.Context, r *run) error {
	into := NewResponse(&r.x.Context, http.StatusOK)
	if o.variable != "" {
		if held := r.x.Variables[o.variable].Response(); held != nil {
			into = held
			if held != r.x.Response && held.HTTP.Body == http.NoBody {
				held.SetBody(nil) // a response to HEAD declares a length that it does not have
			}
		}
	}
	self := r.step
	r.into = into
	err := r.steps(ctx, o.steps)
	r.into = nil
	if err != nil {
		return err
	}
	if r.x.Response != into {
		r.drop()
	}
	r.x.Response = into
	if r.x.Trace != nil {
		r.step = self
		r.note("returned with status " + strconv.Itoa(into.HTTP.StatusCode))
	}
	return errReturned
}

// mockKind is <mock-response>: a response without a backend. Operations have no
// examples here, so it has no body; API Management does the same if there are
// no examples.
func mockKind() kind {
	return kind{
		name: "mock-response", in: in(inbound, outbound, onError),
		attributes: []attr{
			{name: "status-code", code: true, want: wantNumber, min: 200, max: 599},
			{name: "content-type", code: true, want: wantName},
		},
		compile: compileMock,
	}
}

func compileMock(c *compiler, e *element, t terms) runner {
	c.warn(e.src, e.at, "<mock-response> returns an empty body because operations have no examples in Meridian; to return a body, use <return-response> with <set-body>")
	code, form := t["status-code"], t["content-type"]
	c.flow = endFlow
	return func(_ context.Context, r *run) error {
		status := code.number(r, http.StatusOK)
		into := NewResponse(&r.x.Context, status)
		if form != nil {
			value := form.name(r)
			if !httpguts.ValidHeaderFieldValue(value) {
				return form.invalid(value)
			}
			into.HTTP.Header.Set("Content-Type", value)
		}
		r.drop()
		r.x.Response = into
		if r.x.Trace != nil {
			r.note("returned with status " + strconv.Itoa(status))
		}
		return errReturned
	}
}
