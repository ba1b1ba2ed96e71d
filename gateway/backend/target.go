package backend

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"time"

	"meridian/gateway/membudget"
	"meridian/gateway/mtls"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/record"
	"meridian/gateway/wire/grpcwire"
)

// Call holds the options and results of one Target.Do. The zero value is ready to use.
// Do does not keep it, so a Call can be reused after it has been reset to the zero value.
type Call struct {
	Timeout      time.Duration // timeout for the response headers, across all attempts; if 0, only each backend's own timeouts apply
	AfterUpload  bool          // Timeout does not run while the client is sending the body
	Retry        bool          // allow built-in retries
	ResendWrites bool          // also of idempotent writes that a backend may have received
	IsRetry      bool          // this is a retry that Target.TakeRetry allowed, so it does not count as a request in the retry budget
	HTTPVersion  string        // "1", "2" or "2or1"; defaults to the backend's setting
	AlreadyTried []string      // backends that earlier calls tried for the same request, which a pool avoids if possible

	// Path, if Rewrite is set, replaces the path of the request's URL, and the request's Host
	// is ignored. This saves the caller from copying the request.
	Rewrite       bool
	Path, RawPath string

	// ClientHost is the Host header that the client sent. Backends that keep it receive it,
	// unless the request or their credentials set another one.
	ClientHost string
	KeptHost   bool // set by Do: the last attempt used ClientHost

	// Memory is charged for the copy of a body that a retry needs. If it is nil, there is no
	// limit.
	Memory *membudget.Budget

	ClientCertificate *mtls.Certificate // presented instead of the backend's own; may be nil

	Failover   Failover   // may be nil
	Repeatable Repeatable // nil if the request must not have a second attempt

	Sent     bool           // set by Do: a backend may have received the request
	Attempts []Attempt      // set by Do: all attempts, in order
	Backend  string         // set by Do: name of the last backend tried; empty for a plain URL
	Region   string         // set by Do: region of that backend
	Addr     netip.AddrPort // set by Do: last address tried

	attemptsBuf [1]Attempt
	reserved    int // bytes reserved in Memory
}

// Attempt describes one attempt at one backend. An attempt may try several addresses if
// connections fail.
type Attempt struct {
	Backend string
	Addr    netip.AddrPort // last address tried
	Tried   int            // number of addresses tried, including the last
	Status  int            // response status; 0 if there was no response
	Took    time.Duration  // time until the response headers or the failure
	Tripped bool           // this attempt opened the circuit breaker
}

var errCallTimeout = errors.New("the request timeout expired")

// Target is a destination for requests or connections: a backend, a pool or a plain
// URL.
type Target struct {
	name    string
	kind    Kind
	single  *endpoint // nil if the target is a pool
	pool    *pool
	budget  *retryBudget // nil if the target does not support retries
	counts  *counters
	invalid error // if set, the target is invalid and every call fails with this error
}

// Do sends r and returns the response with a streaming Body. The path of r.URL is
// relative to the target's URL. r.Host is sent unchanged, and if it is empty, the backend's
// HostHeader applies. Do does not modify r, and records what it did in c.
//
// An error is an *OpenError, *AttemptError, *LocalError or *BodyError, record.ErrRelayed,
// or the error of r's context.
func (t *Target) Do(r *http.Request, c *Call) (*http.Response, error) {
	c.Attempts = c.attemptsBuf[:0]
	t.counts.requests.Add(1)
	if t.invalid != nil || t.kind != Requests {
		return nil, t.unusableError("HTTP requests")
	}
	x := callState{req: r, original: r, call: c, target: t, start: time.Now(), grpc: grpcwire.IsCall(r)}
	if r.Body != nil && r.Body != http.NoBody {
		x.body = &requestBody{body: r.Body, getBody: r.GetBody}
	}
	if c.Timeout > 0 {
		ctx, cancel := context.WithCancelCause(r.Context())
		x.req = r.WithContext(ctx)
		x.cancel = func() { cancel(nil) }
		timer := time.AfterFunc(c.Timeout, func() { cancel(errCallTimeout) })
		defer timer.Stop() // the timeout does not cover the response body
		if (x.grpc || c.AfterUpload) && x.body != nil && x.body.getBody == nil {
			paused := &callTimer{ReadCloser: x.body.body, timeout: c.Timeout, timer: timer}
			x.body.body = paused
			defer paused.stop()
		}
	}
	res, err := t.run(&x)
	c.Sent = x.sends > 0
	x.release(err)
	return res, err
}

// release releases the request body, and also the context if the call failed.
func (x *callState) release(err error) {
	x.call.Memory.Release(x.call.reserved)
	x.call.reserved = 0
	if err != nil && x.cancel != nil {
		x.cancel()
	}
	if errors.Is(err, record.ErrRelayed) {
		return // the relay may still be sending the body
	}
	if x.reader != nil {
		x.reader.markLast()
	}
	if x.body != nil && (err != nil || x.body.getBody != nil) {
		x.body.close()
	}
}

