package gateway

import (
	"net/http"
	"net/http/httptrace"
	"runtime"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/record"
	"meridian/gateway/wire/front"
	"meridian/gateway/wire/grpcwire"
	"meridian/gateway/wire/urlpath"
	"meridian/internal/outlier"
	"meridian/internal/panics"
)

// exchange holds the state of one request and its response. It embeds everything that
// a request without a body needs, to save allocations. It is not reused.
type exchange struct {
	g           *Gateway
	in          *http.Request // the incoming request, which shares its Header map with r and may be the same as r
	r           *http.Request // the outgoing request
	target      string        // the request target as the client sent it
	w           *responseWriter
	conn        *conn
	body        *requestBody // nil if the request has no body
	grpc        *grpcCall    // nil unless the request is a gRPC call
	access      *accessWatch // nil unless the client's access can be revoked
	arrival     Arrival
	relayedConn relayedConn // the client connection of a relayed request
	proxies     *proxyChain // original request as reported by a trusted proxy; nil for other peers
	traceParent string      // newly generated traceparent; empty if the request has a valid one
	traceID     string
	route       Route
	failover    *relayResult // set if a request that was to be served here has been relayed
	relaying    bool         // counted in Gateway.relaying
	start       time.Time
	tunneled    int64 // bytes that the client has sent through a tunnel
	outcome     Outcome
	reason      Reason // set if the request was refused or its response was cut short
	certError   error  // why the client's certificate was refused
	latePeriod  *latePeriod
	interrupted bool // the response was cut short
	closeConn   bool // close the connection after this response
	record      record.Record

	ctx           record.Context
	informational informationalGate
	hooks         httptrace.ClientTrace
	headerValues  [numHeaderSlots]string
	writer        responseWriter // storage for w

	admission *admission // nil unless this gateway serves the request as the single active location

	gate      Gate // nil if the request is not steered
	measured  outlier.Request
	responded bool           // the next hop has returned a response
	present   presentHeaders // in the request as it arrived
	probe     bool           // the request arrived with headerProbe
}

// Record implements record.Holder.
func (x *exchange) Record() *record.Record { return &x.record }

// step is one stage of request processing. It returns true if it has handled the
// request, which skips the remaining steps.
type step func(*exchange) bool

// steps returns the steps that every request goes through, in order.
func (g *Gateway) steps() []step {
	return []step{
		(*exchange).acceptUnpin,
		(*exchange).validateTarget,
		(*exchange).refuseImpersonation,
		(*exchange).serveStatus,
		(*exchange).requireProxyHeader,
		(*exchange).sampleRTT,
		(*exchange).serveBeacon,
		(*exchange).checkMisdirected,
		(*exchange).checkLoop,
		(*exchange).acceptRelayed,
		(*exchange).identify,
		(*exchange).redirect,
		(*exchange).checkClientCertificate,
		(*exchange).dispatch,
	}
}

// handler returns the handler for the client listeners, or for the relay listener if
// relays is true.
func (g *Gateway) handler(relays bool) http.Handler {
	steps := g.steps()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 {
			growStack(false)
		}
		g.inFlight.Add(1)
		defer g.inFlight.Add(-1)
		if relays {
			g.stats.forPeers.Add(1)
			defer g.stats.forPeers.Add(-1)
		}
		if relays && g.opts.Streams != nil && r.Header[headerStream] != nil {
			g.acceptStream(w, r)
			return
		}
		x := g.newExchange(w, r, relays)
		defer x.finish()
		for _, step := range steps {
			if step(x) {
				return
			}
		}
	})
}

// growStack gives the goroutine the 16 KiB of stack that a request needs. Each HTTP/2 stream
// starts with a small stack, which would otherwise be copied twice, with dozens of frames on it.
// Callers pass false, so that the frame is reserved without being cleared.
//
//go:noinline
func growStack(touch bool) {
	if touch {
		var frame [8 << 10]byte
		runtime.KeepAlive(&frame)
	}
}

func (g *Gateway) newExchange(w http.ResponseWriter, r *http.Request, relayed bool) *exchange {
	c, _ := r.Context().Value(connKey{}).(*conn)
	x := &exchange{g: g, in: r, conn: c, start: time.Now(), outcome: OutcomeRefused}
	c.creditRequest(r)
	if r.ProtoMajor == 2 && r.Method != "PRI" {
		c.combineWrites()
	}
	x.present = scanHeaders(r.Header)
	x.probe = x.present.Internal && r.Header[headerProbe] != nil
	x.arrival = Arrival{Client: c.client, Scheme: "http", Host: HostOf(r.Host), Relayed: relayed}
	if r.TLS != nil {
		x.arrival.Scheme = "https"
	}
	x.writer = responseWriter{ResponseWriter: w, x: x}
	x.w = &x.writer
	x.hooks.Got1xxResponse = x.forwardInformational
	x.ctx = record.Context{Context: httptrace.WithClientTrace(r.Context(), &x.hooks), Holder: x}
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

// dispatch asks the Router where the request belongs, and then serves it locally,
// refuses it or relays it.
func (x *exchange) dispatch() bool {
	if why := record.RefusesMethod(x.r.Method); why != "" {
		return x.refuse(Reason(why))
	}
	if x.r.Method == "PRI" {
		return x.refuse(ReasonBadRequest)
	}
	x.route = x.g.opts.Router.Arrive(x.arrival.Host, x.arrival.Client.Addr())
	if x.interceptProbe() {
		return true
	}
	if !x.probe && !x.arrival.Relayed {
		x.g.NoteClient()
	}
	x.restrict()
	x.findGate()
	x.findActivity()
	if x.route.Reason.Late() {
		x.latePeriod = x.g.stats.late.arrived(x.route.OffSince, x.arrival.Client.Addr(), x.start)
	}
	switch action := x.route.Action; {
	case action == disposition.Refuse:
		x.refuse(x.route.Refusal())
	case action == disposition.Relay && !x.route.Reason.FollowsActive():
		x.relay()
	default:
		x.outcome, x.record.Relayer = OutcomeHere, x
		x.serveLocal()
	}
	return true
}

func (x *exchange) restrict() {
	if x.g.opts.Restrict != nil {
		x.record.Restriction = x.g.opts.Restrict(x.arrival.Host, x.arrival.Client.Addr(), x.arrival.Via)
	}
}

// serveLocal passes a request to Options.Local, unless divert takes it.
func (x *exchange) serveLocal() {
	if x.route.Activity == nil {
		x.g.NoteServed()
	}
	x.prepareOutgoing(x.arrival.Scheme, x.r.Host)
	x.forward(nextHop{transport: localTransport{x}, onFailure: ReasonLocalFailed, onTimeout: ReasonLocalFailed})
}

// finish cleans up and counts the request. It must be deferred, because it also
// recovers from panics, sending a 500 response if none has been started.
func (x *exchange) finish() {
	recovered := recover()
	if recovered != nil && recovered != http.ErrAbortHandler { //nolint:errorlint // recover returns the unwrapped value
		x.g.stats.panics.Add(1)
		panics.Log(x.g.log, "request panicked", recovered, "request_id", x.arrival.ID)
		x.informational.stop()
		if x.w.status == 0 {
			x.refuse(ReasonPanic)
			recovered = nil
		}
	}
	x.access.stop()
	if x.admission != nil {
		x.admission.leave()
	}
	x.releaseRelay()
	x.body.finish()
	x.w.finish()
	x.count(recovered != nil || x.interrupted)
	x.grpc.finish()
	if recovered != nil {
		panic(http.ErrAbortHandler)
	}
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
