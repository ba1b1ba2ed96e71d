package expr

import (
	"net/http"
	"slices"
)

// Static is the part of a Context that is known before any request arrives.
type Static struct {
	API        API
	Operation  Operation
	Deployment Deployment
	Variables  map[string]*Value // a nil entry means that the value depends on the request
	Consumers  bool              // requests can have a subscription or a product
	NoSecrets  bool              // values that contain a secret count as unknown

	onlyStatus bool // nothing is known except the status of the response; see EvalForStatus
}

// needsRequest is the panic value that aborts EvalStatic when an expression reads request data. It
// is not an *Error, so the expression cannot catch it.
type needsRequest struct{}

// EvalStatic tries to evaluate the expression without a request or a backend response. known is
// false if the result depends on the request, the time or a random number. It is also false if the
// evaluation fails.
func (p *Program) EvalStatic(s *Static) (v Value, known bool) {
	x := &Context{API: s.API, Operation: s.Operation, Deployment: s.Deployment, Unanswered: true, static: s}
	var err error
	known = withoutRequest(func() { v, err = p.Eval(x) })
	return v, known && err == nil
}

// EvalForStatus is like EvalStatic, but knows only the status code of context.Response.
func (p *Program) EvalForStatus(status int) (v Value, known bool) {
	unknown := []string{
		"context.Api", "context.Operation", "context.Deployment", "context.LastError", "context.Tracing", "context.Elapsed",
	}
	if slices.ContainsFunc(unknown, p.reads.Includes) {
		return null(), false
	}
	x := &Context{
		Response: &Response{HTTP: &http.Response{StatusCode: status}},
		static:   &Static{Consumers: true, onlyStatus: true},
	}
	var err error
	known = withoutRequest(func() { v, err = p.Eval(x) })
	return v, known && err == nil
}

// responseDetails returns the response in v. It must be used for everything except the status code,
// and panics during EvalForStatus.
func (x *Context) responseDetails(v Value) *Response {
	if x != nil && x.static != nil && x.static.onlyStatus {
		panic(needsRequest{})
	}
	return v.o.(*Response)
}

// IsTrue reports whether v is the boolean true.
func (v Value) IsTrue() bool { return v.k == kBool && v.bool() }

// withoutRequest runs fn, and reports whether it finished without needing a
// request.
func withoutRequest(fn func()) (finished bool) {
	defer func() { _, _ = recovered[needsRequest](recover()) }()
	fn()
	return true
}

// perRequest must be called before request-dependent data is read. It panics during EvalStatic,
// which has no request, and otherwise returns x.
func (x *Context) perRequest() *Context {
	if x.static != nil {
		panic(needsRequest{})
	}
	return x
}

// perConsumer must be called before the subscription, product or user is read. During EvalStatic,
// it panics if these can differ between requests. Otherwise it returns x.
func (x *Context) perConsumer() *Context {
	if x.static != nil && x.static.Consumers {
		panic(needsRequest{})
	}
	return x
}

// variable returns context.Variables[name].
func (x *Context) variable(name string) (Value, bool) {
	if x.static == nil {
		v, ok := x.Variables[name]
		return v, ok
	}
	switch v, ok := x.static.Variables[name]; {
	case !ok && !x.static.onlyStatus:
		return Value{}, false
	case v != nil:
		return *v, true
	}
	panic(needsRequest{})
}

// staticLogical evaluates || or && during EvalStatic. stop is true for || and false for &&. The
// result may be known even if one operand is not, as in "unknown || true".
func (f *frame) staticLogical(stop bool, x, y code) Value {
	var left Value
	depth := len(f.stack)
	known := withoutRequest(func() { left = x(f) })
	f.stack = f.stack[:depth]
	if known && left.bool() == stop {
		return boolean(stop)
	}
	right := y(f)
	if !known && right.bool() != stop {
		panic(needsRequest{})
	}
	return right
}