// run makes attempts until one gets a response or no further attempt is allowed.
func (t *Target) run(x *callState) (*http.Response, error) {
	var err error
	now := x.start
	if x.retryable, err = t.prepareRetries(x, now); err != nil {
		return nil, err
	}
	if x.body != nil { // buffering the body may have taken a while
		now = time.Now()
	}
	if t.pool != nil {
		x.selector, x.tried = t.pool.selectorFor(x.req, t.pool.clientOf), t.pool.memberBits(x.call.AlreadyTried)
	}
	x.loadPins()
	if x.record != nil && x.record.Restriction != nil {
		x.selector.restricted = t.restrict(x.record.Restriction)
	}
	e, m, permit, err := t.first(x, now)
	if err != nil {
		return nil, err
	}
	for {
		if m != nil {
			m, permit = x.divert(m, permit, now)
			e = m.endpoint
		}
		res, rescued, err := x.attemptTwice(e, m, permit, now)
		if rescued {
			return res, err
		}
		if err == nil {
			x.bindSession(res, m)
			return res, nil
		}
		now = time.Now()
		if m != nil {
			x.tried |= m.bit
		}
		if x.failOver(err, now) {
			return nil, record.ErrRelayed
		}
		if e, m, permit = t.next(x, e, err, now); e == nil {
			return nil, err
		}
	}
}

// first returns the backend for the first attempt, unless the request is relayed or no
// backend is available.
func (t *Target) first(x *callState, now time.Time) (*endpoint, *member, breaker.Permit, error) {
	if x.tried != 0 { // a member that has failed once is better than one that cannot be reached
		x.tried |= t.pool.privateMembers()
	}
	e, m, permit := t.choose(x.selector, x.tried, now)
	switch {
	case e != nil && e.healthy() && (m == nil || m.bit&(x.tried|x.behindGateways()) == 0):
	case x.failOver(nil, now):
		if e != nil {
			e.circuit.record(permit, breaker.Outcome{Ignored: true}, time.Now())
		}
		return nil, nil, permit, record.ErrRelayed
	case e == nil:
		return nil, nil, permit, t.rejectCall(x.selector, now)
	}
	return e, m, permit, nil
}

// next returns the backend for another attempt after e failed, or nil if there is to be
// none.
//
// After a connection failure, a pool fails over to another member regardless of the
// request method and the retry budget. That is safe because nothing was sent, and
// without it a dead member's whole share of requests would fail.
func (t *Target) next(x *callState, e *endpoint, failure error, now time.Time) (*endpoint, *member, breaker.Permit) {
	private := t.pool.privateMembers()
	x.tried |= private
	switch {
	case t.pool == nil || !x.nothingSent(failure):
		reachable := private == 0 || t.usableExcept(x.selector.denied, now)
		if x.retryable && reachable && x.limitResend(e, failure, now) && t.allowRetry(x, failure, now) {
			return t.choose(x.selector, x.tried, now)
		}
	case now.Sub(x.start) < maxAttempts*e.origin.config.timeouts.Connect:
		if m, permit := t.pool.pickUntried(x.selector, x.tried, now); m != nil {
			t.counts.retries.Add(1)
			return m.endpoint, m, permit
		}
	}
	return nil, nil, breaker.Permit{}
}

// choose picks a backend and obtains a permit for one attempt. The member is nil unless
// the target is a pool, and the endpoint is nil if no backend is available.
func (t *Target) choose(s selector, tried uint64, now time.Time) (*endpoint, *member, breaker.Permit) {
	if t.pool == nil {
		if s.denied != 0 {
			return nil, nil, breaker.Permit{}
		}
		if p, ok := t.single.circuit.admit(now); ok {
			return t.single, nil, p
		}
		return nil, nil, breaker.Permit{}
	}
	m, p := t.pool.pick(s, tried, now)
	if m == nil {
		return nil, nil, p
	}
	return m.endpoint, m, p
}

// rejectCall counts a call for which no backend was available, and returns its
// *OpenError.
func (t *Target) rejectCall(s selector, now time.Time) error {
	t.counts.refused.Add(1)
	e := &OpenError{Target: t.name, Retry: breaker.Never}
	if t.pool == nil {
		e.addSkipped(t.single, s.whyDenied(1), now)
		if rule := t.single.circuit.rule; rule != nil && s.denied == 0 {
			e.Status = rule.FailureStatus
		}
	} else {
		e.Status = t.pool.config.FailureStatus
		for _, m := range t.pool.members {
			e.addSkipped(m.endpoint, s.whyDenied(m.bit), now)
		}
	}
	if e.Retry == breaker.Never {
		e.Retry = 0
	}
	e.Status = cmp.Or(e.Status, http.StatusServiceUnavailable)
	return e
}

// addSkipped adds a backend to e.Skipped.
func (e *OpenError) addSkipped(m *endpoint, denied string, now time.Time) {
	if denied != "" {
		e.Skipped = append(e.Skipped, Skip{Member: m.name, Why: denied, Wait: breaker.Never})
		return
	}
	wait := m.circuit.wait(now)
	why := m.circuit.rejectReason(now)
	if why == "" { // it is half-open, or has only just begun to admit requests again
		why = breaker.HalfOpen.String()
	}
	e.Skipped = append(e.Skipped, Skip{Member: m.name, Why: why, Wait: wait})
	e.Retry = min(e.Retry, wait)
}
