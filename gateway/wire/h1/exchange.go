package h1

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"os"
	"sync"
	"time"

	"meridian/internal/await"
	"meridian/internal/network/rawio"
)

// exchange is one request and its response on one connection. It also serves as the
// response's Body.
type exchange struct {
	res       http.Response
	req       *http.Request
	transport *Transport
	conn      *conn
	msg       *message
	trace     *httptrace.ClientTrace // may be nil

	headBytes    int // bytes of heads, or of trailers, read so far
	gotFirstByte bool
	bufferedOnly bool       // reads may use only data that was already received
	closeConn    bool       // the connection cannot be reused
	startedAt    time.Time  // when the exchange got its connection
	nothingSent  bool       // no byte of the request was sent
	onCancel     await.Hook // closes the connection when the request's context is cancelled

	sender           *bodySender // nil unless a goroutine is sending the body
	continueDeadline time.Time   // when to send the body even without 100 Continue

	mu          sync.Mutex // guards the following fields
	bodyHeld    bool       // the body is waiting for 100 Continue
	sentAt      time.Time  // when the request was fully written; zero before that
	gotResponse bool       // the response head has been received
	reading     bool
	closed      bool

	chunks           chunkState
	left             int64
	kind             bodyKind
	err              error // final result of Read
	transferEncoding [1]string
}

// advance returns the current time, given an earlier one. Unlike time.Now, it reads only the
// monotonic clock, which is enough for timeouts.
func advance(earlier time.Time) time.Time { return earlier.Add(time.Since(earlier)) }

// updateDeadline sets the read deadline to the exchange's next timeout, if it has one.
func (x *exchange) updateDeadline() {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch timeout := x.transport.opts.ResponseHeaderTimeout; {
	case x.bodyHeld:
		x.conn.setDeadline(x.continueDeadline, 0)
	case !x.gotResponse && !x.sentAt.IsZero() && timeout > 0:
		x.conn.setDeadline(x.sentAt.Add(timeout), timeout/deadlineSlack)
	default:
		x.conn.setDeadline(time.Time{}, 0)
	}
}

// markSent records that writing the request has finished.
func (x *exchange) markSent(at time.Time, err error) {
	x.mu.Lock()
	x.sentAt = at
	rearm := x.sender != nil && !x.gotResponse // the reading goroutine is already waiting
	x.mu.Unlock()
	if rearm {
		x.updateDeadline()
	}
	if x.trace != nil && x.trace.WroteRequest != nil {
		x.trace.WroteRequest(httptrace.WroteRequestInfo{Err: err})
	}
}

// receive blocks until it has read some data from the connection, or an error occurs.
func (x *exchange) receive(p []byte) (int, error) {
	for {
		x.updateDeadline()
		n, err := x.conn.nc.Read(p)
		if n > 0 {
			x.markFirstByte()
			return n, nil
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return 0, x.cause(err)
		}
		if err := x.handleTimeout(); err != nil {
			return 0, err
		}
		if x.conn.handshakeInterrupted() {
			return 0, x.cause(fmt.Errorf("TLS renegotiation: %w", err))
		}
	}
}

