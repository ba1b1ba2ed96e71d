package gateway

import (
	"errors"
	"net"
	"net/http"
	"net/textproto"
	"strconv"
	"sync"
	"syscall"

	"meridian/gateway/record"
)

// passage sends an exchange to its next hop, Options.Local or a peer, and
// streams in both directions. Hop-by-hop fields are removed (RFC 9110 §7.6.1);
// informational responses, trailers and the upgrade to a WebSocket are passed
// on.
type passage struct {
	next    http.RoundTripper
	failure Reason // reason if next fails
	slow    Reason // reason if next times out
}

// pass sends the request and streams the response.
func (x *exchange) pass(p passage) {
	if x.body != nil && x.r.ProtoMajor < 2 {
		_ = x.rest().EnableFullDuplex() // no fallback if it is not supported
	}
	res, err := p.next.RoundTrip(x.r)
	x.early.stop()
	switch {
	case err != nil:
		x.failed(p, err)
	case res.StatusCode == http.StatusSwitchingProtocols:
		x.switchProtocols(p, res)
	default:
		x.respond(res)
	}
}

// failed responds to the client if next has not.
func (x *exchange) failed(p passage, err error) {
	var none *unreachableError
	var refusal record.Refusal
	var timeout net.Error
	switch {
	case errors.As(err, &none) && !exhausted(err):
		x.refusal(http.StatusServiceUnavailable, ReasonUnavailable, max(1, none.wait), nil, "")
	case x.body.slow():
		x.refuse(ReasonSlowBody)
	case x.body.malformed():
		x.refuse(ReasonBadBody)
	case x.gone():
		panic(http.ErrAbortHandler)
	case errors.As(err, &refusal):
		status, reason, wait, text, kind := refusal.Refusal()
		if status < http.StatusBadRequest || status > 599 {
			status = http.StatusBadGateway
		}
		x.refusal(status, Reason(reason), wait, text, kind)
	case exhausted(err):
		x.refuse(ReasonExhausted)
	case errors.As(err, &timeout) && timeout.Timeout():
		x.refuse(p.slow)
	default:
		x.refuse(p.failure)
	}
	x.g.log.Debug("request not answered", "request_id", x.arrival.ID, "reason", string(x.reason), "error", err)
}

// exhausted reports whether an error means that this machine has run out of
// ports, descriptors or buffers.
func exhausted(err error) bool {
	for _, e := range []syscall.Errno{syscall.EADDRNOTAVAIL, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// earlyAnswers passes on informational responses until the final one begins. A
// transport may deliver them after that; then they are dropped.
type earlyAnswers struct {
	mu   sync.Mutex
	over bool
}

func (e *earlyAnswers) stop() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.over = true
}

// informational implements Got1xxResponse of httptrace.ClientTrace.
func (x *exchange) informational(status int, fields textproto.MIMEHeader) error {
	x.early.mu.Lock()
	defer x.early.mu.Unlock()
	if x.early.over || status == http.StatusContinue || !x.r.ProtoAtLeast(1, 1) {
		return nil // the server sends its own 100 when the body is read
	}
	h := x.w.Header()
	copyEndToEnd(h, http.Header(fields))
	stripOurs(h) // a backend must not set our fields, and a peer sets them in its final response
	x.w.WriteHeader(status)
	clear(h)
	return nil
}

// respond streams a response to the client. If it breaks off, the client's
// connection or stream is aborted too.
func (x *exchange) respond(res *http.Response) {
	if res.Body != nil {
		defer res.Body.Close()
	}
	h := x.w.Header()
	copyEndToEnd(h, res.Header)
	h["Via"] = x.g.via.after(h["Via"], protocolOf(res.ProtoMajor, 1))
	announced := announce(h, res.Trailer)
	frame(h, res)
	x.w.WriteHeader(res.StatusCode)
	if err := x.stream(res); err != nil {
		panic(http.ErrAbortHandler)
	}
	if len(res.Trailer) == 0 || res.Body == nil {
		return
	}
	_ = res.Body.Close() // the trailers are complete after this
	if len(h["Content-Length"]) == 0 {
		_ = x.w.FlushError() // forces chunked encoding, even for a short body
	}
	copyTrailer(h, res.Trailer, announced)
}

// frame sets Content-Length to what will be sent, and keeps the server from
// guessing a Content-Type.
func frame(h http.Header, res *http.Response) {
	if _, declared := h["Content-Type"]; !declared {
		h["Content-Type"] = nil
	}
	switch {
	case res.StatusCode == http.StatusNoContent || res.StatusCode == http.StatusNotModified:
		delete(h, "Content-Length") // a 204 has none, and after a 304 with one HTTP/2 clients would wait for that many bytes
	case !hasBody(res):
	case res.ContentLength <= 0:
		delete(h, "Content-Length") // the server sets it for short bodies
	default:
		var digits [20]byte
		n := strconv.AppendInt(digits[:0], res.ContentLength, 10)
		if declared := h["Content-Length"]; len(declared) != 1 || declared[0] != string(n) {
			h["Content-Length"] = []string{string(n)}
		}
	}
}

// hasBody reports whether a response may have a body: not to HEAD, and not with
// a status that excludes one.
func hasBody(res *http.Response) bool {
	switch {
	case res.Body == nil || res.Body == http.NoBody:
		return false
	case res.Request != nil && res.Request.Method == http.MethodHead:
		return false
	}
	return res.StatusCode != http.StatusNoContent && res.StatusCode != http.StatusNotModified
}
