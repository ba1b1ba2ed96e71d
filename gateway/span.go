package gateway

import (
	"cmp"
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
	// Attributes are of type string or int, and are omitted if they are empty or zero.
	Start(h http.Header, at time.Time) (traceParent string, end func(name string, failed bool, attrs map[string]any))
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
	path, _, _ := strings.Cut(x.path(), ";") // parameters such as jsessionid are secret too
	attrs := map[string]any{
		"http.request.method":       method,
		"http.response.status_code": x.w.status,
		"url.scheme":                x.arrival.Scheme,
		"url.path":                  path,
		"server.address":            x.arrival.Host,
		"server.port":               portNumber,
		"client.address":            x.arrival.Client.Addr().String(),
		"network.protocol.version":  strings.Replace(strings.TrimPrefix(x.in.Proto, "HTTP/"), "2.0", "2", 1),
		"meridian.request_id":       x.requestID(),
		"meridian.location":         x.g.opts.Location,
		"meridian.outcome":          string(x.outcome),
		"meridian.api":              rec.API,
		"meridian.operation":        rec.Operation,
		"meridian.backend":          rec.Backend,
		"meridian.attempts":         rec.Attempts,
		"meridian.cache":            rec.Cache,
		"meridian.reason":           reason,
	}
	if x.grpc != nil {
		attrs["meridian.grpc_status"] = strconv.Itoa(int(x.grpc.code))
	}
	if x.outcome == stats.OutcomeRelayed {
		attrs["meridian.relayed_to"], attrs["meridian.relay_reason"] = string(x.route.Location), x.route.Reason.Code()
	}
	failed := status >= http.StatusInternalServerError || x.interrupted && !x.clientGone()
	if failed {
		attrs["error.type"] = cmp.Or(reason, strconv.Itoa(status))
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
