package pipeline

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/gateway/policy"
	"meridian/gateway/policy/subscription"
	"meridian/gateway/record"
	"meridian/gateway/wire/urlpath"
)

// Explanation is what would happen to a request now.
type Explanation struct {
	API       string            // name; "": none matches
	Path      string            // of the API
	Operation string            // name; "": none
	Template  string            // of the operation
	Params    map[string]string // of the template
	Plain     bool              // the policies only forward
	Policies  []policy.TraceEntry
	Forwards  []Forwarding // in order; more than one with retries
	Status    int          // of the response; 0: the backend's
	Reason    string       // why the gateway generated the response; empty if it comes from a policy or the backend
	Message   string       // the reason in words
	Version   uint64       // of the generation: grows with each Apply

	Subscription, Product string // names; empty if the request has none

	Location   string // header of a response from the policies
	Key        string // the key in the service document that has produced the response, if any
	KeyMessage string // the reason that it gives

	Failover record.CanServe // set if this gateway has no usable backend for the request
	// FailoverOptional is record.Failover.Optional.
	FailoverOptional bool
}

// Forwarding is a request that would be sent to a backend.
type Forwarding struct {
	Method string
	Host   string // "": the backend's
	Path   string // below the backend's URL
	Query  string
	backend.Explanation

	rawPath string
}

// EscapedPath returns Path as it would be sent. If a secret in Path has been masked, the
// original encoding no longer matches and is ignored.
func (f *Forwarding) EscapedPath() string {
	return (&url.URL{Path: f.Path, RawPath: f.rawPath}).EscapedPath()
}

// Explain runs a request through the live generation without sending anything.
// Every backend is assumed to return 200 without a body. Limits are checked but
// not counted, and pauses are skipped.
func (p *Pipeline) Explain(ctx context.Context, r *http.Request, a Arrival) Explanation {
	g := p.live.Load()
	if g == nil {
		return explainRefusal(Explanation{}, refusePlanless())
	}
	urlpath.Preserve(r.URL)
	e := explaining{p: p, g: g, in: r.WithContext(ctx), arrival: a, now: p.o.Now()}
	e.out.Version = g.number
	return e.explain()
}

// explaining is an exchange that sends nothing. It implements policy.Host.
type explaining struct {
	exchange
	arrival Arrival
	now     time.Time
	out     Explanation
}

func (e *explaining) explain() Explanation {
	if reason := record.RefusesMethod(e.in.Method); reason != "" {
		return explainRefusal(e.out, &refusal{status: http.StatusNotImplemented, reason: reason, message: "The gateway does not forward requests with the method " + e.in.Method})
	}
	claimed, no := e.g.claim(&e.match, e.in)
	if no != nil {
		return explainRefusal(e.out, no)
	}
	e.checkHost()
	announced := e.announced(e.arrival.Scheme)
	for _, meant := range announced.corsCandidates() {
		trial := *e
		trial.exchange = meant
		trial.names()
		y := trial.watched()
		if err := trial.program().Preflight(e.in.Context(), y, &trial); err == nil && y.Response != nil {
			trial.noteResponse(y)
			return trial.out
		}
	}
	if !claimed && !e.adopt(announced) || !e.answersOver(e.in, e.arrival.Scheme) {
		if e.api == nil && e.g.unclaimed != nil {
			out := *e.in
			out.Host = e.clientHost
			return e.answer(e.send(e.g.unclaimed, &out))
		}
		return e.unmatched()
	}
	return e.matchedRequest()
}

// matchedRequest explains a request that matches an API, and one of its operations if it has any.
func (e *explaining) matchedRequest() Explanation {
	e.names()
	if e.api.config.ClientRules.Exceeds(e.in.ContentLength) {
		return explainRefusal(e.out, &refusal{
			status: http.StatusRequestEntityTooLarge, reason: record.ReasonLargeBody, message: "The body is larger than maxBodySize",
		})
	}
	if d, ok := e.authorize(); !ok {
		no := d.refusal()
		if d.unchecked {
			return explainRefusal(e.out, no)
		}
		e.out.Subscription = d.subscription
		return e.rejected(no, e.onKeyError(no))
	}
	e.out.Subscription, e.out.Product = e.consumer.names()
	if e.out.Plain = e.program().Plain(); !e.out.Plain {
		return e.run()
	}
	if e.api.target == nil {
		return explainRefusal(e.out, refuseTargetless())
	}
	out := e.outgoing()
	out.Host = ""
	return e.answer(e.send(e.api.target, e.withoutKeys(out, policy.KeySet{})))
}

// names fills in the API and operation.
func (e *explaining) names() {
	e.out.API, e.out.Path = e.api.about.Name, e.api.config.Path
	if e.op != nil {
		e.out.Operation, e.out.Template, e.out.Params = e.op.name, e.op.text, e.matched()
		for key := range subscription.InQuery(e.in.URL.RawQuery, e.api.about.KeyNames.Query) {
			maps.DeleteFunc(e.out.Params, func(_, value string) bool { return value == key })
		}
	}
}

// unmatched explains the 404 and the result of on-error.
func (e *explaining) unmatched() Explanation {
	if e.api != nil {
		e.out.API, e.out.Path = e.api.about.Name, e.api.config.Path
	}
	if !e.around().Handles() {
		return explainRefusal(e.out, e.notFound())
	}
	return e.rejected(e.notFound(), e.handle)
}

