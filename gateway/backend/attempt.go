package backend

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/record"
	"meridian/gateway/wire/h1"
	"meridian/routing/outlier"
)

const maxAttempts = 3 // per call, including built-in retries and the resends of transports

// callState holds the state of one Target.Do call across all its attempts.
type callState struct {
	req       *http.Request // the request, with Call.Timeout applied to its context
	original  *http.Request // the request as the caller passed it
	call      *Call
	body      *requestBody // nil if the request has no body
	reader    *bodyReader  // body reader of the latest try, or nil
	cancel    func()       // cancels the context of req; nil if there is no Call.Timeout
	target    *Target
	start     time.Time
	grpc      bool // the request is a gRPC call
	retryable bool // the request may be retried even after it was sent
	selector  selector
	tried     uint64 // bit set of the pool members that were already tried
	sends     int    // number of times that the request was sent

	record  *record.Record // nil if the request did not come through a gateway
	pins    []*pin         // the client's pinned connections, most recently used first
	private bool           // the current attempt must not share its connection with other clients

	divertedFrom *member      // the outlier that the current attempt avoids, or nil
	race         *race        // of the current attempt; nil if it cannot have a second one
	measurement  *measurement // of the current attempt; nil unless its member is compared with others
}

// attempt sends the request to e once and records the outcome under the circuit breaker
// permit p. m is nil unless the target is a pool.
func (x *callState) attempt(e *endpoint, m *member, p breaker.Permit, now time.Time) (*http.Response, error) {
	out := x.beginAttempt(m, now)
	recorded := false
	defer func() {
		if !recorded { // release the permit after a panic, without blaming the backend
			e.circuit.record(p, breaker.Outcome{Ignored: true}, time.Now())
			x.measurement.end(outlier.Ignored, now)
		}
	}()
	result := Attempt{Backend: e.name}
	raise(&e.probes.traffic.asked)
	res, err := x.send(e, out, &result, now)
	result.Took = time.Since(now)
	end := now.Add(result.Took)
	x.measurement.responded(end)
	var o breaker.Outcome
	final := true
	if err != nil {
		o, err = x.classifyFailure(e, err)
		e.origin.recent.noteFailure(err)
	} else {
		o, final = x.responseOutcome(e, p, res, end)
		result.Status = res.StatusCode
		e.origin.responded.note(x.grpc)
		e.probes.traffic.noteResponse(res.StatusCode, now)
		raise(&e.origin.recent.worked)
	}
	recorded = true
	if final {
		result.Tripped = e.circuit.record(p, o, end)
		e.counts.attempts[outcomeOf(o, err)].Add(1)
		left := o.Ignored && x.clientLeft()
		if left && result.Took >= abandonedAfter {
			e.counts.abandoned.Add(1)
		}
		x.measurement.end(resultOf(o, left), end)
	}
	c := x.call
	c.Attempts = append(c.Attempts, result)
	c.Backend, c.Region, c.Addr = e.name, e.region, result.Addr
	return res, err
}

// send tries e's addresses until one accepts a connection, and returns the result of
// the request on that connection.
func (x *callState) send(e *endpoint, out *outboundRequest, result *Attempt, now time.Time) (*http.Response, error) {
	if x.record == nil || !x.record.Direct { // a drill does not affect tests
		if err := e.simulatedFailure(); err != nil {
			return nil, err
		}
	}
	e = e.withCertificate(x.call.ClientCertificate)
	list, err := e.origin.addresses(x.req.Context(), now)
	if err != nil {
		return nil, &ConnectError{Err: err}
	}
	out.prepare(x.req, e, x.call)
	if x.race != nil {
		out.req = *out.req.WithContext(x.race)
	}
	v := chooseVersion(x.req, x.call.HTTPVersion, e.version, e.origin.config.secure, x.grpc)
	addrs := addressIterator{selector: x.selector, list: list, limit: maxTries}
	v, pinned := x.choosePinning(&out.req, e, v)
	for {
		a := addrs.nextPreferring(pinned, e.origin, now)
		if a == nil && addrs.limit == maxTries && !x.target.hasAlternative(e, x.tried|x.selector.denied, now) {
			a = addrs.nextAfterRefresh(x.req.Context(), e.origin) // Nothing else is left to try, so check once for new addresses.
		}
		if a == nil {
			return nil, addrs.failure
		}
		result.Addr, result.Tried = a.addr, addrs.n
		res, err := x.tryAddress(e, out, a, v, now)
		if err == nil {
			return res, nil
		}
		if !x.nothingSent(err) {
			return nil, err // the request was partly sent, or the caller cancelled it
		}
		addrs.recordFailure(err)
		now = time.Now()
	}
}