// handleTimeout handles a read that reached its deadline. It returns nil if the read
// should be retried.
func (x *exchange) handleTimeout() error {
	if x.bodyHeld { // no lock is needed, because only the reading goroutine writes it
		x.sendHeldBody()
		return nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.conn.deadline = longAgo() // it may have been early, so the next one must be exact
	after := x.transport.opts.ResponseHeaderTimeout
	if x.gotResponse || x.sentAt.IsZero() || after <= 0 || time.Since(x.sentAt) < after {
		return nil
	}
	return &TimeoutError{After: after}
}

func (x *exchange) markFirstByte() {
	if x.gotFirstByte {
		return
	}
	x.gotFirstByte = true
	if x.trace != nil && x.trace.GotFirstResponseByte != nil {
		x.trace.GotFirstResponseByte()
	}
}

// cause returns the root cause of the connection error err: the cancellation of the
// context, a failure to send the request body, or else err itself.
func (x *exchange) cause(err error) error {
	if x.req.Context().Err() != nil {
		return context.Cause(x.req.Context())
	}
	if failed := x.sender.failure(); failed != nil {
		return failed
	}
	return err
}

// fill reads more data into the buffer, which may grow to limit bytes.
func (x *exchange) fill(limit int) error {
	in := x.conn.input()
	if x.bufferedOnly {
		return errBufferedOnly
	}
	if !in.makeRoom(limit) {
		return &ResponseError{fmt.Sprintf("the headers or a chunk line are longer than %d bytes", limit)}
	}
	n, err := x.receive(in.b[in.w:])
	in.w += n
	return err
}

// finish releases the connection. It returns it to the pool if keep is true and the
// connection can be reused, and closes it otherwise.
func (x *exchange) finish(keep bool) {
	if !x.onCancel.Stop() {
		keep = false // the context was cancelled, which closes the connection
	}
	if keep && !x.closeConn && len(x.conn.input().unread()) == 0 && x.sender.completed() {
		x.transport.putIdle(x.conn, advance(x.startedAt), x.trace)
		return
	}
	x.conn.close()
}

// maxInformational is the maximum number of 1xx responses before the final one.
const maxInformational = 64

// run sends the request and reads the response head.
func (x *exchange) run() (*http.Response, error) {
	x.onCancel.Start(x.req.Context(), x.conn.abort)
	if err := x.start(); err != nil {
		return nil, err
	}
	h, err := x.readHead()
	if err != nil {
		return nil, err
	}
	x.mu.Lock()
	x.gotResponse = true
	bodyUnsent := x.bodyHeld
	x.bodyHeld = false
	x.mu.Unlock()
	x.closeConn = x.msg.close || bodyUnsent // a backend that is still waiting for the body would mistake the next request for it
	f, err := framingOf(&h, x.req.Method)
	if err != nil {
		return nil, err
	}
	x.buildResponse(&h, f)
	if h.code == http.StatusSwitchingProtocols {
		return x.switchProtocols()
	}
	x.closeConn = x.closeConn || !f.keepAlive || !x.conn.limits.update(h.header["Keep-Alive"])
	if x.kind == bodyNone {
		x.res.Body = http.NoBody
		x.err = io.EOF
		x.finish(true)
		return &x.res, nil
	}
	x.res.Body = x
	return &x.res, nil
}

// start writes as much of the request as is ready.
func (x *exchange) start() error {
	// A body that can be read only once must stay unread until there is a connection.
	if m := x.msg; m.canInline() && int64(rawio.Buffered(m.body)) >= m.length {
		if err := m.inlineBody(); err != nil {
			return err
		}
	}
	switch {
	case x.msg.body != nil && x.msg.expectContinue && x.transport.opts.ExpectContinueTimeout > 0:
		x.bodyHeld, x.continueDeadline = true, time.Now().Add(x.transport.opts.ExpectContinueTimeout)
		if _, err := x.conn.nc.Write(x.msg.out.b); err != nil {
			return x.cause(fmt.Errorf("sending the request: %w", err))
		}
		x.headWritten()
		return nil
	case x.msg.body != nil:
		x.startSender(true)
		return nil
	case x.conn.canWriteAndRead():
		return x.writeAndRead()
	}
	return x.writeRest(0)
}

// writeRest writes an in-memory request, starting at offset sent.
func (x *exchange) writeRest(sent int) error {
	n, err := x.conn.nc.Write(x.msg.out.b[sent:])
	if err != nil {
		return x.writeFailed(sent+n, err)
	}
	x.requestWritten()
	return nil
}

// requestWritten records that the whole request has been written.
func (x *exchange) requestWritten() {
	x.headWritten()
	x.markSent(x.startedAt, nil)
}

// writeFailed records that writing the request failed after sent bytes, and returns the
// error.
func (x *exchange) writeFailed(sent int, err error) error {
	err = x.cause(fmt.Errorf("sending the request: %w", err))
	x.nothingSent = sent == 0
	x.markSent(x.startedAt, err)
	return err
}

func (x *exchange) headWritten() {
	if x.trace != nil && x.trace.WroteHeaders != nil {
		x.trace.WroteHeaders()
	}
}

// sendHeldBody starts sending a body that was waiting for 100 Continue.
func (x *exchange) sendHeldBody() {
	x.mu.Lock()
	x.bodyHeld = false
	x.mu.Unlock()
	x.startSender(false)
}

// readHead reads the head of the final response or of a 101, handling any 1xx responses
// before it.
func (x *exchange) readHead() (head, error) {
	for range maxInformational {
		text, lines, err := x.readSection("HTTP/1.")
		if err != nil {
			return head{}, x.noResponseError(err)
		}
		line, rest := cutLine(text)
		h, err := parseStatus(line)
		if err == nil {
			h.header, err = parseHeaders(rest, lines-1)
		}
		if err != nil || h.code >= 200 || h.code == http.StatusSwitchingProtocols {
			return h, err
		}
		if err := x.handleInformational(&h); err != nil {
			return h, err
		}
	}
	return head{}, &ResponseError{fmt.Sprintf("more than %d informational responses", maxInformational)}
}

// noResponseError converts io.EOF to the error for a connection that was closed without
// a response.
func (x *exchange) noResponseError(err error) error {
	if err == io.EOF { //nolint:errorlint // only an unwrapped io.EOF means the end of the stream
		return fmt.Errorf("waiting for the response: the connection was closed: %w", io.ErrUnexpectedEOF)
	}
	return err
}

// handleInformational validates a 1xx response and passes it to the trace hooks.
func (x *exchange) handleInformational(h *head) error {
	if h.minor == 0 || h.header["Content-Length"] != nil || h.header["Transfer-Encoding"] != nil {
		return &ResponseError{fmt.Sprintf("informational response %.32q must not use HTTP/1.0 or have a body", h.status)}
	}
	if h.code == http.StatusContinue && x.bodyHeld {
		x.sendHeldBody()
	}
	if x.trace == nil {
		return nil
	}
	if x.trace.Got100Continue != nil && h.code == http.StatusContinue {
		x.trace.Got100Continue()
	}
	if x.trace.Got1xxResponse == nil {
		return nil
	}
	return x.trace.Got1xxResponse(h.code, textproto.MIMEHeader(h.header))
}

// readSection reads lines up to and including an empty line. The first line must start
// with prefix.
func (x *exchange) readSection(prefix string) (text string, lines int, err error) {
	var s headScanner
	limit := x.transport.opts.MaxHeaderBytes
	for {
		in := x.conn.input()
		b := in.unread()
		if n := min(len(b), len(prefix)); string(b[:n]) != prefix[:n] {
			return "", 0, &ResponseError{fmt.Sprintf("the data starts with %.32q instead of an HTTP/1 status line", b)}
		}
		n, err := s.findEnd(b)
		if err != nil {
			return "", 0, err
		}
		if x.headBytes+max(n, s.seen) > limit {
			return "", 0, &ResponseError{fmt.Sprintf("the headers or trailers are longer than %d bytes", limit)}
		}
		if n > 0 {
			x.headBytes += n
			in.r += n
			return string(b[:n]), s.lines, nil
		}
		if err := x.fill(limit); err != nil {
			return "", 0, err
		}
	}
}

// buildResponse fills in x.res from the head and its framing.
func (x *exchange) buildResponse(h *head, f framing) {
	x.kind, x.left = f.kind, f.length
	x.res = http.Response{
		Status: h.status, StatusCode: h.code, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: h.minor,
		Header: h.header, ContentLength: f.length, Close: !f.keepAlive, Request: x.req, TLS: x.conn.state,
	}
	if h.minor == 0 {
		x.res.Proto = "HTTP/1.0"
	}
	x.headBytes = 0 // trailers have a separate limit
	if f.kind != bodyChunked {
		return
	}
	x.left = 0
	x.transferEncoding[0] = "chunked"
	x.res.TransferEncoding = x.transferEncoding[:]
	x.res.Trailer = declaredTrailers(h.header)
}
