package gateway

import (
	"net/http"
	"strconv"
	"time"

	"meridian/gateway/stats"
	"meridian/gateway/watchdog"
)

// responseWriter is the http.ResponseWriter of an exchange. It records the status and
// size of the response, and asks the client to close the connection when necessary.
type responseWriter struct {
	http.ResponseWriter
	x      *exchange
	status int // 0 until the response headers are written
	failed bool
	tunnel bool
	sent   int64                // bytes of body or tunnel data sent
	stall  *watchdog.StallTimer // detects HTTP/2 writes that stall on flow control; nil before the first one
}

// WriteHeader implements http.ResponseWriter.
func (w *responseWriter) WriteHeader(status int) {
	if status == http.StatusContinue {
		return // net/http sends 100 Continue itself when the body is first read
	}
	if status < 200 && status != http.StatusSwitchingProtocols {
		w.ResponseWriter.WriteHeader(status)
		return
	}
	w.status = status
	if w.x.hasOwnError() {
		w.x.addRequestID(w.Header())
	}
	w.x.rules.EditResponse(status, w.Header())
	if w.x.reason == ReasonMaintenance { // an operator may set the page, but not run scripts on the service's origin
		w.Header().Add("Content-Security-Policy", "sandbox")
	}
	if w.shouldCloseConn() {
		w.Header()["Connection"] = []string{"close"} // over HTTP/2, net/http turns this into GOAWAY
	}
	w.ResponseWriter.WriteHeader(status)
}

// hasOwnError reports whether the response is an error of this gateway or its policies, not of a backend or a peer.
func (x *exchange) hasOwnError() bool {
	generated := x.reason != "" || x.record.Generated && x.outcome != stats.OutcomeRelayed
	return generated && x.effectiveStatus() >= http.StatusBadRequest
}

func (w *responseWriter) shouldCloseConn() bool {
	x := w.x
	loggingIn := w.status == http.StatusUnauthorized && x.conn.Pinned() // NTLM continues on the same connection
	return x.closeConn || !loggingIn && x.body.blocksReuse() || x.conn.ShouldClose(x.in, !loggingIn)
}

// Write implements http.ResponseWriter.
func (w *responseWriter) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	w.beginWrite()
	n, err := w.ResponseWriter.Write(p)
	w.sent += int64(n)
	w.endWrite(n, err)
	return n, err
}

// http2BufferSize is how much of an HTTP/2 response net/http buffers until the handler
// returns.
const http2BufferSize = 4 << 10

// writeSmall writes the entire body of a small HTTP/2 response without flushing, which
// saves a frame because the body then carries END_STREAM. net/http sends it after the
// handler has returned, so a write deadline replaces the stall timer as protection
// against a client that withholds flow-control credit.
func (w *responseWriter) writeSmall(p []byte) error {
	_ = w.x.controller().SetWriteDeadline(w.x.now().Add(w.x.g.opts.Limits.Stall)) // HTTP/2 streams always support deadlines
	n, err := w.ResponseWriter.Write(p)
	w.sent += int64(n)
	w.failed = w.failed || err != nil
	return err
}

// FlushError flushes the response. It is called by http.ResponseController.
func (w *responseWriter) FlushError() error {
	w.beginWrite()
	err := w.x.controller().Flush()
	w.endWrite(0, err)
	return err
}

// beginWrite starts the stall timer for an HTTP/2 write. For HTTP/1.1, conn.Write
// enforces the timeout instead.
func (w *responseWriter) beginWrite() {
	if w.x.in.ProtoMajor < 2 {
		return
	}
	if w.stall == nil {
		w.stall = &watchdog.StallTimer{Timeout: w.x.g.opts.Limits.Stall, Expire: w.x.abortResponse}
	}
	w.stall.Begin()
}

// endWrite records whether a write has failed, and reports its n bytes to the stall timers and the frame budget.
func (w *responseWriter) endWrite(n int, err error) {
	w.failed = w.failed || err != nil
	if b := w.x.body; n > 0 && b != nil && !b.sawEOF.Load() {
		b.stall.Extend() // a stream that moves in either direction is not stalled
	}
	if w.x.in.ProtoMajor < 2 {
		return
	}
	w.stall.Done(n)
	if n > 0 && w.x.grpc != nil {
		w.x.conn.CreditMessage()
	}
}

// finish stops the stall timer.
func (w *responseWriter) finish() {
	if w.stall != nil {
		w.stall.Stop()
	}
}

// plainText is the content type of the responses that the gateway generates.
const plainText = "text/plain; charset=utf-8"

// sendText sends a plain text response.
func (w *responseWriter) sendText(status int, text string) { w.send(status, []byte(text), plainText) }

// send sends a complete response.
func (w *responseWriter) send(status int, body []byte, contentType string) {
	if w.x.grpc != nil {
		w.x.sendTrailersOnly(status, body, contentType)
		return
	}
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	if w.x.r.Method != http.MethodHead {
		_, _ = w.Write(body) // an error means that the client is gone, which Write records
	}
}

// refuse sends an error response for reason. It always returns true, so that a step can
// end with "return x.refuse(reason)".
func (x *exchange) refuse(reason Reason) bool {
	unreadable := reason == ReasonBadBody || reason == ReasonSlowBody // the rest of the connection cannot be parsed
	x.closeConn = x.closeConn || reason == ReasonBadRequest || unreadable && x.r.ProtoMajor < 2
	x.sendRefusal(reason.Status(), reason, reason.retryAfter(), nil, "")
	return true
}

// sendRefusal sends an error response. If text is nil, the body states the status and
// the reason.
func (x *exchange) sendRefusal(status int, reason Reason, wait time.Duration, text []byte, contentType string) {
	x.startRefusal(reason, wait)
	if text == nil {
		text, contentType = []byte(strconv.Itoa(status)+" "+http.StatusText(status)+": "+string(reason)+"\n"), plainText
	}
	x.w.send(status, text, contentType)
}

// startRefusal sets the headers of an error response. If wait is 0, there is no Retry-After.
func (x *exchange) startRefusal(reason Reason, wait time.Duration) {
	x.outcome, x.reason = stats.OutcomeRefused, reason
	if x.arrival.ID == "" { // one of the first steps has refused the request
		x.assignIDs()
	}
	h := x.w.Header()
	clear(h)
	h.Set(headerReason, string(reason))
	h.Set("Cache-Control", "no-store")
	if wait > 0 {
		h.Set("Retry-After", strconv.Itoa(int((wait+time.Second-1)/time.Second)))
	}
}
