package gateway

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"time"

	"meridian/gateway/clientconn"
	"meridian/gateway/clientrules"
	"meridian/gateway/fairshare"
	"meridian/gateway/headers"
	"meridian/gateway/record"
	"meridian/gateway/stats"
	"meridian/gateway/watchdog"
	"meridian/gateway/wire/front"
	"meridian/gateway/wire/grpcwire"
	"meridian/gateway/wire/urlpath"
	"meridian/internal/await"
	"meridian/routing/outlier"
)

// exchange holds the state of one request and its response. It embeds everything that
// a request without a body needs, to save allocations. It is not reused.
type exchange struct {
	// Set on arrival.
	g       *Gateway
	conn    *clientconn.Conn
	in      *http.Request // the incoming request, which shares its Header map with r and may be the same as r
	r       *http.Request // the outgoing request
	w       responseWriter
	body    *requestBody // nil if the request has no body
	grpc    *grpcCall    // nil unless the request is a gRPC call
	ctx     requestContext
	hooks   httptrace.ClientTrace
	start   time.Time
	target  string // the request target as the client sent it
	present headers.Present
	marked  bool // the request has headerProbe, which any client can send
	signed  bool // see Options.IsHealthCheck; for a relayed request, the peer has checked it
	probe   bool // the request is a health check of the plan

	probesDirect   bool // see routeDirectProbe
	unlocated      bool // residency ignores the client's address
	overShare      bool // the service has reached its share, so this gateway is full for it
	holdsShare     bool // takeShare has counted the request
	holdsProbeSlot bool
	awaited        bool // counted in Gateway.awaited

	// Set by the steps up to dispatch.
	arrival     Arrival
	relayedConn relayedConn         // the client connection of a relayed request
	proxies     *headers.ProxyChain // original request as reported by a trusted proxy; nil for other peers
	traceID     string
	recordSpan  func(name string, failed bool, attrs map[string]any) // nil unless the request has a sampled span
	foreignID   string                                               // the X-Request-Id of the client, if it is not safe enough for Arrival.ID
	certError   error                                                // why the client's certificate was refused
	vouched     []string                                             // the headers that a trusted proxy has set
	route       Route
	rules       *clientrules.Rules // nil for a relayed request
	gate        Gate               // nil if the request is not steered
	service     *fairshare.Service

	// Set while the request is forwarded.
	repetition
	headerValues  [numHeaderSlots]string
	record        record.Record
	measured      outlier.Request
	admission     *admission       // nil unless this gateway serves the request as the single active location
	failover      *relayResult     // set if a request that was to be served here has been relayed
	access        *watchdog.Access // nil unless the client's access can be revoked
	informational informationalGate
	relaying      bool // counted in Gateway.relaying
	responded     bool // the next hop has returned a response

	// The result.
	interrupted bool // the response was cut short
	closeConn   bool // close the connection after this response
	outcome     stats.Outcome
	reason      Reason // set if the request was refused or its response was cut short
	tunneled    int64  // bytes that the client has sent through a tunnel
}

// requestContext adds the values of an exchange to the server's context.
type requestContext struct {
	record.Context
	server context.Context //nolint:containedctx // the parent
}

// Notify implements await.Notifier.
func (c *requestContext) Notify(h *await.Hook) { h.Attach(c.server) }

// Record implements record.Holder.
func (x *exchange) Record() *record.Record { return &x.record }

func (g *Gateway) newExchange(w http.ResponseWriter, r *http.Request, relayed bool) *exchange {
	c := clientconn.Of(r)
	x := &exchange{g: g, in: r, conn: c, start: time.Now(), outcome: stats.OutcomeRefused}
	c.BeginRequest(r)
	x.present = headers.Scan(r.Header)
	x.marked = x.present.Internal && r.Header[headerProbe] != nil
	x.signed = x.present.Internal && g.opts.IsHealthCheck(r)
	x.probe = x.marked && x.signed
	x.probesDirect = x.probe && r.Header.Get(headerProbe) == probeDirect
	x.arrival = Arrival{Client: c.Client, Scheme: "http", Host: headers.HostOf(r.Host), Relayed: relayed}
	if r.TLS != nil {
		x.arrival.Scheme = "https"
	}
	x.w = responseWriter{ResponseWriter: w, x: x}
	x.hooks.Got1xxResponse = x.forwardInformational
	x.ctx = requestContext{record.Context{Context: httptrace.WithClientTrace(r.Context(), &x.hooks), Holder: x}, r.Context()}
	if front.Serves(w) && r.Body == http.NoBody {
		*r = *r.WithContext(&x.ctx)
		x.r = r
	} else {
		x.r = r.WithContext(&x.ctx) // make a copy, because the server inspects the original afterwards
	}
	urlpath.Preserve(r.URL)
	x.target, x.r.RequestURI, x.r.Close = r.RequestURI, "", false
	if relayed {
		x.r.TLS = nil // the peer's certificate is not the client's
	}
	if r.ContentLength == 0 && len(r.Trailer) == 0 {
		x.r.Body = http.NoBody // an HTTP/2 request always has a Body, which transports would send with chunked encoding
	} else if r.Body != nil && r.Body != http.NoBody {
		x.wrapBody()
	}
	if grpcwire.IsCall(r) {
		x.beginGRPC()
	}
	return x
}

// clientGone reports whether the client has disconnected.
func (x *exchange) clientGone() bool {
	return x.r.Context().Err() != nil || x.w.failed || x.body.truncated()
}

func (x *exchange) controller() *http.ResponseController {
	return http.NewResponseController(x.w.ResponseWriter)
}

// now returns the current time. It reads only the monotonic clock, whereas time.Now reads two.
func (x *exchange) now() time.Time { return x.start.Add(time.Since(x.start)) }

// WatchAccess implements record.AccessWatcher.
func (x *exchange) WatchAccess(allowed func() bool) {
	x.access = &watchdog.Access{Allowed: allowed}
	if x.grpc == nil {
		return
	}
	// A gRPC client can stream messages before the response has begun.
	abort, body := x.grpc.abort, x.r.Body
	x.access.Start(func() {
		abort()
		_ = body.Close() // transports do not watch the context while they wait for the body
	})
}

// abortResponse resets the client's HTTP/2 stream or closes its connection, which cancels
// the request.
func (x *exchange) abortResponse() {
	if x.in.ProtoMajor >= 2 {
		_ = x.controller().SetWriteDeadline(time.Unix(1, 0))
	} else {
		_ = x.conn.Close()
	}
}
