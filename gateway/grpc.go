package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"

	"meridian/gateway/headers"
	"meridian/gateway/stats"
	"meridian/gateway/wire/grpcwire"
)

// grpcCall holds the additional state of an exchange that is a gRPC call.
type grpcCall struct {
	code       grpcwire.Code      // the status with which the call ended
	httpStatus int                // the HTTP status that the call counts as; 0 until it has a status
	cancel     context.CancelFunc // stops the timer for grpc-timeout; nil if there is none
	abort      context.CancelFunc // cancels the call
	framing    grpcwire.Framing   // of the request body
	pump       *bodyPump          // nil unless the request body arrives over HTTP/1.1 in chunks
}

// beginGRPC marks the exchange as a gRPC call. It applies the call's deadline, and makes
// its request body interruptible.
func (x *exchange) beginGRPC() {
	call, abort := context.WithCancel(x.r.Context())
	x.r, x.grpc = x.r.WithContext(call), &grpcCall{code: grpcwire.Cancelled, abort: abort}
	if x.body != nil {
		x.r.Trailer, x.body.outTrailer = nil, nil // gRPC requests have no trailers
		x.r.Body = x.interruptibleBody()
	}
	timeout, ok := grpcwire.ParseTimeout(x.r.Header.Get(grpcwire.HeaderTimeout))
	if !ok {
		return // the backend rejects a malformed value
	}
	ctx, cancel := context.WithDeadline(x.r.Context(), x.start.Add(timeout))
	x.r, x.grpc.cancel = x.r.WithContext(ctx), cancel
	if body := x.r.Body; x.body != nil {
		stop := context.AfterFunc(ctx, func() { _ = body.Close() }) // transports do not watch the context while they wait for the body
		x.grpc.cancel = func() { stop(); cancel() }
	}
}

// finish releases the resources of the call. It does nothing if c is nil.
func (c *grpcCall) finish() {
	if c == nil {
		return
	}
	defer c.abort()
	if c.cancel != nil {
		c.cancel()
	}
	if c.pump != nil {
		c.pump.finish()
	}
}

// pastDeadline reports whether the exchange is a gRPC call whose grpc-timeout has
// expired.
func (x *exchange) pastDeadline() bool {
	return x.grpc != nil && errors.Is(x.r.Context().Err(), context.DeadlineExceeded)
}

// effectiveStatus returns the HTTP status that the exchange counts as. For a gRPC call,
// whose HTTP status is always 200, that depends on its gRPC status.
func (x *exchange) effectiveStatus() int {
	switch {
	case x.grpc == nil:
		return x.w.status
	case x.grpc.httpStatus == 0, x.reason == ReasonDeadline: // the client gave up
		return grpcwire.Cancelled.HTTPStatus()
	}
	return x.grpc.httpStatus
}

// respondGRPC streams the response to a gRPC call. Whatever happens to the response, the
// client receives a gRPC status.
// If the backend sends a Trailers-Only response, grpc-status is a header, so outbound policies can read it.
func (x *exchange) respondGRPC(res *http.Response) {
	if res.Body != nil {
		defer res.Body.Close()
	}
	h := x.w.Header()
	headers.CopyEndToEnd(h, res.Header)
	_, hasStatus := grpcwire.StatusOf(h)
	if res.StatusCode != http.StatusOK || !grpcwire.HasContentType(h) || hasStatus && res.ContentLength == 0 {
		x.sendTrailersOnly(res.StatusCode, readErrorBody(res), h.Get("Content-Type"))
		return
	}
	trailer := http.Header{}
	for _, name := range []string{grpcwire.HeaderStatus, grpcwire.HeaderMessage} { // a policy can set these only as headers
		if values := h[name]; values != nil {
			trailer[name] = values
			delete(h, name)
		}
	}
	delete(h, "Content-Length") // over HTTP/1.1, trailers need chunked encoding
	stream := http.Response{StatusCode: http.StatusOK, Body: res.Body, ContentLength: -1}
	x.w.WriteHeader(http.StatusOK)
	err := x.w.FlushError() // a streaming client needs the headers first, and this forces chunked encoding
	if err == nil && hasBody(&stream) {
		err = x.w.copyBody(&stream, x.w.writeChunk)
	}
	if err != nil {
		trailer = x.interruptGRPC(err)
	} else if _, ok := grpcwire.StatusOf(res.Trailer); ok {
		trailer = res.Trailer
		if x.outcome != stats.OutcomeRelayed { // only gateways may set Meridian-Reason
			headers.StripInternal(trailer)
		}
	}
	x.recordGRPCStatus(trailer, grpcwire.Internal, "The backend ended the call without a gRPC status")
	headers.CopyTrailingMetadata(h, trailer)
}

