package backend

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
)

// resender is a transport that can send a request again without being asked, because a
// pooled connection was closed or an HTTP/2 stream was refused.
type resender interface {
	// Send is like RoundTrip, but resends the request at most maxResends times. resends is
	// the number of times that the request was sent before the try whose result Send
	// returns.
	Send(r *http.Request, maxResends int) (res *http.Response, resends int, err error)
}

// sendWithin sends r with t, and limits the resends if t makes any.
func sendWithin(t http.RoundTripper, r *http.Request, maxResends int) (*http.Response, int, error) {
	if s, ok := t.(resender); ok {
		return s.Send(r, maxResends)
	}
	res, err := t.RoundTrip(r)
	return res, 0, err
}

var errTooManyResends = errors.New(
	"the backend refused the request or closed the connection each time that it was sent")

// roundTrip sends r to the address a. The transport's resends count towards maxAttempts
// and are listed in Call.Attempts. They do not count for the circuit breaker or the retry
// budget, because healthy backends close idle connections too.
func (x *callState) roundTrip(t http.RoundTripper, r *http.Request, e *endpoint, a *address) (*http.Response, error) {
	if e.origin.canMove() {
		a.stalls.waiting.Add(1)
		defer a.stalls.waiting.Add(-1)
		e.origin.scheduleStallCheck(a)
	}
	res, resends, err := sendWithin(t, r, maxAttempts-1-x.sends)
	if err == nil {
		raise(&a.stalls.responded)
	}
	for range resends {
		x.call.Attempts = append(x.call.Attempts, Attempt{Backend: e.name, Addr: a.addr, Tried: 1})
		x.target.counts.retries.Add(1)
	}
	x.sends += resends
	if !isConnectError(err) {
		x.sends++
	}
	return res, err
}

func isConnectError(err error) bool {
	_, ok := errors.AsType[*ConnectError](err)
	return ok
}

// sendCounter counts how often http.Transport sends one request.
type sendCounter struct {
	sends      atomic.Int32
	maxResends int
	trace      httptrace.ClientTrace
}

// watch returns a context for the request. It calls cancel when the transport is about to
// exceed maxResends.
func (s *sendCounter) watch(ctx context.Context, maxResends int, cancel context.CancelCauseFunc) context.Context {
	s.maxResends = maxResends
	s.trace.WroteHeaders = func() { s.sends.Add(1) }
	s.trace.GotConn = func(httptrace.GotConnInfo) {
		if s.exhausted() {
			cancel(errTooManyResends)
		}
	}
	return httptrace.WithClientTrace(ctx, &s.trace)
}

// exhausted reports whether the request must not be sent again.
func (s *sendCounter) exhausted() bool { return int(s.sends.Load()) > s.maxResends }

// resends returns the number of sends before the last try, which ended with err.
func (s *sendCounter) resends(err error) int {
	n := int(s.sends.Load())
	if isConnectError(err) {
		return n
	}
	return max(0, n-1)
}
