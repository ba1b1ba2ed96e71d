package policy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"meridian/gateway/policy/expr"
	"meridian/gateway/policy/jwt"
)

// MaxSteps limits the elements that run for one request; each pass of a retry
// counts.
const MaxSteps = 10_000

// MaxTime limits how long the policies of one request may compute. Waiting does
// not count: for backends, for bodies, between the passes of a retry.
const MaxTime = 10 * time.Second

// run is the state of one request in a Program.
type run struct {
	call    *externalCall          // request that send-request is building
	suspend func(networkCall) bool // set in a branch of <wait>; see await

	x         *Exchange
	h         Host
	p         *Program
	section   section
	level     int            // level of the document whose steps run
	step      *step          // the innermost running step
	failed    *step          // the innermost failed step
	into      *expr.Response // response that return-response is creating
	depth     int
	taken     int
	began     time.Time
	idle      time.Duration // time spent waiting
	sent      bool          // forward-request has begun to send
	asking    bool          // the request is a CORS preflight; see preflightSteps
	sawCORS   bool          // the preflight has reached a <cors>
	ownsTrace bool          // context.Trace writes to this run's trace
	token     *jwt.Token    // the last token that was validated
	values    []TraceValue  // values of the current step's expressions
	hidden    hidden        // secrets to mask in traces
	fields    []field       // fields to add to the response

	responseHooks []func(context.Context) // see afterResponse
	charged       *charges                // nil until a quota or a concurrency limit runs
	tokens        *tokenUsage             // nil until a token limit or a token metric runs

	baseQuery string // query of the current base-url

	httpCache   *httpCache     // set by <http-cache>
	cacheLookup *lookupState   // set by <cache-lookup>
	clientRange *expr.Response // the backend's response, if it is a byte range that the client requested
	policyRange bool           // a policy has set the Range header of the request
	readRawBody bool           // see acceptRawBody
}

// field is a header field.
type field struct{ name, value string }

// errReturned ends a run at return-response.
var errReturned = errors.New("response returned")

// Run passes x through the sections. It leaves x.Response set, or returns ctx's
// error.
func (p *Program) Run(ctx context.Context, x *Exchange, h Host) error {
	r := p.begin(x, h)
	defer r.end()
	err := r.forth(ctx)
	switch {
	case x.Relayed:
		return err
	case err == nil || errors.Is(err, errReturned):
	case ctx.Err() != nil:
		return ctx.Err()
	default:
		if err = r.fail(ctx, err); err != nil {
			return err
		}
	}
	r.settle(ctx)
	return nil
}

// begin returns the state of a new run, with a trace if x has one.
func (p *Program) begin(x *Exchange, h Host) *run {
	r := &run{x: x, h: h, p: p, began: time.Now()}
	x.Unanswered = true
	if p.bodies != nil {
		x.Encoded.AcceptRaw = r.acceptRawBody
	}
	if x.Trace == nil {
		return r
	}
	for _, secret := range p.secrets {
		r.hidden.add(secret)
	}
	if x.Request != nil && x.Request.HTTP != nil {
		r.hidden.credentials(x.Request.HTTP.Header)
		r.hidden.subscriptionKeys(x)
	}
	x.veil = r.hidden.veil
	if x.Context.Trace == nil {
		x.Context.Trace, r.ownsTrace = r.note, true
	}
	return r
}

// end undoes the changes of begin to the context.
func (r *run) end() {
	if r.ownsTrace {
		r.x.Context.Trace = nil
	}
}

// forth runs the sections of a request as long as nothing fails.
func (r *run) forth(ctx context.Context) error {
	for s := inbound; s <= outbound; s++ {
		r.section = s
		if s == outbound && r.x.Response == nil {
			r.x.Response = NewResponse(&r.x.Context, http.StatusOK) // no request was sent
		}
		if err := r.wholeSection(ctx); err != nil {
			return err
		}
	}
	return nil
}

// part runs the current section of the document at a level.
func (r *run) part(ctx context.Context, level int) error {
	if level = r.p.definingLevel(r.section, level); level < 0 {
		if r.section == backend {
			return r.one(ctx, &r.p.last)
		}
		return nil
	}
	outer := r.level
	r.level = level
	err := r.steps(ctx, r.p.levels[level].parts[r.section].steps)
	r.level = outer
	return err
}

// steps runs elements in order.
func (r *run) steps(ctx context.Context, list []step) error {
	if r.asking {
		return r.preflightSteps(ctx, list)
	}
	for i := range list {
		if err := r.one(ctx, &list[i]); err != nil {
			return err
		}
	}
	return nil
}

// one runs an element.
func (r *run) one(ctx context.Context, s *step) error {
	if r.skipsAfterHit() {
		return r.seekCacheStore(ctx, s)
	}
	r.taken++
	if r.taken > MaxSteps {
		return limitError(fmt.Sprintf("the request ran more than %d policies", MaxSteps))
	}
	if r.worked() > MaxTime {
		return limitError(fmt.Sprintf("the policies of the request ran for more than %v", MaxTime))
	}
	around := r.step
	r.step = s
	r.depth++
	r.values = r.values[:0]
	err := performed(func() error { return s.run(ctx, r) })
	if err != nil && r.excuses(s, err) {
		r.failed = nil
		err = r.did("skipped, because the body is partial or cannot be decoded: " + err.Error())
	}
	if err != nil && r.failed == nil && !errors.Is(err, errReturned) {
		r.failed = s
		if r.x.Trace != nil {
			r.note("failed: " + err.Error())
		}
	}
	r.depth--
	r.step = around
	return err
}

func (r *run) now() time.Time { return r.x.Time() }

// worked returns how long the run has computed, without waiting.
func (r *run) worked() time.Duration {
	out := time.Since(r.began) - r.idle - r.x.Memory.Waited()
	if r.x.Request != nil {
		out -= r.x.Request.Waited()
	}
	if r.x.Response != nil {
		out -= r.x.Response.Waited()
	}
	return out
}

// waits calls a function whose duration counts as waiting.
func (r *run) waits(call func() error) error {
	began := time.Now()
	err := call()
	r.idle += time.Since(began)
	return err
}

// drop closes and removes the current response.
func (r *run) drop() {
	if old := r.x.Response; old != nil {
		r.idle += old.Waited()
		old.Discard()
	}
	r.x.Response = nil
}

// fail runs on-error. If on-error succeeds its response is used, otherwise the
// error is the response.
func (r *run) fail(ctx context.Context, cause error) error {
	r.blame(cause)
	r.section = onError
	err := r.part(ctx, len(r.p.levels)-1)
	switch {
	case err == nil || errors.Is(err, errReturned):
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	r.blame(err)
	return nil
}

// settle does what has to wait for the response: it runs the hooks and adds headers.
func (r *run) settle(ctx context.Context) {
	if r.x.Response == nil {
		r.x.Response = NewResponse(&r.x.Context, http.StatusOK)
	}
	r.runResponseHooks(ctx)
	if len(r.fields) > 0 && r.x.Response.HTTP.Header == nil {
		r.x.Response.HTTP.Header = http.Header{}
	}
	for _, f := range r.fields {
		if f.name == "Vary" {
			r.x.Response.HTTP.Header.Add(f.name, f.value) // keep the backend's Vary
			continue
		}
		r.x.Response.HTTP.Header.Set(f.name, f.value)
	}
}
