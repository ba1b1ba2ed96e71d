package backend

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/record"
	"meridian/gateway/wire/grpcwire"
)

// By default, gRPC servers close a connection that is pinged more often than every five
// minutes while they send no data. With pings this rare, a host that has vanished is
// detected by TCP instead (see peerTimeout), and a connection that has stopped responding
// gets no new calls after grpcSilence.
const (
	grpcPingAfter   = 5*time.Minute + 30*time.Second
	grpcPingTimeout = 20 * time.Second
	grpcSilence     = pingAfter + pingTimeout
)

// grpcTransport is a transport for gRPC calls that tracks whether they get responses.
type grpcTransport struct {
	http.RoundTripper
	mu           sync.Mutex
	waitingSince time.Time // start of the first call since the latest response; zero if there is none
}

// RoundTrip implements http.RoundTripper.
func (t *grpcTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	res, _, err := t.Send(r, maxAttempts-1)
	return res, err
}

// Send implements resender.
func (t *grpcTransport) Send(r *http.Request, maxResends int) (*http.Response, int, error) {
	t.mu.Lock()
	if t.waitingSince.IsZero() {
		t.waitingSince = time.Now()
	}
	t.mu.Unlock()
	send := sendWithin
	if r.Body != nil && r.Body != http.NoBody && r.GetBody == nil {
		send = sendReplaying
	}
	res, resends, err := send(t.RoundTripper, r, maxResends)
	if err == nil {
		t.mu.Lock()
		t.waitingSince = time.Time{}
		t.mu.Unlock()
	}
	return res, resends, err
}

// CloseIdleConnections closes the connections that have no calls.
func (t *grpcTransport) CloseIdleConnections() { closeIdleConnections(t.RoundTripper) }

// silent reports whether calls have gone without any response for grpcSilence. The
// backend may merely be slow, so these calls are left alone.
func (t *grpcTransport) silent(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.waitingSince.IsZero() && now.Sub(t.waitingSince) >= grpcSilence
}

// respondedTo records which kinds of request a backend has responded to.
type respondedTo struct{ grpc, other atomic.Bool }

func (r *respondedTo) note(grpc bool) {
	flag := &r.other
	if grpc {
		flag = &r.grpc
	}
	raise(flag)
}

// wrongProtocol reports whether the request made the gateway use an HTTP version that e
// apparently does not speak: it has responded only to gRPC calls and this is none, or the
// other way around. Such failures must not count, or any client could open the circuit
// breaker. With TLS, the version is negotiated instead.
func (x *callState) wrongProtocol(e *endpoint) bool {
	if version := cmp.Or(x.call.HTTPVersion, e.version); version == "1" || version == "2" || e.origin.config.secure {
		return false
	}
	grpc, other := e.origin.responded.grpc.Load(), e.origin.responded.other.Load()
	return grpc != other && grpc != x.grpc
}

// deadlineReached reports whether the deadline of a call that began at start has passed
// or is within the last tenth of its timeout. A backend may give up slightly early,
// because it passes a shortened deadline on to the services that it calls.
func deadlineReached(ctx context.Context, start time.Time) bool {
	deadline, ok := ctx.Deadline()
	return ok && time.Until(deadline) <= deadline.Sub(start)/10
}

// grpcOutcome returns the circuit breaker's view of a call that ended with code. It is
// not the backend's fault if the deadline that the client chose was too short.
func grpcOutcome(ctx context.Context, code grpcwire.Code, start time.Time) breaker.Outcome {
	if code == grpcwire.Cancelled || code == grpcwire.DeadlineExceeded && deadlineReached(ctx, start) {
		return breaker.Outcome{Ignored: true}
	}
	return breaker.Outcome{Status: code.HTTPStatus(), Detail: "gRPC status " + code.String()}
}

// responseOutcome returns the outcome of an attempt that got the response res. If the
// outcome depends on gRPC trailers, it returns false and records the outcome under p when
// the response ends.
func (x *callState) responseOutcome(e *endpoint, p breaker.Permit, res *http.Response, now time.Time) (breaker.Outcome, bool) {
	o := breaker.Outcome{Status: res.StatusCode, RetryAfter: retryAfter(res, now)}
	if !x.grpc || res.StatusCode != http.StatusOK || !grpcwire.HasContentType(res.Header) {
		return o, true
	}
	if code, ok := grpcwire.StatusOf(res.Header); ok {
		return grpcOutcome(x.original.Context(), code, x.start), true
	}
	e.circuit.trackUnresponsive(o, now)
	res.Body = &grpcResponseBody{ReadCloser: res.Body, res: res, request: x.original, body: x.body, start: x.start, endpoint: e, permit: p, measured: x.measurement}
	return o, false
}

// grpcResponseBody records the outcome of a gRPC call when its response ends.
type grpcResponseBody struct {
	io.ReadCloser
	res      *http.Response
	request  *http.Request
	body     *requestBody // nil if the request has no body
	start    time.Time
	endpoint *endpoint
	permit   breaker.Permit
	measured *measurement // may be nil
	received bool         // the backend has sent data
	once     sync.Once
}

// Read implements io.Reader.
func (b *grpcResponseBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.received = b.received || n > 0
	switch {
	case errors.Is(err, io.EOF):
		code, _ := grpcwire.StatusOf(b.res.Trailer)
		b.record(grpcOutcome(b.request.Context(), code, b.start))
	case err != nil:
		b.record(breaker.Outcome{Reason: breaker.ServerErrors, Detail: err.Error(), Ignored: !b.backendAtFault()})
	case b.received && b.permit.Probe(): // a half-open breaker cannot wait for a stream that may last for hours
		b.record(breaker.Outcome{Status: http.StatusOK})
	}
	return n, err
}

// backendAtFault reports whether an interrupted response counts as a failure. It does not
// once data has arrived, because healthy servers end long streams when they limit the age
// of connections.
// A cancelled call does not count either.
func (b *grpcResponseBody) backendAtFault() bool {
	ctx := b.request.Context()
	return !b.received && ctx.Err() == nil && !deadlineReached(ctx, b.start) && (b.body == nil || b.body.readErr.Load() == nil)
}

// Close implements io.Closer.
func (b *grpcResponseBody) Close() error {
	b.record(breaker.Outcome{Ignored: true})
	return b.ReadCloser.Close()
}

// record records the outcome, unless one has been recorded already.
func (b *grpcResponseBody) record(o breaker.Outcome) {
	b.once.Do(func() {
		if o.Ignored {
			o = breaker.Outcome{Ignored: true}
		}
		b.endpoint.counts.attempts[outcomeOf(o, nil)].Add(1)
		now := time.Now()
		b.measured.end(resultOf(o, false), now)
		if b.endpoint.circuit.record(b.permit, o, now) {
			record.Of(b.request.Context()).Breaker = "tripped: " + b.endpoint.name
		}
	})
}

// callTimer enforces Call.Timeout on a gRPC call, or with Call.AfterUpload. It wraps the request body, and does
// not run while the call waits for the client, because a server normally responds only after the whole body.
// The timeout starts again after each read of the body.
type callTimer struct {
	io.ReadCloser
	timeout time.Duration
	mu      sync.Mutex
	timer   *time.Timer
	stopped bool
}

// Read implements io.Reader.
func (t *callTimer) Read(p []byte) (int, error) {
	t.timer.Stop()
	n, err := t.ReadCloser.Read(p)
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.stopped {
		t.timer.Reset(t.timeout)
	}
	return n, err
}

func (t *callTimer) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	t.timer.Stop()
}