// interruptGRPC returns the trailers for a call whose response failed with err. If they
// cannot reach the client, it aborts the stream instead.
// A call ends with UNAVAILABLE if the backend resets its stream, or if the connection to the backend or to
// another location is lost.
func (x *exchange) interruptGRPC(err error) http.Header {
	x.interrupted, x.reason = true, x.interruptReason(err)
	if x.reason == "" || x.w.failed {
		panic(http.ErrAbortHandler)
	}
	trailer := http.Header{headerReason: {string(x.reason)}}
	x.recordGRPCStatus(trailer, grpcwire.CodeFor(x.reason.Status()), "The stream was interrupted ("+string(x.reason)+")")
	return trailer
}

// recordGRPCStatus records the status in h as that of the call. If h has none, it sets
// the given one first.
func (x *exchange) recordGRPCStatus(h http.Header, code grpcwire.Code, message string) {
	if given, ok := grpcwire.StatusOf(h); ok {
		code = given
	} else {
		x.addRequestID(h)
		h[grpcwire.HeaderStatus] = []string{strconv.Itoa(int(code))}
		if len(h[grpcwire.HeaderMessage]) == 0 {
			h[grpcwire.HeaderMessage] = []string{grpcwire.EncodeMessage(message)}
		}
	}
	x.grpc.code, x.grpc.httpStatus = code, code.HTTPStatus()
}

// sendTrailersOnly ends a call with a response that has a status but no messages. Unless
// the response headers already contain a gRPC status, it is derived from the given HTTP
// response.
// Clients receive the headers, such as Meridian-Reason and Retry-After, as trailing metadata.
func (x *exchange) sendTrailersOnly(status int, body []byte, contentType string) {
	h := x.w.Header()
	_, given := grpcwire.StatusOf(h)
	message := ""
	if !given {
		message = errorMessage(status, body, contentType, h.Get(headerReason))
	}
	x.recordGRPCStatus(h, grpcwire.CodeFor(status), message)
	if !given && status >= http.StatusBadRequest {
		x.grpc.httpStatus = status
	}
	if !grpcwire.HasContentType(h) {
		h["Content-Type"] = []string{grpcwire.ContentType}
	}
	delete(h, "Content-Encoding")
	h["Content-Length"] = nil // clients would show it as metadata
	if x.in.ProtoMajor < 2 {
		h["Content-Length"] = []string{"0"} // tells a relaying gateway that no messages follow
	}
	x.w.WriteHeader(http.StatusOK)
}

// maxErrorBody is the size of the largest body that becomes a grpc-message. Clients limit
// all trailers together to 8 KiB, and encoding can triple the size.
const maxErrorBody = 1024

// readErrorBody returns the body of res if it is known to be short, and nil otherwise.
func readErrorBody(res *http.Response) []byte {
	if !hasBody(res) || res.ContentLength <= 0 || res.ContentLength > maxErrorBody || len(res.Header["Content-Encoding"]) > 0 {
		return nil
	}
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxErrorBody)) // the status is sent even if the text is incomplete
	return body
}

// errorMessage returns the grpc-message for an HTTP response. It uses the "message" of a
// JSON body, which is the format of API Management's errors, or a plain text body.
func errorMessage(status int, body []byte, contentType, reason string) string {
	var document struct{ Message string }
	if json.Unmarshal(body, &document) != nil && (contentType == "" || strings.HasPrefix(contentType, "text/plain")) {
		document.Message = string(body)
	}
	fallback := strings.TrimSpace("HTTP status " + strconv.Itoa(status) + " " + http.StatusText(status))
	if status < http.StatusBadRequest {
		fallback += ", but not a gRPC response"
	}
	message := cmp.Or(strings.TrimSpace(document.Message), fallback)
	if !strings.Contains(message, reason) {
		message += " (" + reason + ")"
	}
	return message
}
