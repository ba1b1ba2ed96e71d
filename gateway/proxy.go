package gateway

import (
	"errors"
	"net"
	"net/http"
	"net/textproto"
	"os"
	"strconv"
	"sync"

	"meridian/gateway/headers"
	"meridian/gateway/peerlink"
	"meridian/gateway/record"
	"meridian/gateway/stats"
)

// handleError sends the error response after the next hop has failed with err.
func (x *exchange) handleError(next nextHop, err error) {
	var unreachable *unreachableError
	var refusal record.Refusal
	var timeout net.Error
	switch {
	case x.access.Revoked():
		x.refuse(ReasonRevoked)
	case x.pastDeadline():
		x.refuse(ReasonDeadline)
	case errors.As(err, &unreachable) && !peerlink.IsExhausted(err):
		x.sendRefusal(http.StatusServiceUnavailable, ReasonUnavailable, max(1, unreachable.wait), nil, "")
	case x.body.slow():
		x.refuse(ReasonSlowBody)
	case x.body.malformed():
		x.refuse(ReasonBadBody)
	case x.clientGone():
		panic(http.ErrAbortHandler)
	case errors.As(err, &refusal):
		status, reason, wait, text, contentType := refusal.Refusal()
		if status < http.StatusBadRequest || status > 599 {
			status = http.StatusBadGateway
		}
		x.sendRefusal(status, Reason(reason), wait, text, contentType)
	case peerlink.IsExhausted(err):
		x.refuse(ReasonExhausted)
	case errors.As(err, &timeout) && timeout.Timeout():
		x.refuse(next.onTimeout)
	default:
		x.refuse(next.onFailure)
	}
	x.g.log.Debug("request failed", "request_id", x.arrival.ID, "reason", string(x.reason), "error", err)
}

// informationalGate lets 1xx responses through until the final response begins. A
// transport may still deliver some after that, and those are dropped.
type informationalGate struct {
	mu     sync.Mutex
	closed bool
}

func (g *informationalGate) stop() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
}

// forwardInformational implements httptrace.ClientTrace.Got1xxResponse.
func (x *exchange) forwardInformational(status int, header textproto.MIMEHeader) error {
	x.informational.mu.Lock()
	defer x.informational.mu.Unlock()
	if x.informational.closed || status == http.StatusContinue || !x.r.ProtoAtLeast(1, 1) {
		return nil // net/http sends 100 Continue itself when the body is first read
	}
	h := x.w.Header()
	headers.CopyEndToEnd(h, http.Header(header))
	headers.StripInternal(h) // a backend must not set internal headers, and a peer sets them only in its final response
	x.w.WriteHeader(status)
	clear(h)
	return nil
}

// respond streams a response to the client. If the response is cut short, it aborts the
// client's connection or stream, so that the client notices.
func (x *exchange) respond(res *http.Response) {
	if res.Body != nil {
		defer func() { _ = res.Body.Close() }() // send may replace it
	}
	h := x.w.Header()
	headers.CopyEndToEnd(h, res.Header)
	announced := headers.DeclareTrailers(h, res.Trailer)
	setContentHeaders(h, res)
	if x.headerValues[slotUpgrade] != "" { // a refused handshake can list the supported versions
		record.SpellWebSocketHeaders(h)
	}
	if x.access != nil && res.ContentLength < 0 {
		x.access.Start(x.abortResponse)
	}
	if err := x.send(res); err != nil {
		x.reason = x.interruptReason(err)
		// A client or a peer that received nothing would take the connection for stale, and send the request again.
		// A body that was too long is held back from a client, because it would look complete.
		if x.arrival.Relayed || x.w.sent != res.ContentLength {
			_ = x.w.FlushError()
		}
		panic(http.ErrAbortHandler)
	}
	if len(res.Trailer) == 0 || res.Body == nil {
		return
	}
	_ = res.Body.Close() // the trailers are complete after this
	if len(h["Content-Length"]) == 0 {
		_ = x.w.FlushError() // forces chunked encoding, even for a short body
	}
	headers.CopyTrailer(h, res.Trailer, announced)
}

// interruptReason returns why copying a response failed with err, or "" if the client
// disconnected.
func (x *exchange) interruptReason(err error) Reason {
	switch {
	case x.access.Revoked():
		return ReasonRevoked
	case x.body.tooLarge():
		return ReasonLargeBody
	case x.body.slow():
		return ReasonSlowBody
	case x.w.failed && (x.w.stall != nil && x.w.stall.Expired() || errors.Is(err, os.ErrDeadlineExceeded)):
		return ReasonSlowClient
	case x.pastDeadline():
		return ReasonDeadline
	case x.clientGone():
		return ""
	case x.outcome == stats.OutcomeRelayed:
		return ReasonRelayFailed
	}
	return ReasonBackendBroken
}

// setContentHeaders makes Content-Length match what will be sent, and stops net/http
// from guessing a Content-Type.
func setContentHeaders(h http.Header, res *http.Response) {
	if _, declared := h["Content-Type"]; !declared {
		h["Content-Type"] = nil
	}
	switch {
	case res.StatusCode == http.StatusNoContent || res.StatusCode == http.StatusNotModified:
		delete(h, "Content-Length") // a 204 must not have one, and after a 304 HTTP/2 clients would wait for that many bytes
	case !hasBody(res):
	case res.ContentLength < 0:
		h["Content-Length"] = nil // the framing must not depend on how quickly the body arrives
	case res.ContentLength == 0:
		delete(h, "Content-Length") // net/http sets it for short bodies
	default:
		var digits [20]byte
		n := strconv.AppendInt(digits[:0], res.ContentLength, 10)
		if declared := h["Content-Length"]; len(declared) != 1 || declared[0] != string(n) {
			h["Content-Length"] = []string{string(n)}
		}
	}
}

// hasBody reports whether res can have a body. Responses to HEAD and those with status
// 204 or 304 cannot.
func hasBody(res *http.Response) bool {
	switch {
	case res.Body == nil || res.Body == http.NoBody:
		return false
	case res.Request != nil && res.Request.Method == http.MethodHead:
		return false
	}
	return res.StatusCode != http.StatusNoContent && res.StatusCode != http.StatusNotModified
}
