package backend

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"time"

	"meridian/gateway/breaker"
)

// Call is one use of a target. The zero Call is ready; it is used once.
type Call struct {
	Timeout     time.Duration // up to the header of the answer, for all attempts together; 0: each attempt has its backend's
	Retry       bool          // built-in retries are allowed
	Repetition  bool          // it is a retry allowed by Target.Repeat, and does not count as a request for the retry budget
	HTTPVersion string        // "1", "2" or "2or1"; "": the backend's
	Asked       []string      // backends of earlier calls for the same request: a pool chooses others if possible

	Attempts []Attempt      // result, in order
	Backend  string         // result: name of the last backend; "" for a URL
	Region   string         // result: its region
	Addr     netip.AddrPort // result: the last address

	room [2]Attempt
}

// Attempt is one attempt at one backend. Failed connections are tries of
// addresses, not attempts: Tried counts them.
type Attempt struct {
	Backend string
	Addr    netip.AddrPort // the last one tried
	Tried   int            // number of addresses, including the last
	Status  int            // of the answer; 0: none
	Err     error
	Took    time.Duration // up to the header of the answer, or to the failure
	Tripped bool          // the breaker opened because of it
}

var errCallTime = errors.New("the call's time is over")

// Target is a destination of requests or connections: a backend, a pool, or a
// URL.
type Target struct {
	name   string
	kind   Kind
	only   *endpoint // nil: a pool
	pool   *pool
	repeat *budget // nil: there are no retries
	counts *counts
	broken error // why it can never be used; nil: it can
}

// Do sends r and returns the answer, whose Body streams. r.URL is the path
// below the target's URL and the query; r.Host is sent unchanged, "" is the
// backend's. r itself is not changed. The results are written to c. Errors are
// *OpenError, *AttemptError, *LocalError, *BodyError or the context's.
func (t *Target) Do(r *http.Request, c *Call) (*http.Response, error) {
	c.Attempts = c.room[:0]
	t.counts.requests.Add(1)
	if t.broken != nil || t.kind != Requests {
		return nil, t.unfit("sent requests")
	}
	x := exchange{r: r, plain: r, call: c, target: t, start: time.Now()}
	if r.Body != nil && r.Body != http.NoBody {
		x.body = &source{body: r.Body, again: r.GetBody}
	}
	if c.Timeout > 0 {
		ctx, cancel := context.WithCancelCause(r.Context())
		x.r = r.WithContext(ctx)
		x.stop = func() { cancel(nil) }
		timer := time.AfterFunc(c.Timeout, func() { cancel(errCallTime) })
		defer timer.Stop() // when the header of the answer has arrived
	}
	res, err := t.run(&x)
	x.end(err)
	return res, err
}

// end releases the body, and the context if there is no answer.
func (x *exchange) end(err error) {
	if err != nil && x.stop != nil {
		x.stop()
	}
	if x.up != nil {
		x.up.settle()
	}
	if x.body != nil && (err != nil || x.body.again != nil) {
		x.body.close()
	}
}

// run makes attempts until one has an answer or no other is allowed.
func (t *Target) run(x *exchange) (*http.Response, error) {
	var err error
	now := x.start
	if x.again, err = t.mayRepeat(x, now); err != nil {
		return nil, err
	}
	if x.body != nil { // it may have been read
		now = time.Now()
	}
	if t.pool != nil {
		x.session, x.tried = t.pool.session(x.r), t.pool.set(x.call.Asked)
	}
	e, m, permit := t.choose(x.session, x.tried, now)
	if e == nil {
		return nil, t.open(now)
	}
	for {
		res, err := x.attempt(e, permit, now)
		if err == nil {
			if m != nil {
				t.pool.keep(res, m, x.session, x.r)
			}
			return res, nil
		}
		now = time.Now()
		if m != nil {
			x.tried |= m.bit
		}
		if e, m, permit = t.next(x, e, err, now); e == nil {
			return nil, err
		}
	}
}

// next returns the backend for another attempt after e failed; nil: there is
// none. After a failed connection it is the next member of the pool, whatever the
// request and the budget: nothing was sent, and while a member is down its share
// of the requests would fail.
func (t *Target) next(x *exchange, e *endpoint, failure error, now time.Time) (*endpoint, *member, breaker.Permit) {
	switch {
	case t.pool == nil || !x.unsent(failure):
		if x.again && t.another(x, failure, now) {
			return t.choose(x.session, x.tried, now)
		}
	case now.Sub(x.start) < mostAttempts*e.origin.way.timeouts.Connect:
		if m, permit := t.pool.other(x.session, x.tried, now); m != nil {
			t.counts.retries.Add(1)
			return m.endpoint, m, permit
		}
	}
	return nil, nil, breaker.Permit{}
}

// choose returns a backend that admits one attempt, and its member of the pool;
// nil: none does.
func (t *Target) choose(session string, tried uint64, now time.Time) (*endpoint, *member, breaker.Permit) {
	if t.pool == nil {
		if p, ok := t.only.circuit.admit(now); ok {
			return t.only, nil, p
		}
		return nil, nil, breaker.Permit{}
	}
	m, p := t.pool.pick(session, tried, now)
	if m == nil {
		return nil, nil, p
	}
	return m.endpoint, m, p
}

// open counts a call without an attempt, and returns the reason.
func (t *Target) open(now time.Time) error {
	t.counts.refused.Add(1)
	e := &OpenError{Target: t.name, Retry: breaker.Never}
	if t.pool == nil {
		e.skip(t.only, now)
		if rule := t.only.circuit.rule; rule != nil {
			e.Status = rule.FailureStatus
		}
	} else {
		e.Status = t.pool.status
		for _, m := range t.pool.members {
			e.skip(m.endpoint, now)
		}
	}
	if e.Retry == breaker.Never {
		e.Retry = 0
	}
	e.Status = cmp.Or(e.Status, http.StatusServiceUnavailable)
	return e
}

// skip adds a backend that was passed over.
func (e *OpenError) skip(m *endpoint, now time.Time) {
	wait := m.circuit.wait(now)
	why := m.circuit.why(now)
	if why == "" { // it admits only some requests, or has just begun to admit
		why = breaker.HalfOpen.String()
	}
	e.Skipped = append(e.Skipped, Skip{Member: m.name, Why: why, Wait: wait})
	e.Retry = min(e.Retry, wait)
}
