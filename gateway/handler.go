package gateway

import (
	"net/http"
	"net/netip"
	"runtime"
	"slices"

	"meridian/gateway/disposition"
	"meridian/gateway/record"
	"meridian/gateway/stats"
	"meridian/internal/panics"
)

// step is one stage of request processing. It returns true if it has handled the
// request, which skips the remaining steps.
type step func(*exchange) bool

// requestSteps returns the path of a request from a client, or from a peer if relayed is true.
func requestSteps(relayed bool) []step {
	common := []step{
		(*exchange).validateTarget,
		(*exchange).refuseImpersonation,
		(*exchange).serveStatus,
		(*exchange).requireProxyHeader,
		(*exchange).sampleRTT,
		(*exchange).serveBeacon,
		(*exchange).checkMisdirected,
		(*exchange).checkLoop,
	}
	if relayed {
		return slices.Concat([]step{(*exchange).acceptUnpin}, common, []step{
			(*exchange).acceptRelayed,
			(*exchange).checkClientCertificate, // the peer may have an older plan
			(*exchange).takeShare,
			(*exchange).dispatch,
		})
	}
	return slices.Concat([]step{(*exchange).findDirect, (*exchange).findRules}, common, []step{
		(*exchange).identify,
		(*exchange).redirect,
		(*exchange).checkClientCertificate,
		(*exchange).findRoute,
		(*exchange).checkBodySize,
		(*exchange).takeShare,
		(*exchange).dispatch,
	})
}

