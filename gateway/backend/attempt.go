package backend

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"meridian/gateway/breaker"
	"meridian/gateway/h1"
)

const mostAttempts = 3 // of one call, with the built-in retries

// exchange is the state of one call over all its attempts.
type exchange struct {
	r       *http.Request // with the call's deadline, if it has one
	plain   *http.Request // unchanged
	call    *Call
	body    *source // nil: none
	up      *upload // of the last try; nil: none
	stop    func()  // ends the context with the deadline; nil: there is none
	target  *Target
	start   time.Time
	again   bool   // it may be repeated although it was sent
	session string // that the client asks to continue
	tried   uint64 // members of the pool that were tried before
}

// attempt sends the request to e once, with the permit p of its circuit.
func (x *exchange) attempt(e *endpoint, p breaker.Permit, now time.Time) (*http.Response, error) {
	recorded := false
	defer func() {
		if !recorded { // a panic says nothing about the backend
			e.circuit.record(p, breaker.Outcome{Ignored: true}, time.Now())
		}
	}()
	did := Attempt{Backend: e.name}
	res, err := x.send(e, &did, now)
	end := time.Now()
	var o breaker.Outcome
	if err != nil {
		o, err = x.judge(e, err)
	} else {
		o = breaker.Outcome{Status: res.StatusCode, RetryAfter: retryAfter(res, end)}
	}
	recorded = true
	did.Tripped = e.circuit.record(p, o, end)
	did.Status, did.Err, did.Took = o.Status, err, end.Sub(now)
	e.counts.attempts[outcomeOf(o, err)].Add(1)
	c := x.call
	c.Attempts = append(c.Attempts, did)
	c.Backend, c.Region, c.Addr = e.name, e.region, did.Addr
	return res, err
}

// send tries addresses until a connection succeeds, and returns the result of
// the request on it.
func (x *exchange) send(e *endpoint, did *Attempt, now time.Time) (*http.Response, error) {
	if err := e.simulatedFailure(); err != nil {
		return nil, err
	}
	list, err := e.origin.roster(x.r.Context(), now)
	if err != nil {
		return nil, &ConnectError{Err: err}
	}
	f := new(flight)
	f.prepare(x.r, e)
	v := versionOf(x.r, x.call.HTTPVersion, e.version, e.origin.way.secure)
	w := walk{list: list, most: mostTries}
	for {
		a := w.next(e.origin, now)
		if a == nil && w.most == mostTries && !x.target.others(e, x.tried, now) {
			a = w.renewed(x.r.Context(), e.origin) // the only remaining chance are new addresses; try that once
		}
		if a == nil {
			return nil, w.failure
		}
		did.Addr, did.Tried = a.addr, w.n
		res, err := x.try(e, f, a, v, now)
		if err == nil {
			return res, nil
		}
		if !x.unsent(err) {
			return nil, err // partly sent, or the caller has given up
		}
		w.failed(err)
		now = time.Now()
	}
}

// try sends the request to one address.
func (x *exchange) try(e *endpoint, f *flight, a *address, v version, now time.Time) (*http.Response, error) {
	if x.body != nil {
		up, err := x.body.try()
		if err != nil {
			return nil, err
		}
		x.up, f.req.Body, f.req.GetBody = up, up, x.body.again
	}
	l := a.lines.get(v, now, func(v version) http.RoundTripper { return e.origin.connect(a, v) }, e.origin.way.timeouts.Age)
	l.users.Add(1)
	if a.gone.Load() || e.origin.retired.Load() {
		l.retired.Store(true) // it ends with this request
	}
	e.counts.inFlight.Add(1)
	carried := false
	defer func() {
		if !carried {
			e.counts.inFlight.Add(-1)
			l.leave()
		}
	}()
	res, err := l.trip.RoundTrip(&f.req)
	if err != nil {
		return nil, err
	}
	carried = true
	disown(res.Header)
	f.down = download{ReadCloser: res.Body, line: l, counts: e.counts, cancel: x.stop}
	if w, ok := res.Body.(io.Writer); ok && res.StatusCode == http.StatusSwitchingProtocols {
		res.Body = conversation{&f.down, w}
	} else {
		res.Body = &f.down
	}
	return res, nil
}

// unsent reports whether an attempt failed before anything of the request was
// sent.
func (x *exchange) unsent(err error) bool {
	var refused *ConnectError
	return errors.As(err, &refused) && x.r.Context().Err() == nil && (x.body == nil || !x.body.begun.Load())
}

// judge returns what a failure means for the breaker, and the error for the
// caller.
func (x *exchange) judge(e *endpoint, err error) (breaker.Outcome, error) {
	if gone := x.plain.Context().Err(); gone != nil {
		return breaker.Outcome{Ignored: true}, gone
	}
	var refused *ConnectError
	var timed interface{ Timeout() bool }
	o := breaker.Outcome{Detail: err.Error()}
	switch {
	case x.ownFault(err) != nil:
		o.Ignored = true
		return o, x.ownFault(err)
	case asLocal(err):
		o.Ignored = true
		return o, &LocalError{Backend: e.name, Err: err}
	case x.r.Context().Err() != nil: // the call's time is over; if the client used it up, that says nothing about the backend
		o.Reason, o.Ignored = breaker.Timeout, x.up.awaited()
	case errors.As(err, &refused):
		o.Reason = breaker.BackendConnectionFailure
	case errors.As(err, &timed) && timed.Timeout():
		o.Reason = breaker.Timeout
	default:
		o.Reason = breaker.ServerErrors
	}
	return o, &AttemptError{Backend: e.name, Reason: o.Reason, Err: err}
}

// ownFault returns the error in the request itself, if err is one.
func (x *exchange) ownFault(err error) error {
	var unread *BodyError
	var body *h1.BodyError
	var request *h1.RequestError
	switch {
	case errors.As(err, &unread):
		return unread
	case x.body != nil && x.body.failed.Load() != nil:
		return &BodyError{Err: *x.body.failed.Load()}
	case errors.As(err, &body), errors.As(err, &request):
		return &BodyError{Err: err}
	}
	return nil
}

const longestRetryAfter = 366 * 24 * time.Hour

// retryAfter parses the Retry-After of a failed answer: seconds or a date (RFC
// 9110 §10.2.3). 0: there is no valid one.
func retryAfter(res *http.Response, now time.Time) time.Duration {
	if res.StatusCode < 400 && res.StatusCode/100 != 3 {
		return 0
	}
	text := res.Header.Get("Retry-After")
	if text == "" {
		return 0
	}
	if n, err := strconv.ParseUint(text, 10, 31); err == nil {
		return min(time.Duration(n)*time.Second, longestRetryAfter)
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	return min(max(0, at.Sub(now)), longestRetryAfter)
}