// rejected explains the response that onError produces for a refused request.
func (e *explaining) rejected(no *refusal, onError policyFunc) Explanation {
	y := e.watched()
	if err := onError(e.in.Context(), y, e); err != nil {
		return e.answer(err)
	}
	out := explainRefusal(e.out, no)
	out.Status = y.Response.HTTP.StatusCode
	return out
}

func (e *explaining) answer(err error) Explanation {
	if err != nil {
		return explainRefusal(e.out, refusalOf(context.Background(), err))
	}
	return e.out
}

func explainRefusal(out Explanation, r *refusal) Explanation {
	out.Status, out.Reason, out.Message = r.status, r.reason, r.message
	if r.reason == ReasonProtocol {
		out.Message = r.err.Error()
	}
	return out
}

// send records the request that would be sent.
func (e *explaining) send(t *backend.Target, r *http.Request) error {
	f := Forwarding{
		Method: r.Method, Host: r.Host, Path: r.URL.Path, rawPath: r.URL.RawPath,
		Query: e.g.maskKeys(r.URL.RawQuery), Explanation: t.ExplainRequest(r, e.arrival.Client, e.now),
	}
	if f.Host == "" && f.KeepsHost {
		f.Host = e.clientHost
	}
	if rec := record.Of(r.Context()); len(e.out.Forwards) == 0 && (f.URL == "" || t.OffersRelay(rec, e.now)) {
		e.out.Failover = e.demand().canServe(rec.Restriction, t)
		e.out.FailoverOptional = f.URL != "" && t.UsableFor(rec.Restriction, e.now)
	}
	e.out.Forwards = append(e.out.Forwards, f)
	switch {
	case f.URL != "":
		return nil
	case f.Refused != "":
		out := attemptRefusal(&backend.AttemptError{Backend: f.Target, Reason: breaker.BackendConnectionFailure})
		out.message += ": " + f.Refused
		return out
	}
	open := &backend.OpenError{Target: f.Target, Retry: f.Retry}
	for i := range f.Members {
		open.Skipped = append(open.Skipped, backend.Skip{Member: f.Members[i].Backend, Why: f.Members[i].Why, Wait: f.Members[i].Wait})
	}
	return open
}

// run applies the policies to the request.
func (e *explaining) run() Explanation {
	if e.unsafePath != nil && e.program().ReadsPath() {
		return explainRefusal(e.out, e.unsafePath)
	}
	y := e.watched()
	switch err := e.program().Run(e.in.Context(), y, e); {
	case err != nil:
		return explainRefusal(e.out, &refusal{status: http.StatusInternalServerError, reason: ReasonInternal, message: err.Error()})
	case y.Response == nil || y.Response.HTTP == nil:
		return explainRefusal(e.out, &refusal{status: http.StatusInternalServerError, reason: ReasonInternal, message: "the policies produced no response"})
	case len(e.out.Forwards) == 0 || y.Response.HTTP.StatusCode != http.StatusOK:
		e.noteResponse(y)
	}
	return e.out
}

// noteResponse records a response that the policies have produced, and the key of the API that caused it.
func (e *explaining) noteResponse(y *policy.Exchange) {
	e.out.Status = y.Response.HTTP.StatusCode
	e.out.Location = y.Veil(e.p.MaskKeys(y.Response.HTTP.Header.Get("Location")))
	if len(e.out.Forwards) > 0 {
		return
	}
	for _, step := range e.out.Policies {
		if step.Section == "inbound" || step.Section == "backend" { // the last of these has ended the request
			e.out.Key, e.out.KeyMessage = step.Key, strings.TrimPrefix(step.Message, "failed: ")
		}
	}
}

// watched returns the initial state for the policies and records each step.
func (e *explaining) watched() *policy.Exchange {
	y := e.begin(e.arrival)
	y.DryRun = true
	if y.Request.HTTP.Body == nil {
		y.Request.HTTP.Body = http.NoBody
	}
	y.Tracing = true
	y.Trace = func(entry policy.TraceEntry) { e.out.Policies = append(e.out.Policies, entry) }
	return y
}

// Forward implements policy.Host.
func (e *explaining) Forward(_ context.Context, y *policy.Exchange, _ policy.Forward) error {
	target, err := e.targetOf(y)
	if err == nil {
		err = e.send(target, e.withoutKeys(y.Request.HTTP, y.KeySet))
		f := &e.out.Forwards[len(e.out.Forwards)-1]
		for _, text := range []*string{&f.Host, &f.Path, &f.Query, &f.Target, &f.URL} {
			*text = y.Veil(*text)
		}
	}
	if err != nil {
		r := refusalOf(context.Background(), err)
		e.out.Reason, e.out.Message = r.reason, y.Veil(r.message)
		r.show(y)
		return r.failure()
	}
	e.out.Reason, e.out.Message = "", ""
	y.Response = policy.NewResponse(&y.Context, http.StatusOK)
	return nil
}

// Count implements policy.Host: it checks the limit and counts nothing.
func (e *explaining) Count(_ context.Context, c policy.Count) (policy.Verdict, error) {
	if c.Later {
		return policy.Verdict{Allowed: true}, nil
	}
	c.N = 0
	return count(e.p.o.Limiter, c, e.now), nil
}

// Wait implements policy.Host: it returns at once.
func (e *explaining) Wait(ctx context.Context, _ time.Duration) error { return ctx.Err() }