// handler returns the handler for the client listeners, or for the relay listener if
// relays is true.
func (g *Gateway) handler(relays bool) http.Handler {
	steps := requestSteps(relays)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 {
			growStack(false)
		}
		g.inFlight.Add(1)
		defer g.inFlight.Add(-1)
		if relays {
			g.stats.ForPeers.Add(1)
			defer g.stats.ForPeers.Add(-1)
		}
		if relays && g.opts.Streams != nil && r.Header[headerStream] != nil {
			g.acceptStream(w, r)
			return
		}
		x := g.newExchange(w, r, relays)
		defer x.finish()
		x.awaited = g.awaited.add()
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

// findRoute asks the Router where a client's request belongs.
func (x *exchange) findRoute() bool {
	if why := record.RefusesMethod(x.r.Method); why != "" {
		return x.refuse(Reason(why))
	}
	if x.r.Method == "PRI" {
		return x.refuse(ReasonBadRequest)
	}
	if x.routeDirectProbe() {
		return false
	}
	x.route = x.g.opts.Router.Arrive(x.arrival.Host, x.arrival.Client.Addr())
	if x.route.Outside() && x.signed { // the checks of an endpoint's target are not marked
		x.probe, x.unlocated = true, true
		x.route = x.g.opts.Router.Arrive(x.arrival.Host, x.routedAddr())
	}
	if x.marked && x.interceptProbe() {
		return true
	}
	if !x.probe {
		x.g.NoteClient()
	}
	return false
}

// routedAddr returns the address that determines the residency boundary of the request. A health
// check tests this location, wherever its sender is.
func (x *exchange) routedAddr() netip.Addr {
	if x.unlocated {
		return netip.IPv4Unspecified()
	}
	return x.arrival.Client.Addr()
}

// dispatch serves the request locally, refuses it or relays it.
func (x *exchange) dispatch() bool {
	if x.g.opts.Restrict != nil {
		x.record.Restriction = x.g.opts.Restrict(x.arrival.Host, x.routedAddr(), x.arrival.Via)
	}
	x.findGate()
	x.findActivity()
	if !x.arrival.Relayed && x.route.Reason.Late() {
		x.g.stats.Late.Arrived(x.route.OffSince, x.arrival.Client.Addr(), x.start)
	}
	switch action := x.route.Action; {
	case x.arrival.Relayed:
		x.outcome = stats.OutcomeRelayedIn
		x.serveLocal()
	case x.route.Maintenance != nil && x.route.Refusal() == ReasonMaintenance:
		x.sendMaintenancePage()
	case action == disposition.Refuse:
		x.refuse(x.route.Refusal())
	case action == disposition.Relay && !x.route.Reason.FollowsActive():
		x.relay()
	default:
		x.outcome, x.record.Relayer = stats.OutcomeHere, x
		x.serveLocal()
	}
	return true
}

// serveLocal passes a request to Options.Local.
func (x *exchange) serveLocal() {
	if x.route.Activity == nil {
		x.g.NoteServed()
	}
	x.prepareOutgoing(x.arrival.Scheme, x.r.Host)
	x.forward(nextHop{transport: localTransport{x}, onFailure: ReasonLocalFailed, onTimeout: ReasonLocalFailed})
}

// localTransport passes a request to Options.Local together with the identity of its
// client, and notes whether a backend connection was pinned to that client.
type localTransport struct{ x *exchange }

// RoundTrip implements http.RoundTripper.
func (t localTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	x, rec := t.x, &t.x.record
	// The single active location, the route, steering and a full gateway can each relay the request first.
	if x.followActive() || x.tryRelay(x.route.Decision, record.Failover{}) || x.steer() || x.overflow() {
		return nil, record.ErrRelayed
	}
	if x.admission != nil {
		r = x.admission.apply(r)
	}
	rec.Client.Addr = x.arrival.Client
	switch {
	case !x.arrival.Relayed:
		rec.Client.Conn.Number, rec.Pinned = x.conn.ID(), x.conn.Pinned()
	case x.relayedConn.number != 0:
		rec.Client.Conn, rec.Pinned = record.ConnID{Node: x.arrival.From, Number: x.relayedConn.number}, x.relayedConn.pinned
	}
	res, err := x.g.opts.Local.RoundTrip(r)
	switch {
	case !rec.Pinned, x.failover != nil:
	case !x.arrival.Relayed:
		x.conn.Pin("")
	case err == nil: // otherwise the relaying node is not told, and the pin expires when it is idle
		if res.Header == nil {
			res.Header = http.Header{}
		}
		res.Header.Set(headerPinned, "1")
	}
	return res, err
}

// nextHop is where an exchange is forwarded to: Options.Local or a peer.
type nextHop struct {
	transport http.RoundTripper
	onFailure Reason // reason to report if the transport fails
	onTimeout Reason // reason to report if the transport times out
}

// forward sends the request to the next hop and streams the response back, including
// informational responses, trailers and protocol upgrades.
func (x *exchange) forward(next nextHop) {
	if x.body != nil && x.r.ProtoMajor < 2 {
		x.body.fullDuplex = x.controller().EnableFullDuplex() == nil // continue without it if it is not supported
	}
	res, err := next.transport.RoundTrip(x.r)
	if x.failover != nil {
		res, err, next = x.failover.res, x.failover.err, relayHop(nil)
	}
	x.informational.stop()
	if x.responded = err == nil; x.gate != nil {
		x.measured.Responded(x.now())
	}
	if err == nil && x.outcome == stats.OutcomeRelayed && x.g.opts.Relayed != nil {
		x.g.opts.Relayed(x.r, res)
	}
	switch {
	case x.body.tooLarge(): // a policy may have turned the failed upload into a response
		if err == nil && res.Body != nil {
			_ = res.Body.Close()
		}
		x.refuse(ReasonLargeBody)
	case err != nil:
		x.handleError(next, err)
	case res.StatusCode == http.StatusSwitchingProtocols:
		x.switchProtocols(next, res)
	case x.grpc != nil:
		x.respondGRPC(res)
	default:
		x.respond(res)
	}
}

// finish cleans up and counts the request. It must be deferred, because it also
// recovers from panics, sending a 500 response if none has been started.
func (x *exchange) finish() {
	recovered := recover()
	if recovered != nil && recovered != http.ErrAbortHandler { //nolint:errorlint // recover returns the unwrapped value
		x.g.stats.Panics.Add(1)
		panics.Log(x.g.log, "request panicked", recovered, "request_id", x.arrival.ID)
		x.informational.stop()
		if x.w.status == 0 {
			x.refuse(ReasonPanic)
			recovered = nil
		}
	}
	x.access.Stop()
	if x.admission != nil {
		x.admission.leave()
	}
	x.releaseRelay()
	x.body.finish()
	x.w.finish()
	x.returnShare()
	x.stopAwaiting()
	x.interrupted = x.interrupted || recovered != nil
	x.count()
	x.endSpan()
	x.grpc.finish()
	if recovered != nil {
		panic(http.ErrAbortHandler)
	}
}