// tryAddress sends the request to one address.
func (x *callState) tryAddress(e *endpoint, out *outboundRequest, a *address, v httpVersion, now time.Time) (*http.Response, error) {
	if x.body != nil {
		reader, err := x.body.newReader()
		if err != nil {
			return nil, err
		}
		x.reader, out.req.Body, out.req.GetBody = reader, reader, x.body.getBody
	}
	conns := x.connsFor(e, a, v, now)
	conns.users.Add(1)
	if a.removed.Load() || e.origin.retired.Load() {
		conns.retired.Store(true) // close its connections when this request ends
	}
	e.counts.inFlight.Add(1)
	handedOver := false
	defer func() {
		if !handedOver {
			e.counts.inFlight.Add(-1)
			conns.release()
		}
	}()
	res, err := x.roundTrip(conns.transport, &out.req, e, a)
	if err != nil {
		return nil, err
	}
	handedOver = true
	removeGatewayHeaders(res.Header)
	out.body = responseBody{ReadCloser: res.Body, conns: conns, counts: e.counts, cancel: x.cancel}
	if writer, ok := res.Body.(io.Writer); ok && res.StatusCode == http.StatusSwitchingProtocols {
		res.Body = upgradedBody{&out.body, writer, new(x.target.attach(e, a))}
	} else {
		res.Body = &out.body
	}
	return res, nil
}

// nothingSent reports whether err is a connection failure that occurred before any part
// of the request was sent, so that it is safe to try elsewhere.
func (x *callState) nothingSent(err error) bool {
	wanted := x.req.Context().Err() == nil && !x.race.isLost()
	return isConnectError(err) && x.sends < maxAttempts && wanted && (x.body == nil || !x.body.started.Load())
}

// classifyFailure converts a transport error into an outcome for the circuit breaker
// and an error for the caller.
// Circuit breakers ignore a request that the client cancelled.
func (x *callState) classifyFailure(e *endpoint, err error) (breaker.Outcome, error) {
	if ctxErr := x.original.Context().Err(); ctxErr != nil {
		return breaker.Outcome{Ignored: true}, ctxErr
	}
	var connectErr *ConnectError
	var timeoutErr interface{ Timeout() bool }
	o := breaker.Outcome{Detail: err.Error()}
	switch {
	case x.race.isLost():
		o.Reason, o.Ignored = breaker.Timeout, true
	case x.requestError(err) != nil:
		o.Ignored = true
		return o, x.requestError(err)
	case isLocalError(err):
		o.Ignored = true
		return o, &LocalError{Backend: e.name, Err: err}
	case x.req.Context().Err() != nil: // Call.Timeout expired. The backend is not to blame if we were waiting for the client.
		o.Reason, o.Ignored = breaker.Timeout, x.reader.waitingForClient()
	case errors.As(err, &connectErr):
		o.Reason = breaker.BackendConnectionFailure
	case errors.As(err, &timeoutErr) && timeoutErr.Timeout():
		o.Reason = breaker.Timeout
	case x.grpc && deadlineReached(x.original.Context(), x.start): // gRPC servers reset the stream at the deadline
		o.Reason, o.Ignored = breaker.Timeout, true
	default:
		o.Reason, o.Ignored = breaker.ServerErrors, errors.Is(err, errUnprocessed) || x.wrongProtocol(e)
	}
	return o, &AttemptError{Backend: e.name, Reason: o.Reason, Err: err}
}

// requestError returns a *BodyError if err was caused by the request itself rather than
// by the backend. Otherwise it returns nil.
func (x *callState) requestError(err error) error {
	var bodyErr *BodyError
	var body *h1.BodyError
	var request *h1.RequestError
	switch {
	case errors.As(err, &bodyErr):
		return bodyErr
	case x.body != nil && x.body.readErr.Load() != nil:
		return &BodyError{Err: *x.body.readErr.Load()}
	case errors.As(err, &body), errors.As(err, &request):
		return &BodyError{Err: err}
	}
	return nil
}

const maxRetryAfter = 366 * 24 * time.Hour

// retryAfter parses the Retry-After header of a 3xx, 4xx or 5xx response, which holds
// either seconds or a date (RFC 9110 §10.2.3). It returns 0 if the header is missing
// or invalid.
func retryAfter(res *http.Response, now time.Time) time.Duration {
	if res.StatusCode < 400 && res.StatusCode/100 != 3 {
		return 0
	}
	text := res.Header.Get("Retry-After")
	if text == "" {
		return 0
	}
	if n, err := strconv.ParseUint(text, 10, 31); err == nil {
		return min(time.Duration(n)*time.Second, maxRetryAfter)
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	return min(max(0, at.Sub(now)), maxRetryAfter)
}
