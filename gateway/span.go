package gateway

import (
	"cmp"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"meridian/gateway/headers"
	"meridian/gateway/stats"
)

// Tracer records one span for each request. It must not block.
type Tracer interface {
	// Start begins a span in the trace that the headers of a request name, or in a new one. It returns the
	// traceparent for the next hop, and a function that ends the span, which is nil if the span is not sampled.
	// That function omits attributes whose value is empty or zero.
	Start(h http.Header, at time.Time) (traceParent string, end func(name string, failed bool, attrs []slog.Attr))
}

// startSpan makes the request's span the parent of all that is sent for the request.
func (x *exchange) startSpan() {
	if x.g.opts.Tracer == nil || x.signed || x.isStatusPath() {
		return
	}
	parent, end := x.g.opts.Tracer.Start(x.r.Header, x.start)
	received := x.traceID
	x.traceID, x.recordSpan = headers.TraceID(parent), end
	if headers.SignsTraceContext(x.r) {
		return
	}
	x.r.Header.Set(headers.TraceParent, parent)
	if x.traceID != received {
		x.r.Header.Del(headers.TraceState) // it does not belong to the new trace
	}
}

// endSpan describes a finished exchange, in the terms of OpenTelemetry's semantic conventions for HTTP servers.
// Like the access log, it leaves out the query string, which may contain secrets.
func (x *exchange) endSpan() {
	if x.recordSpan == nil || x.outcome == stats.OutcomeStatus {
		return
	}
	rec, status := &x.record, x.effectiveStatus()
	reason := cmp.Or(string(x.reason), rec.Reason)
	method, name := x.in.Method, x.in.Method
	if !isStandardMethod(method) {
		method, name = "_OTHER", "HTTP"
	}
	_, port, _ := net.SplitHostPort(x.in.Host)
	portNumber, _ := strconv.Atoi(port)
	attrs := []slog.Attr{
		slog.String("http.request.method", method),
		slog.Int("http.response.status_code", x.w.status),
		slog.String("url.scheme", x.arrival.Scheme),
		slog.String("url.path", x.path()),
		slog.String("server.address", x.arrival.Host),
		slog.Int("server.port", portNumber),
		slog.String("client.address", x.arrival.Client.Addr().String()),
		slog.String("network.protocol.version", strings.Replace(strings.TrimPrefix(x.in.Proto, "HTTP/"), "2.0", "2", 1)),
		slog.String("meridian.request_id", x.requestID()),
		slog.String("meridian.location", x.g.opts.Location),
		slog.String("meridian.outcome", string(x.outcome)),
		slog.String("meridian.api", rec.API),
		slog.String("meridian.operation", rec.Operation),
		slog.String("meridian.backend", rec.Backend),
		slog.Int("meridian.attempts", rec.Attempts),
		slog.String("meridian.cache", rec.Cache),
		slog.String("meridian.reason", reason),
	}
	if x.grpc != nil {
		attrs = append(attrs, slog.String("meridian.grpc_status", strconv.Itoa(int(x.grpc.code))))
	}
	if x.outcome == stats.OutcomeRelayed {
		attrs = append(attrs,
			slog.String("meridian.relayed_to", string(x.route.Location)),
			slog.String("meridian.relay_reason", x.route.Reason.Code()))
	}
	failed := status >= http.StatusInternalServerError || x.interrupted && !x.clientGone()
	if failed {
		attrs = append(attrs, slog.String("error.type", cmp.Or(reason, strconv.Itoa(status))))
	}
	x.recordSpan(strings.TrimSpace(name+" "+rec.API), failed, attrs)
}

// isStandardMethod reports whether a method may name a span. Otherwise clients could invent any number of names.
func isStandardMethod(method string) bool {
	switch method {
	case "CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "QUERY", "TRACE":
		return true
	}
	return false
}
